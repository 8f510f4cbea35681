"""The end of the interpreter, and forks, with nodes open."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from processes import run_script

HEAD = """
import os, sys, threading, time
import headrace
node = headrace.Node(data=sys.argv[1])
entered = threading.Event()
"""


def test_a_node_left_open_is_closed_at_the_end(tmp_path: Path) -> None:
    done = run_script(HEAD + "node.jobs.add('work')\nsys.exit(3)", tmp_path)
    assert (done.returncode, done.stdout, done.stderr) == (3, "", "")
    done = run_script(HEAD + "print(len(node.jobs.find()))", tmp_path)
    assert (done.returncode, done.stdout, done.stderr) == (0, "1\n", "")


def test_an_exception_that_ends_the_program_shows_and_the_node_closes(tmp_path: Path) -> None:
    done = run_script(HEAD + "raise LookupError('mine')", tmp_path)
    assert done.returncode == 1
    assert done.stderr.rstrip().endswith("LookupError: mine")


def test_a_handler_that_heeds_stopping_ends_with_the_program(tmp_path: Path) -> None:
    done = run_script(
        HEAD + """
def handler(job):
    entered.set()
    while not job.stopping:
        time.sleep(0.005)
    print("stopped", flush=True)
    job.mark_complete()
    return "in time"
node.consume("work", handler)
node.jobs.add("work")
entered.wait(20)
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "stopped\n", "")
    done = run_script(HEAD + "print(node.jobs.find()[0].result)", tmp_path)
    assert (done.stdout, done.stderr) == ("in time\n", "")


def test_a_service_ends_soon_after_sigterm_though_a_handler_hangs(tmp_path: Path) -> None:
    done = run_script(
        HEAD + """
import signal
def handler(job):
    entered.set()
    threading.Event().wait()
def end():
    entered.wait(20)
    os.kill(os.getpid(), signal.SIGTERM)
signal.signal(signal.SIGTERM, lambda *_: node.stop())
node.consume("work", handler)
job = node.jobs.add("work")
threading.Thread(target=end).start()
node.run()
begun = time.monotonic()
with node:
    node.close(0.1)
print(time.monotonic() - begun < 4, flush=True)  # an exit's own drain takes 5 s
""",
        tmp_path,
        timeout=20,
    )
    assert (done.returncode, done.stdout) == (0, "True\n"), done.stderr
    assert "still running: job" in done.stderr and "exiting without it" not in done.stderr


@pytest.mark.slow
def test_a_handler_that_never_ends_is_left_behind_and_said(tmp_path: Path) -> None:
    bodies = ["time.sleep(0.001)", "pass", "threading.Event().wait()"]
    with ThreadPoolExecutor(len(bodies)) as pool:  # Each program waits 5 s for its handler.
        list(pool.map(check_left_behind, [tmp_path / name for name in "abc"], bodies))


def check_left_behind(tmp_path: Path, body: str) -> None:
    done = run_script(
        HEAD + f"""
def handler(job):
    entered.set()
    while True:
        {body}
node.consume("work", handler)
node.jobs.add("work")
entered.wait(20)
print("ends", flush=True)
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout) == (0, "ends\n"), done.stderr
    assert (
        done.stderr
        == f"headrace: a callback of node {name_in(done.stderr)} is still running; exiting without it\n"
    )


def name_in(line: str) -> str:
    return line.split()[5] if len(line.split()) > 5 else "?"


def test_events_may_pour_in_while_the_program_ends(tmp_path: Path) -> None:
    done = run_script(
        HEAD + """
counted = 0
@node.on("t")
def count(event):
    global counted
    counted += 1
    if counted == 1000:
        entered.set()
def pour():
    while True:
        try:
            node.publish("t", {"a": 1}, b"x" * 100)
        except headrace.Closed:
            return
for _ in range(3):
    threading.Thread(target=pour, daemon=True).start()
entered.wait(20)
print("ends", flush=True)
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "ends\n", "")


