"""Ordered dicts and large arguments beside release 0.4.0, under limited credentials."""

import sys
import textwrap
from contextlib import ExitStack

import pytest
from credentials import keygen
from processes import Daemon, Process, run_command
from releases import RELEASES, TODAY

pytestmark = [pytest.mark.long, pytest.mark.released("0.4.0")]

OLD = RELEASES["0.4.0"]
APP = """
import headrace, pydantic
app = headrace.App("lab")

class Note(pydantic.BaseModel):
    text: str = ""

@app.task
def echo(value: dict[str, int], note: Note) -> dict[str, int]:
    assert not note.model_fields_set
    return value

@app.task
def size(data: bytes = b"", **more) -> int:
    return len(data)

@app.task(unique="one")
def poll(is_last: bool) -> None:
    if not is_last:
        poll.using(now=True).enqueue(True)
"""
ECHO = "print(echo.enqueue({'z': 1, 'a': 2}, Note()).result(30))"
AS_GIVEN, SORTED = "{'z': 1, 'a': 2}", "{'a': 2, 'z': 1}"


@pytest.mark.parametrize("owner", [OLD, TODAY], ids=["old owner", "new owner"])
def test_old_programs_accept_ordered_dicts_and_never_run_large_arguments(tmp_path, owner):
    (tmp_path / "lab.py").write_text(APP)
    node = keygen(tmp_path, "store")
    limited = {role: keygen(tmp_path, role, role, ["lab"]) for role in ("client", "worker")}

    def options(build, role):
        more = {"HEADRACE_NODE": store.endpoint, "HEADRACE_CREDENTIAL": str(limited[role])}
        return {"cwd": tmp_path, "env": build.environment | more}

    def worker(build):
        command = [sys.executable, "-m", "headrace", "worker", "lab:app", "--processes=1", "--json"]
        process = stack.enter_context(Process(command, **options(build, "worker")))
        process.line()
        return process

    def call(build, code):
        command = [sys.executable, "-c", "from lab import *\n" + textwrap.dedent(code)]
        return run_command(command, **options(build, "client")).stdout.strip()

    with ExitStack() as stack:
        store = stack.enter_context(
            Daemon("--data", tmp_path / "data", "--credential", node, program=owner.program)
        )
        old_worker = worker(OLD)
        large = f"app.job({call(TODAY, 'print(size.enqueue(bytes(2_000_000)).id)')!r})"
        assert call(TODAY, ECHO) == SORTED
        if owner is OLD:
            ended = f"print(*[job.info().state for job in headrace.as_completed([{large}], 30)])"
            assert call(TODAY, ended) == "ERROR"
            large = "size.enqueue(bytes(2_000_000))"
        else:
            assert call(TODAY, f"print(app.client.jobs.get({large}.id).deliveries)") == "0"
        worker(TODAY)
        assert call(TODAY, f"print({large}.result(30))") == "2000000"
        old_worker.stop()
        assert call(TODAY, ECHO) == (SORTED if owner is OLD else AS_GIVEN)
        ordered = call(TODAY, "print(echo.enqueue({'z': 1, 'a': 2}, Note()).id)")
        assert call(OLD, f"print(app.job({ordered!r}).result(30))") == SORTED
        call(TODAY, "poll.enqueue(False).result(30)")
