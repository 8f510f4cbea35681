"""Under gevent, a call that waits lets other greenlets run. Each test is a program of its own."""

import signal
import sys
import textwrap
from pathlib import Path

import pytest
from processes import Process, run_command
from waiting import wait_for

PATCH = "from gevent import monkey; monkey.patch_all()\n"
OPEN = """
import gevent, headrace, os, pytest
node = headrace.Node(data="data")
client = headrace.connect(node.endpoint)
"""


def run_program(folder, body, prelude=PATCH):
    source = f"{prelude}{OPEN}{textwrap.dedent(body)}\nclient.close(); node.close()"
    ended = run_command([sys.executable, "-W", "error::ResourceWarning", "-c", source], cwd=folder)
    assert ended.stderr == ""


@pytest.mark.parametrize("prelude", [PATCH, f"import headrace; {PATCH}"], ids=["first", "later"])
def test_other_greenlets_run_while_a_call_waits(tmp_path, prelude):
    body = """
    jobs = [client.jobs.add("double", {"n": n}) for n in range(30)]
    waiters = [gevent.spawn(job.result, 10) for job in jobs]
    gevent.spawn(node.consume, "double", lambda job: 2 * job.params["n"])
    assert [waiter.get() for waiter in waiters] == list(range(0, 60, 2))

    with node.subscribe("ping", requests=True) as events:
        gevent.spawn(lambda: next(events).reply({"n": 1}))
        assert client.request("ping", timeout=10).params == {"n": 1}

    job = node.jobs.add("later")
    gevent.spawn(node.jobs.stop, job.id)
    assert node.queues["default"].drain(timeout=10) is not None
    with pytest.raises(headrace.JobFailed):
        job.result()

    gevent.spawn(node.stop)
    node.run()
    """
    run_program(tmp_path, body, prelude)


def test_other_greenlets_run_while_a_workflow_is_added_and_read(tmp_path):
    body = """
    def letting_others_run(call):
        other = gevent.spawn(int)
        result = call()
        assert other.ready()
        return result

    node.consume("part", lambda job: 7)
    spec = headrace.WorkflowSpec({"topic": "root"}, [headrace.WorkflowSpec({"topic": "part"})])
    root = letting_others_run(lambda: client.jobs.add_workflow(spec))
    with gevent.Timeout(30):
        while root.info().state != "QUEUED":
            gevent.sleep(0.01)
    reader = letting_others_run(lambda: client.jobs.parts(root.id))
    assert letting_others_run(lambda: [part.result for part in reader]) == [7]
    """
    run_program(tmp_path, body)


def test_a_future_can_be_awaited(tmp_path):
    body = """
    future = client.jobs.add("answer").future()
    gevent.spawn(node.consume, "answer", lambda job: 42)
    assert future.result() == 42
    for _ in range(300):
        assert node.jobs.submit("answer").result().future().result() == 42
    """
    run_program(tmp_path, body)


@pytest.mark.slow
def test_a_timeout_of_gevent_ends_the_wait_and_its_thread(tmp_path):
    body = """
    import sys
    job = client.jobs.add("never")
    with pytest.raises(gevent.Timeout), gevent.Timeout(0.05):
        job.result()
    with gevent.Timeout(30):
        while any(f.f_code.co_name == "_run" for f in sys._current_frames().values()):
            gevent.sleep(0.01)

    events = node.subscribe("news")
    reader = gevent.spawn(events.next)
    gevent.idle()
    node.publish("news", {"n": 1})
    reader.kill()
    event = reader.value if isinstance(reader.value, headrace.Event) else events.next(10)
    assert event.params == {"n": 1}
    """
    run_program(tmp_path, body)


def test_a_generator_of_jobs_runs_in_the_greenlet_of_its_caller(tmp_path):
    body = """
    def jobs():
        assert gevent.getcurrent() is caller
        yield {"topic": "work"}

    caller = gevent.spawn(client.jobs.add_many, jobs())
    assert len(caller.get()) == 1
    """
    run_program(tmp_path, body)


def test_ctrl_c_ends_a_wait_in_a_program_without_greenlets(tmp_path):
    source = f"""{PATCH}
import headrace
with headrace.Node(data="data") as node:
    job = node.jobs.add("never")
    print("waiting", flush=True)
    job.result()
"""
    with Process([sys.executable, "-c", source], cwd=tmp_path) as program:
        program.line()
        wait_for(lambda: "State:\tS" in Path(f"/proc/{program.pid}/status").read_text())
        program.send_signal(signal.SIGINT)
        program.wait()
        assert "KeyboardInterrupt" in program.log()


def test_every_method_with_a_timeout_lets_other_greenlets_run(tmp_path):
    body = """
    import ast, pathlib
    found = 0
    for stub in pathlib.Path(headrace.__file__).parent.glob("*.pyi"):
        for owner in ast.parse(stub.read_text()).body:
            if not isinstance(owner, ast.ClassDef):
                continue
            for method in owner.body:
                if not isinstance(method, ast.FunctionDef) or method.name.startswith("_"):
                    continue
                if "timeout" in (one.arg for one in method.args.args + method.args.kwonlyargs):
                    bound = getattr(getattr(headrace._headrace, owner.name), method.name)
                    assert hasattr(bound, "__wrapped__"), (owner.name, method.name)
                    found += 1
    assert found > 40
    """
    run_program(tmp_path, body)


@pytest.mark.slow
def test_other_greenlets_run_during_a_loop_over_the_results_of_tasks(tmp_path):
    body = """
    app = headrace.App("shop", node=node.endpoint)

    @app.task
    def double(n: int) -> int:
        return 2 * n

    jobs = double.enqueue_many((n,) for n in range(30))
    gevent.spawn_later(0.05, node.consume, double.topic, double.run_job)
    assert sum(job.result() for job in headrace.as_completed(jobs, 30)) == 870
    assert [job.result() for job in jobs] == list(range(0, 60, 2))
    app.close()
    """
    run_program(tmp_path, body)
