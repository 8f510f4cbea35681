"""Opens the frozen stores of tests/golden, and checks the work that several of them hold."""

import contextlib
import datetime

import headrace
from headrace import JobParts
from processes import DEADLINE, run
from waiting import wait_for

CENTURY = 100 * 365 * 86400
MOMENT = datetime.datetime(2024, 2, 29, 12, 0, 0, 5, tzinfo=datetime.timezone.utc)
ALWAYS = datetime.datetime(2000, 1, 1, tzinfo=datetime.timezone.utc)
HOSTS = ("anvil", "birch", "cedar")


def open_node(data, name, **options):
    return headrace.Node(name=name, data=data / name, keep_results=CENTURY, **options)


@contextlib.contextmanager
def open_replica_set(data, hosts, caplog):
    """Yields the host `anvil` and the set, once the set has a primary."""
    with contextlib.ExitStack() as stack:
        anvil = stack.enter_context(open_node(data, "anvil"))
        for name in hosts[1:]:
            stack.enter_context(open_node(data, name, join=anvil.endpoint))

        def working():
            (found,) = anvil.replicas.list(timeout=DEADLINE)
            voters = [h.name for h in found.hosts if h.voter and h.state in ("primary", "backup")]
            return found if found.primary and voters == list(hosts) else None

        main = wait_for(working, DEADLINE, anvil.replicas.list, interval=0.1)
        assert (main.name, [host.name for host in main.hosts]) == ("main", list(HOSTS))
        assert anvil.jobs.get("ab" * 16, timeout=DEADLINE).owner == main.id
        yield anvil, main
    # A host that cannot read its replica would get a new copy, and would then look healthy too.
    assert not {getattr(record, "headrace_code", "") for record in caplog.records} & {
        "replica.damaged"
    }


def credential(data, name):
    return data / "keys" / f"{name}.cred"


def connect(daemon, data, name):
    return headrace.connect(daemon.endpoint, credential=credential(data, name), timeout=DEADLINE)


def check_jobs(node, **other_counts):
    """Checks the jobs of fill() in 0.3.0/make_data.py, and how many jobs each other topic has."""
    counts = {"ledger.book": 100, "image.resize": 30, "render.frame": 1, "far.ahead": 1}
    counts |= {"ended.well": 1, "ended.badly": 2, "ended.later": 1, "part.polish": 1}
    topics = [job.topic for job in node.jobs.find(limit=1000, timeout=DEADLINE)]
    assert {topic: topics.count(topic) for topic in topics} == counts | other_counts

    ahead = node.jobs.get("ac" * 16)
    assert (ahead.state, ahead.not_before.year, ahead.params) == ("DELAYED", 2999, {"at": MOMENT})
    assert (ahead.title, ahead.tags, ahead.priority) == ("Grün", ["old"], 9)
    assert (ahead.correlation_id, ahead.max_attempts) == ("request-7", 2**32 - 1)
    well = node.jobs.get("cd" * 16)
    assert (well.state, well.result, well.log) == ("SUCCEEDED", {"holes": 4}, ["drilling"])
    badly = node.jobs.get("ce" * 16)
    assert (badly.state, badly.error, badly.worker) == ("GIVEN_UP", "the drill is blunt", node.name)
    assert node.jobs.get(badly.retried_as).retry_of == badly.id
    later = node.jobs.get("cf" * 16)
    assert (later.state, later.kept, later.attempt) == ("QUEUED", {"page": 7}, 1)
    (delivery,) = later.delivery_log
    assert (delivery.node, delivery.outcome, delivery.error) == (node.id, "failed", "not yet")
    assert node.jobs.add("render.frame", unique="frame-1").id == "ab" * 16

    booked, resized = [], {f"camera-{n}": [] for n in range(3)}
    node.consume("ledger.book", lambda job: booked.append(job.params["n"]), parallel=4)
    node.consume("image.resize", lambda job: resized[job.key].append(job.params["n"]), parallel=4)
    node.consume("render.frame", lambda job: bytes(job.payload) == b"p" * 400_000)
    node.consume("part.polish", lambda job: job.params["grit"])  # This job ran at the kill.
    assert node.jobs.handle("ab" * 16).result(DEADLINE) is True
    assert node.jobs.handle("ef" * 16).result(DEADLINE) == 400
    wait_for(lambda: len(booked) + sum(map(len, resized.values())) == 130, DEADLINE)
    assert booked == list(range(100))
    assert resized == {f"camera-{n}": list(range(n, 30, 3)) for n in range(3)}


