"""Owners store the stop of a workflow, check a retry first, and recognize a repeated add."""

import contextlib
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import headrace
import pytest
from headrace import WorkflowSpec
from processes import DEADLINE, Daemon
from waiting import wait_for

UNFINISHED = ["QUEUED", "DELAYED", "ACTIVE"]
ID = "7" * 32


class Site:
    """Daemons with a client each. A daemon that starts again keeps its endpoint."""

    def __init__(self, folder, stack):
        self.folder, self.enter, self.daemons = folder, stack.enter_context, {}

    def start(self, name):
        others = [one.endpoint for one in self.daemons.values() if one.running]
        listen = {"listen": self.daemons[name].endpoint} if name in self.daemons else {}
        options = ["--name", name, "--data", str(self.folder / name)]
        options += [word for endpoint in others for word in ("--join", endpoint)]
        self.daemons[name] = self.enter(Daemon(*options, **listen))
        return self.enter(headrace.connect(self.daemons[name].endpoint, timeout=DEADLINE))

    def worker(self, name="anvil"):
        return self.enter(headrace.Node(join=self.daemons[name].endpoint))

    def with_home(self, topics, **options):
        """The clients of anvil and of birch, which is the home of a cluster queue."""
        anvil, birch = self.start("anvil"), self.start("birch")
        birch.queues["shared"].set(topics=topics, scope="cluster", **options)
        wait_for(lambda: anvil.settings.items("$home."))
        return anvil, birch


@pytest.fixture
def site(tmp_path):
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path, stack)


