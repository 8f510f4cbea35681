"""A missed deadline is a failure, which the worker notices without the owner."""

import json
import queue
import sys
import threading
import time
from contextlib import ExitStack

import headrace
import pytest
from processes import DEADLINE, Daemon, Process, run
from waiting import first_that, wait_for


def finished(job):
    return first_that(lambda info: info.finished, job.info)


def test_a_missed_deadline_raises_one_alarm_and_is_listed_as_failed(tmp_path):
    alarms = queue.Queue()
    with headrace.Node(data=tmp_path) as node:
        node.subscribe("$sys.alarm.job", alarms.put, durable="failed")
        stopped = node.jobs.add("stopped", deadline="1h")
        node.jobs.stop(stopped.id)
        plain = node.jobs.add("plain", deadline=0.05)
        part = headrace.WorkflowSpec({"topic": "part"})
        parts = [part, headrace.WorkflowSpec({"topic": "middle"}, [part])]
        root = node.jobs.add_workflow(
            headrace.WorkflowSpec({"topic": "root", "deadline": 0.05}, parts)
        )
        wait_for(lambda: node.jobs.count(state="STOPPED") == 6)
        assert plain.info().error == "its deadline has passed"
        assert root.info().error == "the deadline of its workflow has passed"
        last = node.jobs.add("last", expires=0.001)
        finished(last)
        raised = [alarms.get(timeout=DEADLINE).params for _ in range(3)]
        states = {one["topic"]: one["state"] for one in raised}
        assert states == {"plain": "STOPPED", "root": "STOPPED", "last": "EXPIRED"}
    with headrace.Node(data=tmp_path) as node:
        assert {job.id for job in node.jobs.find(failed=True)} == {plain.id, root.id, last.id}
        assert node.jobs.count(state=["GIVEN_UP", "ERROR", "EXPIRED"]) == 1
        node.jobs.retry(root.id)
        assert node.jobs.count(failed=True) == 2


@pytest.mark.slow
def test_a_worker_keeps_deadlines_while_its_owner_is_paused(tmp_path):
    began, stopping = [], threading.Event()

    def handle(job):
        if job.params.get("waits"):
            began.append(job.id)
            wait_for(lambda: job.stopping)
            stopping.set()
            raise headrace.HandBack

    with Daemon("--data", tmp_path) as owner, headrace.Node(join=[owner.endpoint]) as worker:
        worker.consume("step", handle, hwm=10)
        for job in worker.jobs.add_many([{"topic": "step"}] * 50):
            job.result(DEADLINE)
        due = time.monotonic() + 4
        jobs = worker.jobs.add_many([{"topic": "step", "params": {"waits": 1}, "deadline": 4}] * 3)
        wait_for(lambda: began)
        owner.pause()
        assert stopping.wait(DEADLINE) and time.monotonic() >= due
        time.sleep(0.5)
        owner.resume()
        assert [finished(job).state for job in jobs] == ["STOPPED"] * 3
        assert len(began) == 1


@pytest.mark.slow
@pytest.mark.parametrize("absence", ["pause", "restart"])
def test_a_success_before_the_deadline_counts_although_the_owner_was_away(tmp_path, absence):
    began, is_away = threading.Semaphore(0), threading.Event()

    def handle(job):
        began.release()
        is_away.wait(DEADLINE)
        if job.topic == "late":
            wait_for(lambda: job.stopping)
            is_past.set()
        return headrace.WorkflowSpec({"topic": "part"}) if job.topic == "plans" else "done"

    is_past, topics = threading.Event(), ["punctual", "plans", "late"]
    with ExitStack() as stack:
        owner = stack.enter_context(Daemon("--data", tmp_path))
        worker = stack.enter_context(headrace.Node(join=[owner.endpoint]))
        worker.consume(topics, handle, parallel=3)
        worker.wait_ready(DEADLINE)
        jobs = worker.jobs.add_many([{"topic": topic, "deadline": 3} for topic in topics])
        assert all(began.acquire(timeout=DEADLINE) for _ in jobs)
        owner.pause() if absence == "pause" else owner.kill()
        is_away.set()
        assert is_past.wait(DEADLINE)
        if absence == "pause":
            owner.resume()
        else:
            stack.enter_context(Daemon("--data", tmp_path, "--join", worker.endpoint))
        assert jobs[0].result(DEADLINE) == "done"
        assert [finished(job).state for job in jobs[1:]] == ["STOPPED"] * 2
        assert {job.topic for job in worker.jobs.find(failed=True)} == {"plans", "late"}


@pytest.mark.ci
def test_a_handler_that_ignores_its_deadline_is_named_with_the_command_that_kills_it(tmp_path):
    with Daemon("--data", tmp_path) as owner, headrace.connect(owner.endpoint) as client:
        node = "--node", owner.endpoint
        (tmp_path / "hanging.py").write_text(
            "import time, headrace\napp = headrace.App('shop')\n"
            "@app.task\ndef hang(seconds: float) -> None: time.sleep(seconds)\n"
        )
        program = sys.executable, "-m", "headrace", "worker", "hanging:app", "--processes", "1"
        with Process([*program, *node], cwd=tmp_path) as worker:
            client.jobs.add("shop.hang", {"seconds": 0}).result(DEADLINE)
            job = client.jobs.add("shop.hang", {"seconds": 3600}, deadline=4)
            command = f"headrace job stop {job.id} --kill-after 0"
            worker.wait_for_log(command)
            limits = "--max-wait", "5s", "--timeout", "20s"
            status = run("status", "--json", *limits, *node, code=None).stdout
            (stuck,) = (x for x in json.loads(status)["troubles"] if x["code"] == "worker.stuck")
            assert f"job stop {job.id} --kill-after 0" in json.dumps(stuck)
            assert job.info().state == "ACTIVE"
            run(*command.split()[1:], *node)
            assert finished(job).state == "STOPPED"
            assert [one.id for one in client.jobs.find(failed=True)] == [job.id]


def test_a_wait_for_a_tag_counts_a_missed_deadline_once(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        finished(node.jobs.add("late", deadline=0.05, tags=["night"]))
        node.jobs.stop(node.jobs.add("stopped", tags=["night"]).id)
        done = run("job", "wait", "--tag", "night", "--json", "--node", node.endpoint, code=1)
        counts = json.loads(done.stdout)
        assert (counts["failed"], counts["stopped"]) == (1, 1)