def check_definitions(node, owner):
    """Checks the settings, queues and schedules of fill() in 0.3.0/make_data.py."""
    assert node.settings["colours"] == {"names": ["red", "grün"], "raw": b"\x00\xff"}
    queues = node.queues.info(timeout=DEADLINE).queues
    assert (queues["ledger"].type, queues["ledger"].options["max_attempts"]) == ("ordered", 3)
    assert (queues["images"].type, queues["images"].options["concurrency"]) == ("keyed", 2)
    once, yearly = node.schedules.list(timeout=DEADLINE)
    assert (once.event["topic"], once.next[0].year, once.home) == ("year.begun", 2999, owner)
    assert (yearly.when, yearly.tz, yearly.state) == (["0 3 1 1 *"], "Europe/Berlin", "suspended")
    assert (yearly.job["params"], yearly.home) == ({"kind": "full"}, owner)


def check_durable_events(node):
    """Checks the durable events of fill() in 0.3.0/make_data.py."""
    (dead,) = node.outbox.rows("billing")
    assert (dead.id, dead.params) == ("da" * 16, {"order": -1})
    billed = []
    node.register("order.>", lambda event: billed.append(event.params["order"]), durable="billing")
    wait_for(lambda: len(billed) >= 20, DEADLINE)
    assert billed == list(range(20))


WAITING, FAILED, RETRIED, RETURNED, READY, DONE = (f"a{number}" * 16 for number in range(1, 7))


def start_workers(node):
    for topic in ("later", "drill"):
        node.consume(topic, lambda job: job.params["value"])
    node.consume("collect", lambda job: [part.error or part.result for part in job.parts()])


def check_parents_and_outcomes(kept):
    infos = {id: kept.jobs.get(id) for id in (WAITING, FAILED, RETRIED, RETURNED, READY, DONE)}
    assert {id: (info.state, info.parts) for id, info in infos.items()} == {
        WAITING: ("DELAYED", JobParts(total=4, succeeded=2, unsuccessful=1)),
        FAILED: ("ERROR", JobParts(total=2, succeeded=1, unsuccessful=1)),
        RETRIED: ("DELAYED", JobParts(total=2, succeeded=0, unsuccessful=0)),
        RETURNED: ("DELAYED", JobParts(total=1, succeeded=0, unsuccessful=0)),
        READY: ("QUEUED", JobParts(total=1, succeeded=1, unsuccessful=0)),
        DONE: ("SUCCEEDED", JobParts(total=2, succeeded=2, unsuccessful=0)),
    }
    assert infos[DONE].result == 7
    assert [(part.index, part.result, part.error) for part in kept.jobs.parts(WAITING)] == [
        (0, 1, ""),
        (1, "x" * 1000, ""),
        (3, None, "the drill is blunt"),
    ]
    (retried,) = kept.jobs.parts(RETRIED)
    copy = kept.jobs.get(retried.retried_as)
    assert (copy.state, copy.retry_of, copy.parent) == ("QUEUED", retried.id, RETRIED)
    assert kept.jobs.count(tag=f"workflow:{WAITING}") == 6


def check_waiting_workflows_finish(kept):
    start_workers(kept)
    results = [kept.jobs.handle(id).result(DEADLINE) for id in (WAITING, RETRIED, RETURNED, READY)]
    assert results == [[1, "x" * 1000, [2], "the drill is blunt"], [None, 5], [4], [6]]
    # The error handler of the returned workflow is discarded, and that of the failed one is left.
    wait_for(lambda: [job.state for job in kept.jobs.find(topic="alarm")] == ["QUEUED"], DEADLINE)


def check_error_handler_and_retry(kept):
    alarms = []
    kept.consume("alarm", lambda job: alarms.extend(part.id for part in job.parts()))
    assert wait_for(lambda: alarms, DEADLINE) == [FAILED]
    start_workers(kept)  # Nobody consumes `echo`, so that part cannot run again.
    assert kept.jobs.retry(FAILED).result(DEADLINE) == [3, None]


# For the workflows of format3 and of release 0.4.0. One node can pass the checks in this order.
WORKFLOW_CHECKS = (
    check_parents_and_outcomes,
    check_waiting_workflows_finish,
    check_error_handler_and_retry,
)