def test_futures_of_the_last_moment_do_no_harm(tmp_path: Path) -> None:
    done = run_script(HEAD + "kept = [node.jobs.submit('work') for _ in range(500)]", tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    done = run_script(HEAD + "print(len(node.jobs.find(limit=1000)))", tmp_path)
    assert (done.stdout, done.stderr) == ("500\n", "")


# Python code that a daemon thread runs inside a call when the interpreter ends.
INSIDE = {
    "publish": "node.publish('t', {'a': 1}, bytearray(9), retain=Stuck())",
    "add_many": "node.jobs.add_many({'topic': str(i + enter())} for i in range(2))",
    "add": "node.jobs.add('t', not_before=datetime(2030, 1, 1, tzinfo=Zone()))",
}


@pytest.mark.parametrize("name", INSIDE)
def test_a_program_may_end_while_its_threads_are_inside_calls(tmp_path: Path, name: str) -> None:
    done = run_script(
        HEAD + f"""
from datetime import datetime, tzinfo
def enter(*_):
    entered.set()
    while True:
        time.sleep(0.001)
class Stuck:
    __bool__ = enter
class Zone(tzinfo):
    utcoffset = enter
def inside():
    {INSIDE[name]}
threading.Thread(target=inside, daemon=True).start()
assert entered.wait(20)
print("ends", flush=True)
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout) == (0, "ends\n"), done.stderr


# Python 3.12 and later warn of a fork beside threads, which these scripts do on purpose.
FORK_HEAD = HEAD + """
import warnings
warnings.filterwarnings("ignore", "This process .* is multi-threaded", DeprecationWarning)
"""
FORK = FORK_HEAD + """
job = node.jobs.add("work")
registration = node.register("t", print)
consumer = node.consume("other", print)
child = os.fork()
if child == 0:
    calls = [
        lambda: node.publish("t"), lambda: node.try_publish("t"), lambda: node.jobs.add("work"),
        lambda: node.jobs.submit("work"), lambda: node.jobs.find(),
        lambda: node.members(), lambda: node.run(),
        lambda: node.wait_ready(), lambda: node.match_count("t"), lambda: node.register("t", print),
        lambda: node.consume("t", print), lambda: job.info(), lambda: job.result(),
        lambda: registration.unregister(), lambda: consumer.stop(),
    ]
    for number, call in enumerate(calls):
        try:
            call()
            print("no error from", number)
        except headrace.Closed as error:
            if "forked" not in str(error):
                print(number, error)
    node.close()
    node.stop()
    with headrace.Node() as own:
        seen = threading.Event()
        own.register("mine", lambda event: seen.set())
        own.publish("mine")
        print("own node", seen.wait(20), own.id != node.id, flush=True)
    {end}
print("child", os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
node.consume("work", lambda job: "still here")
print(job.result(30))
"""


@pytest.mark.parametrize(
    "end", ["os._exit(7)", "sys.exit(7)", "del node, job, registration; sys.exit(7)"]
)
def test_a_forked_child_never_touches_its_parents_node(tmp_path: Path, end: str) -> None:
    done = run_script(FORK.replace("{end}", end), tmp_path)
    assert done.stdout == "own node True True\nchild 7\nstill here\n", done.stdout + done.stderr
    assert (done.returncode, done.stderr) == (0, "")


def test_a_closed_node_does_no_harm_in_a_forked_child(tmp_path: Path) -> None:
    done = run_script(
        FORK_HEAD + """
job = node.jobs.add("work")
node.close()
del node
child = os.fork()
if child == 0:
    del job
    sys.exit(7)
print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "7\n", "")


def test_a_process_that_a_callback_forks_off_ends_when_it_returns_there(tmp_path: Path) -> None:
    done = run_script(
        FORK_HEAD + """
def fork(_):
    child = os.fork()
    if child == 0:
        return
    print("child", os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
    entered.set()
node.register("t", fork)
node.publish("t")
entered.wait(20)
node.consume("work", fork)
node.jobs.add("work").result(20)
print("ends")
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "child 0\nchild 0\nends\n", "")


def test_a_thread_local_of_a_handler_may_take_the_gil_in_its_destructor(tmp_path: Path) -> None:
    done = run_script(
        HEAD + """
import sqlite3
class Database:
    def __init__(self):
        self.connection = sqlite3.connect(":memory:")
        self.connection.create_function("zero", 0, int)
    def __del__(self):
        self.connection.close()  # Freeing the function calls PyGILState_Ensure().
        print("closed", flush=True)
local = threading.local()
node.consume("work", lambda job: setattr(local, "database", Database()))
node.jobs.add("work").result(20)
node.close()
""",
        tmp_path,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "closed\n", "")
