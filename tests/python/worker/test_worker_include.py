"""App(include=...) names the modules and packages that a worker imports."""

import headrace
import pytest
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments

TASK = "from shop import app\n@app.task\ndef {}() -> int: return 7"


def test_a_worker_imports_modules_and_whole_packages(site):
    files = {
        "shop.py": "import headrace\napp = headrace.App('shop', include=['mail', 'jobs'])",
        "mail.py": TASK.format("send"),
        "jobs/__main__.py": "raise SystemExit(9)",
        "jobs/deep/__init__.py": "",
        "jobs/deep/bills.py": TASK.format("bill"),
        "jobs/loose/refunds.py": TASK.format("refund"),
        "jobs/scripts/tidy.py": "raise SystemExit(9)",
    }
    for name, text in files.items():
        (site.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (site.folder / name).write_text(text)
    worker, client = site.back_end(app="shop:app")
    assert worker.ready["tasks"] == ["shop.bill", "shop.send"]
    assert client.jobs.add("shop.bill").result(DEADLINE) == 7
    worker.wait_for_log("loose/refunds.py defines tasks")
    assert worker.log().count("skips a folder without __init__.py") == 1

    (site.folder / "mail.py").unlink()
    done = site.run("shop:app", "--node", worker.ready["listen"])
    assert done.returncode == 1 and "cannot find the module 'mail'" in done.stderr


def test_the_constructor_checks_the_names_and_imports_nothing():
    headrace.App("shop", include=["no.such.module"])
    with pytest.raises(TypeError, match=r"pass \['mail'\]"):
        headrace.App("shop", include="mail")
    with pytest.raises(headrace.Invalid, match="invalid module"):
        headrace.App("shop", include=[".mail"])
