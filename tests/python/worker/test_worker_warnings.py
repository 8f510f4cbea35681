"""A worker warns where it cannot do what its user probably expects."""

import headrace
import pytest
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

LAB = """\
import logging, headrace
logging.basicConfig(filename="log", level="WARNING", format="%(headrace_code)s %(message)s")
logging.root.handlers[0].addFilter(logging.Filter("headrace"))
app = headrace.App("lab", queues={"declared": {}})

@app.task(queue="gpu")
def infer() -> int:
    return 2
"""


def logged(site, code):
    lines = (site.folder / "log").read_text().splitlines()
    return [line for line in lines if line.startswith(f"{code} ")]


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["--processes=2", "--foreground"])
def test_an_edit_causes_one_warning(site, mode):
    (site.folder / "lab.py").write_text(LAB)
    _, client = site.back_end(mode, app="lab")
    (site.folder / "lab.py").write_text(LAB)  # The same content is no edit.

    def run_jobs():
        for job in [client.jobs.add("lab.infer", queue="gpu") for _ in range(20)]:
            assert job.result(DEADLINE) == 2
        return logged(site, "worker.code_changed")

    assert not run_jobs()
    (site.folder / "lab.py").write_text(LAB.replace("return 2", "return 3"))
    wait_for(run_jobs, DEADLINE)
    [line] = run_jobs()
    assert "the module lab has changed" in line


@pytest.mark.slow
def test_a_worker_warns_of_an_eager_app(site):
    (site.folder / "lab.py").write_text(LAB + "app.eager = True\n")
    site.back_end(app="lab")
    assert logged(site, "worker.app_is_eager")