def check_work_of_0_4(node, owner, **other_counts):
    """Checks the work of fill_and_die() in 0.4.0/make_data.py."""
    counts = dict(mail=3, collect=7, echo=7, later=3, drill=4, alarm=2, split=1, sum=1, grind=1)
    check_jobs(node, **counts, **other_counts)
    check_definitions(node, owner)
    check_durable_events(node)
    for check in WORKFLOW_CHECKS:
        check(node)
    node.consume("grind", lambda job: job.params["value"])  # This part ran at the kill.
    assert node.jobs.handle("a7" * 16).result(DEADLINE) == [7, 8]

    mails, logins = [], []
    assert [node.jobs.get(two * 16).priority for two in ("b1", "b2", "b3")] == [4, 7, 9]
    node.consume("mail", lambda job: mails.append((job.id[:2], job.headers)))
    audit = headrace.Durable("audit", keep_sent=100 * 365 * 86400)
    node.subscribe("login", lambda event: logins.append(event.params["user"]), durable=audit)
    assert node.outbox.replay("audit", ALWAYS).events == 3
    wait_for(lambda: len(mails) >= 3 and len(logins) >= 3, DEADLINE)
    assert mails == [("b3", {}), ("b2", {}), ("b1", {"locale": "grün"})]
    assert logins == [0, 1, 2]


LATER = datetime.datetime(2999, 1, 1, tzinfo=datetime.timezone.utc)
COUNTS = dict(tagged=300, bundle=8, plank=6, account=2, saw=2, unserved=2, sand=1)


def states(node, root):
    """The number of jobs in each state, for the workflow whose root's ID repeats two digits."""
    counts = node.jobs.handle(root * 16, timeout=DEADLINE).workflow_counts()
    return {state: count for state, count in counts.items() if count}


def wait_for_states(node, root, **wanted):
    wait_for(lambda: states(node, root) == wanted, DEADLINE, lambda: states(node, root))


def rows(folder, space):
    return sum(line[0] == space for line in run("store", "dump", folder).stdout.splitlines())


def check_tags(node):
    assert [node.jobs.count(tag=tag) for tag in ("t0", "t2", "own299", "t3")] == [100, 100, 1, 0]
    found = node.jobs.find(tag="workflow:" + "c1" * 16)
    assert sorted(job.topic for job in found) == ["bundle", "plank", "plank"]


def check_times(node):
    assert {job.deadline for job in node.jobs.find(tag="workflow:" + "c1" * 16)} == {LATER}
    for root in ("c2", "c3"):
        wait_for_states(node, root, STOPPED=2)
        (part,) = node.jobs.find(tag=f"workflow:{root * 16}", topic="plank")
        assert "deadline" in part.error
    (held,) = node.jobs.find(tag="workflow:" + "c8" * 16, topic="plank")
    assert (held.state, held.not_before) == ("DELAYED", LATER)
    assert node.queues["urgent"].info().options["target_wait"] == "90s"
    job = node.schedules["zulu"].info().job
    assert (job["deadline"], job["key_until"]) == (3600, "done")
    node.schedules["zulu"].remove()


def check_stops(node):
    assert states(node, "c7") == {"ERROR": 2, "STOPPED": 1}
    assert states(node, "c6") == {"DELAYED": 1, "QUEUED": 2}

    def fail(job):
        raise headrace.Cancel("the saw is still blunt")

    node.consume("saw", fail)
    wait_for_states(node, "c6", ERROR=2, STOPPED=1)
    wait_for_states(node, "c9", STOPPED=2)


def check_held_key(node):
    node.consume("account", lambda job: job.id)
    other = node.jobs.add("account", key="alan")
    assert other.result(DEADLINE) == other.id
    assert node.jobs.get("c5" * 16).state == "QUEUED"
    node.consume("plank", lambda job: 1)
    node.consume("bundle", lambda job: sum(part.result for part in job.parts()))
    results = [node.jobs.handle(two * 16).result(DEADLINE) for two in ("c5", "c4", "c1")]
    assert results == ["c5" * 16, 1, 2]


def check_work_of_0_5(node, owner, **other_counts):
    """Checks the work of fill_and_die() in 0.5.0/make_data.py."""
    check_tags(node)
    check_times(node)
    check_work_of_0_4(node, owner, **COUNTS, **other_counts)
    check_stops(node)
    check_held_key(node)

    assert list(node.jobs.handle("c0" * 16).result(DEADLINE).items()) == [("z", 1), ("a", 2)]