@pytest.fixture
def node(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        yield node


def fan_in(parts=4, on_error=None, **root):
    specs = [WorkflowSpec({"topic": "w.part", "params": {"n": n}}) for n in range(parts)]
    return WorkflowSpec({"topic": "w.root", **root}, specs, on_error=on_error)


def states(client, **options):
    return Counter(job.state for job in client.jobs.find(everywhere=True, **options))


def facts(client):
    return client.metrics()["headrace_workflow_facts"].value


def stranded_seconds(client):
    return client.metrics()["headrace_stalled_host_seconds"].value


def fail(job):
    raise headrace.Cancel("broken")


@pytest.mark.slow
def test_a_returning_owner_hears_of_the_stop_from_any_peer(site):
    anvil, birch = site.with_home("w.part")
    root = anvil.jobs.add_workflow(fan_in())
    wait_for(lambda: birch.jobs.count() == 4)
    plain = birch.jobs.add("w.part", {"n": "plain"})
    site.daemons["birch"].kill()
    cedar = site.start("cedar")  # So birch must ask an owner that it has never met.
    with pytest.raises(headrace.Unreachable, match="stays in force.*birch"):
        root.stop(2)
    wait_for(lambda: facts(cedar) == 1)
    site.daemons["anvil"].kill()
    ran = []
    site.worker("cedar").consume("w.part", lambda job: ran.append(job.params["n"]))
    birch = site.start("birch")
    wait_for(lambda: birch.jobs.count(state="STOPPED") == 4)
    anvil = site.start("anvil")
    birch.jobs.handle(plain.id).result(DEADLINE)
    assert ran == ["plain"]
    wait_for(lambda: facts(anvil) + facts(birch) + facts(cedar) == 0, DEADLINE)


def test_only_the_owners_that_got_jobs_must_confirm_also_after_a_restart(site):
    anvil, birch = site.with_home("w.part")
    spread = anvil.jobs.add_workflow(fan_in())
    wait_for(lambda: birch.jobs.count() == 4)
    local = anvil.jobs.add_workflow(WorkflowSpec({"topic": "a"}, [WorkflowSpec({"topic": "b"})]))
    site.daemons["birch"].stop()
    site.daemons["anvil"].kill()
    anvil = site.start("anvil")
    assert anvil.jobs.stop(local.id)
    assert states(anvil, tag=f"workflow:{local.id}") == {"STOPPED": 2}
    assert [owner.name for owner in anvil.jobs.stop(topic="w.root").away] == ["birch"]
    with pytest.raises(headrace.Unreachable, match="birch is offline"):
        anvil.jobs.stop(spread.id)
    with pytest.raises(headrace.Unreachable, match="birch is offline"):
        anvil.jobs.retry(spread.id)


def test_a_stop_by_tag_needs_no_job_and_spares_a_later_retry(site):
    anvil, birch = site.with_home("other")
    roots = [birch.jobs.add_workflow(fan_in()).id for _ in range(2)]
    birch.jobs.stop(roots[1])
    site.daemons["birch"].stop()
    for root in roots:
        tally = anvil.jobs.stop(tag=f"workflow:{root}")
        assert (tally, [owner.name for owner in tally.away]) == (0, ["birch"])
    site.daemons["anvil"].kill()
    birch = site.start("birch")
    copy = birch.jobs.retry(roots[1])
    site.start("anvil")
    wait_for(lambda: states(birch, tag=f"workflow:{roots[0]}") == {"STOPPED": 5})
    site.worker().consume("w.>", lambda job: "done")
    assert copy.result(DEADLINE) == "done"


def test_a_tag_with_further_conditions_stops_only_the_selected_jobs(node):
    root = node.jobs.add_workflow(fan_in(2500))
    tag = f"workflow:{root.id}"
    assert node.jobs.stop(tag=tag, where="n < 3") == 3
    assert facts(node) == 0
    assert node.jobs.stop(tag=tag) == 2498


def test_a_stopped_workflow_does_not_grow(node):
    node.consume("w.part", lambda job: fan_in(10), parallel=4)
    root = node.jobs.add("w.part")
    wait_for(lambda: node.jobs.count() > 1000)
    assert root.stop()
    wait_for(lambda: node.jobs.count(state=UNFINISHED) == 0)
    assert node.jobs.count(since=root.info().finished + timedelta(microseconds=1)) == 0


def test_a_retry_waits_for_running_parts_or_changes_nothing(node):
    started, may_end = threading.Event(), threading.Event()
    node.consume("w.>", lambda job: started.set() or may_end.wait(DEADLINE), parallel=1)
    root = node.jobs.add_workflow(fan_in())
    assert started.wait(DEADLINE)
    root.stop()
    with pytest.raises(headrace.Invalid, match="not finished since its stop"):
        node.jobs.retry(root.id, timeout=3)
    assert node.jobs.count() == 5
    threading.Timer(0.1, may_end.set).start()
    assert node.jobs.retry(root.id).result(DEADLINE)


@pytest.mark.parametrize("cause", ["unique", "full", "removed"])
def test_a_refused_retry_copies_no_part_and_blocks_no_other_job(node, cause):
    root = node.jobs.add_workflow(fan_in(unique="may"))
    root.stop()
    node.jobs.add("plain", tags=["last"]).stop()
    if cause == "unique":
        node.jobs.add("w.root", unique="may")
    elif cause == "full":
        node.queues["parts"].set(topics="w.part", max_length=4)
        node.jobs.add("w.part")
    else:
        node.jobs.remove(where="n = 3")
    tally = node.jobs.retry(state="STOPPED")
    assert (tally, tally.refused) == (1, 4 if cause == "removed" else 5)
    assert [job.topic for job in node.jobs.find() if job.retry_of] == ["plain"]


def test_a_retry_by_filter_copies_no_part_of_a_root_that_another_owner_refuses(site):
    anvil, birch = site.with_home("far.*")
    # Each owner has one root, and the part of the other root.
    for root, part in ("far.root", "part"), ("root", "far.part"):
        workflow = WorkflowSpec({"topic": root, "unique": "may"}, [WorkflowSpec({"topic": part})])
        anvil.jobs.add_workflow(workflow)
    wait_for(lambda: birch.jobs.count() == anvil.jobs.count() == 2)
    for root in anvil.jobs.find(state="DELAYED", everywhere=True):
        anvil.jobs.stop(root.id)
    anvil.jobs.add("root", unique="may")
    birch.jobs.add("far.root", unique="may")
    tally = anvil.jobs.retry(state="STOPPED", everywhere=True)
    assert (tally, tally.refused) == (0, 4)


def test_a_retry_fails_if_the_copy_has_left_the_history(node):
    root = node.jobs.add_workflow(fan_in())
    root.stop()
    copy = root.retry()
    node.consume("w.>", lambda job: None)
    copy.result(DEADLINE)
    node.jobs.remove(copy.id)
    with pytest.raises(headrace.NotFound, match=f"{copy.id} has left the history"):
        root.retry()


@pytest.mark.slow
def test_a_retry_may_take_longer_than_its_timeout(site):
    anvil, birch = site.with_home("w.part")
    root = anvil.jobs.add_workflow(fan_in())
    wait_for(lambda: birch.jobs.count() == 4)
    root.stop()
    wait_for(lambda: len(list(anvil.jobs.parts(root.id))) == 4)
    site.daemons["birch"].pause()
    threading.Timer(1.5, site.daemons["birch"].resume).start()
    anvil.jobs.retry(root.id, timeout=1)
    assert states(anvil) == {"STOPPED": 5, "QUEUED": 4, "DELAYED": 1}


def test_the_first_id_stands_for_the_latest_copy(node):
    tomorrow = datetime.now(timezone.utc) + timedelta(days=1)
    root = node.jobs.add_workflow(fan_in(not_before=tomorrow))
    copies = set()
    for turn in range(3):
        assert root.stop()
        assert node.jobs.count(state=UNFINISHED) == 0
        copy = node.jobs.retry(root.id)
        assert node.jobs.retry(root.id).id == copy.id
        assert copy.info().not_before == tomorrow
        copies.add(copy.id)
        if turn == 1:
            node.jobs.remove(state="STOPPED")
        assert node.jobs.count(state=UNFINISHED) == 5
    assert len(copies) == 3


def test_the_first_id_reaches_the_workflow_that_a_copy_has_returned(node):
    first = node.jobs.add("plan")
    first.stop()
    first.retry()
    node.consume("plan", lambda job: fan_in())
    wait_for(lambda: node.jobs.count(topic="w.part"))
    assert first.stop()
    assert states(node) == {"STOPPED": 7}


def test_a_copy_whose_own_deadline_has_passed_inherits_the_next_one(node):
    part = WorkflowSpec({"topic": "w.part", "deadline": "1ms"})
    root = node.jobs.add_workflow(WorkflowSpec({"topic": "w.root", "deadline": "1h"}, [part]))
    wait_for(lambda: root.info().state == "ERROR")
    root.retry()
    assert [job.deadline for job in node.jobs.find(state=UNFINISHED)] == [root.info().deadline] * 2


@pytest.mark.parametrize("queue", [{}, {"per_key": 1}], ids=["order", "per_key"])
def test_neither_a_stop_nor_a_retry_lets_the_workflows_of_one_key_overlap(node, queue):
    node.queues["plans"].set(topics="plan", **queue)
    started, may_end = threading.Event(), threading.Event()
    node.consume("w.part", lambda job: started.set() or may_end.wait(DEADLINE))
    node.consume("plan", lambda job: fan_in(1))
    first, second = (node.jobs.add("plan", key="k", key_until="done") for _ in range(2))
    assert started.wait(DEADLINE)
    assert first.stop()
    assert (first.info().stopping, second.info().state) == (True, "QUEUED")
    may_end.set()
    wait_for(lambda: second.info().parts)
    assert first.info().state == "STOPPED"
    with pytest.raises(headrace.Invalid, match="holds its ordering key"):
        first.retry()
    second.stop()
    copy = second.retry()
    node.consume("w.root", lambda job: "done")
    assert copy.result(DEADLINE) == "done"


@pytest.mark.slow
def test_a_retry_asks_the_new_home_and_a_stop_needs_no_reachable_root(site):
    anvil, birch = site.with_home("w.root")
    root = anvil.jobs.add_workflow(fan_in(unique="may"))
    wait_for(lambda: birch.jobs.count() == 1 and anvil.jobs.count() == 4)
    root.stop()
    birch.queues["shared"].move("anvil")
    holder = anvil.jobs.add("w.root", unique="may")
    with pytest.raises(headrace.Invalid, match="holds its unique key"):
        root.retry()
    holder.stop()
    root.retry()
    wait_for(lambda: anvil.jobs.count(state=UNFINISHED) == 5)
    site.daemons["birch"].stop()
    with pytest.raises(headrace.Unreachable, match="stays in force"):
        root.stop()
    wait_for(lambda: anvil.jobs.count(state=UNFINISHED) == 0)


def test_a_failed_part_stays_as_long_as_its_root(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        node.queues["parts"].set(topics="w.part", keep_failed="1ms")
        node.consume("w.part", fail)
        roots = [node.jobs.add_workflow(WorkflowSpec({"topic": "w.top"}, [fan_in()])) for _ in "ab"]
        node.jobs.add("w.part")
        wait_for(lambda: states(node) == {"ERROR": 12})
    with headrace.Node(data=tmp_path) as node:
        assert node.jobs.count(tag=f"workflow:{roots[0].id}") == 6
        node.consume("w.>", lambda job: "done")
        assert node.jobs.retry(roots[0].id).result(DEADLINE) == "done"
        node.jobs.remove(topic="w.root", state="ERROR")
        wait_for(lambda: node.jobs.count(topic="w.part", state="ERROR") == 0)


@pytest.mark.parametrize("name", [{"id": ID}, {"unique": "may"}], ids=["id", "unique"])
def test_parts_wait_for_the_home_of_their_root_and_run_once(site, name):
    anvil, birch = site.with_home("w.root")
    workflow = fan_in(on_error={"topic": "alert"}, **name)
    birch.jobs.add_workflow(workflow)
    site.daemons["birch"].stop()
    anvil.jobs.add_workflow(workflow)
    other = anvil.jobs.add_workflow(fan_in(1, unique="june"))
    ran, worker = [], site.worker()
    for topic in "w.part", "alert":
        worker.consume(topic, lambda job: ran.append(job.params.get("n")))
    anvil.jobs.add("w.part", {"n": 9}).result(DEADLINE)
    assert ran == [9]
    assert "accepted the root" in anvil.jobs.find(topic="w.part")[0].why
    site.start("birch")
    wait_for(lambda: anvil.jobs.count(state=UNFINISHED) == 0)
    worker.consume("w.root", lambda job: None)
    other.result(DEADLINE)
    wait_for(lambda: not states(anvil, state=UNFINISHED))
    assert sorted(ran) == [0, 0, 1, 2, 3, 9]


@pytest.mark.slow
def test_a_root_that_cannot_reach_its_home_is_a_stall(site):
    anvil, _ = site.with_home("w.root")
    site.daemons["birch"].stop()
    anvil.jobs.add_workflow(fan_in(unique="may"))
    wait_for(lambda: stranded_seconds(anvil) >= 10, 10 + DEADLINE)
    site.start("birch")
    wait_for(lambda: stranded_seconds(anvil) == 0)


def test_the_search_by_tag_finds_all_jobs_after_a_restart(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        node.consume("w.>", lambda job: None)
        node.jobs.add_workflow(fan_in(600, id=ID)).result(DEADLINE)
        node.jobs.add_many([{"topic": "other"}] * 1000)
        node.jobs.add("other", tags=[f"workflow:{ID}"])
    with headrace.Node(data=tmp_path) as node:
        for _ in range(2):  # The first search fills the index.
            assert node.jobs.find(tag=f"workflow:{ID}", newest=True, limit=1)[0].topic == "other"
            assert node.jobs.count(tag=f"workflow:{ID}") == 602


@pytest.mark.long
@pytest.mark.timeout(600)
def test_many_stops_leave_neither_facts_nor_settings(site):
    anvil, birch = site.with_home("w.part")
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(anvil.jobs.add_workflow, [fan_in(1)] * 100_000))
    settings = len(anvil.settings.items("$"))
    began = time.monotonic()
    assert anvil.jobs.stop(topic="w.root") == 100_000
    print(f"100,000 stops took {time.monotonic() - began:.1f} s")
    assert anvil.jobs.count(state=UNFINISHED, everywhere=True) == 0
    assert len(anvil.settings.items("$")) <= settings + 2  # The owners report their backlogs.
    wait_for(lambda: facts(anvil) + facts(birch) == 0, 120)
