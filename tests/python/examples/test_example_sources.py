"""The four applications in examples/ stay short, and type checkers understand them."""

import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from example_site import EXAMPLES

WRONG_CALLS = {
    "fastapi-orders/orders.py": 'make_invoice.using(delay=1).enqueue("17")',
    "django-signups/signups.py": 'welcome.enqueue("17")',
    "django-signups/settings.py": "",
    "numpy-batch/dice.py": "roll.enqueue(1.5)",
    "cron-script/enqueue_usage.py": "measure.enqueue(17)",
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


def test_type_checkers_refuse_only_an_added_wrong_argument(tmp_path, monkeypatch):
    monkeypatch.setenv("PYRIGHT_PYTHON_IGNORE_WARNINGS", "1")  # It would look for a newer version.
    wrong = []
    for name, call in WRONG_CALLS.items():
        source = EXAMPLES / name
        lines = [*source.read_text().splitlines(), call]
        (tmp_path / source.name).write_text("\n".join(lines) + "\n")
        if call:
            wrong.append((source.name, str(len(lines)), "Argument"))

    def check(*checker):
        command = [sys.executable, "-m", *checker, "."]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        errors = re.findall(r"(\w+\.py):(\d+):.*?error: (\S+)", done.stdout)
        assert sorted(errors) == sorted(wrong), done.stdout + done.stderr

    has_node = shutil.which("node") is not None
    with ThreadPoolExecutor() as pool:
        mypy = pool.submit(check, "mypy", "--strict")
        if has_node:
            check("pyright", "--pythonpath", sys.executable)
        mypy.result()
    if not has_node:
        pytest.skip("mypy has passed, but pyright needs Node.js")
