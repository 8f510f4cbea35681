"""The four applications in examples/ stay short, and type checkers understand them."""

import re
import shutil
import sys

import pytest
from example_site import EXAMPLES
from processes import run_command

WRONG_CALLS = {
    "fastapi-orders/orders.py": 'make_invoice.using(delay=1).enqueue("17")',
    "django-signups/signups.py": 'welcome.enqueue("17")',
    "django-signups/settings.py": "",
    "numpy-batch/dice.py": "roll.enqueue(1.5)",
    "cron-script/enqueue_usage.py": "measure.enqueue(17)",
    "resumable-sweep/sweep.py": "evaluate.enqueue(0.1, 0.5)",
    "cron-script/disk_usage.py": "",
}


def code_lines(name):
    """Returns the lines that are neither blank nor only a comment."""
    lines = map(str.strip, (EXAMPLES / name).read_text().splitlines())
    return [line for line in lines if line and not line.startswith("#")]


def test_the_programs_keep_their_line_limits():
    settings = [line for line in code_lines("django-signups/settings.py") if "headrace" in line]
    assert len(code_lines("fastapi-orders/orders.py")) <= 30
    assert len(code_lines("django-signups/signups.py") + settings) <= 20
    assert len(code_lines("numpy-batch/dice.py")) <= 20
    assert len(code_lines("cron-script/enqueue_usage.py")) <= 2


@pytest.mark.slow
@pytest.mark.parametrize(
    "checker",
    [
        ("mypy", "--strict"),
        pytest.param(
            ("pyright", "--pythonpath", sys.executable), marks=[pytest.mark.ci, pytest.mark.regular]
        ),
    ],
    ids=lambda checker: checker[0],
)
def test_type_checkers_refuse_only_an_added_wrong_argument(tmp_path, monkeypatch, checker):
    if checker[0] == "pyright" and shutil.which("node") is None:
        pytest.skip("pyright needs Node.js")
    monkeypatch.setenv("PYRIGHT_PYTHON_IGNORE_WARNINGS", "1")  # It would look for a newer version.
    wrong = []
    for name, call in WRONG_CALLS.items():
        source = EXAMPLES / name
        lines = [*source.read_text().splitlines(), call]
        (tmp_path / source.name).write_text("\n".join(lines) + "\n")
        if call:
            wrong.append((source.name, str(len(lines)), "Argument"))
    done = run_command([sys.executable, "-m", *checker, "."], cwd=tmp_path, code=None, timeout=290)
    errors = re.findall(r"(\w+\.py):(\d+):.*?error: (\S+)", done.stdout)
    assert sorted(errors) == sorted(wrong), done.stdout + done.stderr
