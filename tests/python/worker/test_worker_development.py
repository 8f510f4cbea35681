"""--reload and --foreground, which a developer uses in a terminal."""

import contextlib
import json
import os
import signal
import termios
import time

import headrace
import pytest
from processes import Terminal, is_running, reserved_endpoint
from waiting import wait_for
from worker_site import COMMAND, DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

SHOP = """\
import os, headrace
import prices

app = headrace.App("shop")

@app.task
def price():
    return prices.PRICE

@app.task
def inspect(order: int):
    breakpoint()
    return os.getpid()

@app.task
async def async_inspect(order: int):
    breakpoint()
    return os.getpid()
"""


@pytest.fixture
def owner(tmp_path):
    (tmp_path / "shop.py").write_text(SHOP)
    (tmp_path / "prices.py").write_text("PRICE = 1\n")
    with headrace.Node(data=tmp_path / "anvil") as node:
        yield node


def save_by_renaming(file, text):
    """Keeps the time of the file, so that Python would take the old bytecode for valid."""
    before = file.stat()
    new = file.with_name(f".{file.name}.swp")
    new.write_text(text)
    os.utime(new, ns=(before.st_atime_ns, before.st_mtime_ns))
    file.rename(f"{file}~")
    new.rename(file)


@contextlib.contextmanager
def in_terminal(site, owner, *arguments):
    command = [*COMMAND, "shop:app", "--foreground", "--node", owner.endpoint, *arguments]
    with Terminal(command, cwd=site.folder, timeout=DEADLINE) as terminal:
        yield terminal


def await_prompt(terminal, number):
    terminal.wait_until(lambda: terminal.stdout.text().count("(Pdb) ") >= number)


def test_a_reload_follows_edits_and_survives_a_syntax_error(site, owner):
    endpoint = reserved_endpoint()
    prices = site.folder / "prices.py"
    store = "--data=data", "--listen", endpoint
    worker = site.start("--reload", *store, app="shop:app", env={"PYTHONDONTWRITEBYTECODE": ""})
    with headrace.connect(endpoint) as client:
        kept = client.jobs.add("shop.price", delay="1h")
        assert client.jobs.add("shop.price").result(DEADLINE) == 1
        save_by_renaming(prices, "PRICE = 2\n")
        worker.line()
        assert client.jobs.add("shop.price").result(DEADLINE) == 2

        prices.write_text("PRICE = = 3\n")
        worker.wait_for_log("starts again when a .py file changes")
        assert "SyntaxError" in worker.log()
        prices.write_text("PRICE = 3\n")
        (site.folder / "shop.py").write_text(SHOP + "\n@app.task\ndef new():\n    return 4\n")
        while "shop.new" not in json.loads(worker.line())["tasks"]:
            pass
        assert client.jobs.add("shop.new").result(DEADLINE) == 4
        assert kept.info().state == "DELAYED"
    assert worker.stop(signal.SIGINT) == 0


@pytest.mark.ci
def test_a_reload_lets_a_job_finish_and_a_killed_reloader_leaves_no_process(site, owner):
    worker = site.start("--reload", "--node", owner.endpoint)
    job = owner.jobs.add("site.hold", {"name": "held"})
    first = site.started("held")
    for ignored in ".#lock.py", ".git/hook.py", "env/pyvenv.cfg", "env/lib.py", "notes.txt":
        (site.folder / ignored).parent.mkdir(exist_ok=True)
        (site.folder / ignored).touch()
    (site.folder / "new.py").touch()
    worker.wait_for_log("stopping; running jobs")
    assert f"{site.folder / 'new.py'} has changed" in worker.log()
    site.release("held")
    assert job.result(DEADLINE) == first
    second = site.started("hook.entered", 2)
    worker.kill()
    wait_for(lambda: worker.stderr.ended and not is_running(second), DEADLINE)


def test_a_reloader_exits_at_a_wrong_command_line_and_stops_while_it_waits(site):
    assert site.run("shop.py", "--reload").returncode == 2
    worker = site.launch("--reload", app="missing:app")
    worker.wait_for_log("starts again when a .py file changes")
    assert worker.stop() == 0


@pytest.mark.ci
def test_a_reloader_tries_again_until_a_node_answers(site, tmp_path):
    endpoint = reserved_endpoint()
    worker = site.launch("--reload", "--node", endpoint)
    worker.wait_for_log("no node answers")
    with headrace.Node(listen=endpoint, data=tmp_path / "late"):
        assert worker.line()
        assert worker.stop() == 0


def test_a_job_in_the_debugger_keeps_its_lease(site, owner):
    owner.queues["default"].set(lease="1s")
    with in_terminal(site, owner) as terminal:
        for number, task in enumerate(["shop.inspect", "shop.async_inspect"]):
            job = owner.jobs.add(task, {"order": 21 + number})
            await_prompt(terminal, 2 * number + 1)
            time.sleep(2)  # Two leases.
            terminal.type("p f'<{2 * order}>'\n")
            terminal.stdout.wait_for_match(f"<{42 + 2 * number}>")
            await_prompt(terminal, 2 * number + 2)
            terminal.type("continue\n")
            assert job.result(DEADLINE) == terminal.pid
            assert [delivery.outcome for delivery in job.info().delivery_log] == ["succeeded"]
        terminal.type("\x03")
        assert terminal.wait() == 0


@pytest.mark.slow
@pytest.mark.parametrize("mode", [(), pytest.param(("--reload",), marks=pytest.mark.long)])
def test_ctrl_c_at_the_prompt_requeues_the_job_and_restores_the_terminal(site, owner, mode):
    job = owner.jobs.add("shop.inspect", {"order": 1})
    with (
        in_terminal(site, owner, *mode) as terminal,
        open(os.dup(terminal._screen.fileno())) as tty,
    ):
        await_prompt(terminal, 1)
        terminal.type("p f'<{order}>'\n")
        terminal.stdout.wait_for_match("<1>")
        await_prompt(terminal, 2)
        terminal.type("\x03")
        terminal.stdout.wait_for_match("stopping; running jobs")
        terminal.type("\x03")
        assert terminal.wait() == 0
        assert termios.tcgetattr(tty)[3] & termios.ECHO
    wait_for(lambda: job.info().state == "QUEUED", DEADLINE)
    assert job.info().attempt == 0


@pytest.mark.long
def test_an_edit_restarts_a_job_that_waits_for_input_from_a_pipe(site, owner):
    options = "--foreground", "--reload", "--drain=0", "--node", owner.endpoint
    worker = site.start(*options, app="shop:app")
    job = owner.jobs.add("shop.inspect", {"order": 1})
    await_prompt(worker, 1)
    (site.folder / "shop.py").write_text(SHOP.replace("breakpoint()", "return order"))
    assert job.result(DEADLINE) == 1
    assert worker.stop() == 0
    assert "Fatal Python error" not in worker.log()


def test_the_foreground_runs_the_hooks_and_drains_its_jobs(site):
    worker, client = site.back_end("--foreground", "--threads=2")
    job = client.jobs.add("site.hold", {"name": "held"})
    assert site.started("held") == client.jobs.add("site.pid").result(DEADLINE) == worker.pid
    worker.terminate()
    worker.wait_for_log("stopping; running jobs")
    site.release("held")
    assert worker.wait() == 0
    assert site.marks("hook.entered") == site.marks("hook.left") == [worker.pid]
    with headrace.Node(data=site.folder / "data") as node:
        assert node.jobs.get(job.id).state == "SUCCEEDED"
