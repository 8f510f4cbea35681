"""Nodes of each release work in one cluster with today's nodes."""

import contextlib
import sys
import threading
import urllib.error
import urllib.request

import headrace
import numpy
import pytest
from headrace._worker.errors import WorkerError
from headrace._worker.queue_limits import check_owners
from other_build import Elsewhere
from processes import Process, reserved_port
from releases import RELEASES, TODAY, since
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released]

PATIENCE = 60
APP = "import headrace\napp = headrace.App('shop')\n@app.task\ndef mail() -> None: ..."


@pytest.fixture
def elsewhere(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(build=TODAY, **options):
            options = {"data": str(tmp_path / "owner"), **options}
            return stack.enter_context(Elsewhere(build, options))

        yield start


def joined(owner):
    node = headrace.Node(join=owner.endpoint)
    node.wait_ready(30)
    return node


@pytest.mark.released("0.2")
def test_an_owner_of_release_0_2_gives_right_results_for_filters_that_it_ignores(elsewhere):
    old = elsewhere(RELEASES["0.2"])

    def give_up(job):
        raise headrace.GiveUp("broken")

    with joined(old) as guest, joined(old) as other:
        guest.consume("a", give_up)
        other.consume("b", give_up)
        jobs = guest.jobs.add_many([{"topic": "a"}] * 1100 + [{"topic": "b"}] * 3)
        wait_for(lambda: guest.jobs.count(state="GIVEN_UP") == len(jobs), PATIENCE)
        wait_for(lambda: other.id in {member.id for member in guest.members()}, PATIENCE)
        first, second, third = (job.id for job in jobs[-3:])
        again = guest.jobs.retry(first)
        wait_for(lambda: again.info().state == "GIVEN_UP", PATIENCE)
        assert guest.jobs.count(failed=True) == len(jobs)
        assert [job.id for job in guest.jobs.find(retried=True, newest=True)] == [first]
        page = guest.jobs.find(failed=True, worker=other.name, limit=2)
        assert [job.id for job in page] == [second, third]
        rest = guest.jobs.find(failed=True, worker=other.name, after=page.cursor)
        assert [job.id for job in rest] == [again.id]
        assert guest.jobs.remove(worker=other.name) == 4
        assert guest.jobs.count() == 1100


@pytest.mark.parametrize("release", since("0.2"))
def test_a_worker_without_a_store_is_ready_while_its_released_owner_is_there(
    elsewhere, tmp_path, release
):
    old = elsewhere(RELEASES[release])
    (tmp_path / "shop.py").write_text(APP)
    url = f"http://127.0.0.1:{reserved_port()}"
    command = [sys.executable, "-m", "headrace", "worker", "shop:app", "--processes=1"]
    command += ["--http", url.removeprefix("http://")]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def readiness():
        try:
            with opener.open(url + "/readyz", timeout=PATIENCE) as response:
                return response.status
        except urllib.error.URLError as error:
            return getattr(error, "code", None)

    # A worker refuses an owner of release 0.1, and refuses to join release 0.2 directly.
    with joined(old) as guest, Process([*command, "--node", guest.endpoint], cwd=tmp_path):
        wait_for(lambda: readiness() == 200, PATIENCE, interval=0.1)
        old.kill()
        wait_for(lambda: readiness() == 503, PATIENCE, interval=0.1)


@pytest.mark.parametrize("release", RELEASES)
def test_nodes_of_a_release_and_of_today_work_together(elsewhere, tmp_path, release):
    released = RELEASES[release]
    old = elsewhere(released)
    assert old.ask("headrace.__file__").startswith(released.package)
    new = elsewhere(data=str(tmp_path / "new"), join=[old.endpoint])
    guests = [
        elsewhere(released, data=None, join=[new.endpoint]),
        elsewhere(data=None, join=[old.endpoint]),
    ]
    for name, node in {"old": old, "new": new}.items():
        node.do(f"node.consume('{name}', lambda job: len(job.payload))")
        node.do(f"node.register('ask.{name}', lambda event: event.reply(payload=b'{name}'))")
    sizes = [0, 600, 5000, 3_000_000]
    for node in (old, new, *guests):
        for name in ("old", "new"):
            jobs = f"node.jobs.add_many([dict(topic='{name}', payload=b'x' * n) for n in {sizes}])"
            assert node.ask(f"[job.result(30) for job in {jobs}]") == sizes
            assert node.ask(f"bytes(node.request('ask.{name}').payload)") == name.encode()
    with joined(new) as guest:
        wait_for(lambda: old.endpoint in {member.endpoint for member in guest.members()}, PATIENCE)
        if release in since("0.3.0"):
            assert guest.metrics(old.ask("node.id"), timeout=30)
        else:
            with pytest.raises(headrace.Unreachable, match="runs release 0.1 or 0.2"):
                guest.metrics(old.ask("node.id"), timeout=30)
    if release == "0.1":
        with joined(old) as guest, pytest.raises(headrace.Invalid, match="runs release 0.1"):
            guest.jobs.add("old", key="k")

    # The old one runs the jobs of a schedule.
    new.do("node.schedules.set('tick', 'every 200ms', job='old')")
    wait_for(
        lambda: new.ask("len(node.jobs.find(state='SUCCEEDED', tag='schedule:tick'))") >= 3,
        PATIENCE,
    )
    new.do("node.schedules['tick'].remove()")

    # The old owner is replaced while one of its jobs runs elsewhere: that run counts.
    with joined(new) as worker:
        runs, go_on = [], threading.Event()
        worker.consume("long", lambda job: runs.append(job.id) or go_on.wait(60))
        job = old.ask("node.jobs.add('long').id")
        wait_for(lambda: runs, PATIENCE)
        old.kill()
        upgraded = elsewhere(join=[new.endpoint])
        go_on.set()
        wait_for(lambda: upgraded.ask(f"node.jobs.get('{job}').state == 'SUCCEEDED'"), PATIENCE)
        assert runs == [job]
        assert upgraded.ask("len(node.jobs.find(state='SUCCEEDED'))") == 17


@pytest.mark.parametrize("release", RELEASES)
def test_a_burst_on_one_topic_reaches_released_and_current_subscribers(elsewhere, release):
    """Subscribers before release 0.4 cannot read the short form of a repeated topic."""
    old = elsewhere(RELEASES[release], data=None)
    nodes = [old, *(elsewhere(data=None, join=[old.endpoint]) for _ in range(2))]
    for node in nodes:
        node.do("globals().update(got=[])")
        node.do("node.register('burst', lambda event: got.append(event.params['n']))")
        node.do("node.register('ready', lambda event: None)")
    for node in nodes[:2]:
        wait_for(lambda n=node: n.ask("node.publish('ready').destinations") == 3, PATIENCE)
    for bursts, node in enumerate(nodes[:2], 1):
        node.do("[node.publish('burst', {'n': n}) for n in range(3000)]")
        for subscriber in nodes:
            expected = list(range(3000)) * bursts
            wait_for(lambda s=subscriber, e=expected: s.ask("len(got)") >= len(e), PATIENCE)
            assert subscriber.ask("got") == expected


@pytest.mark.parametrize("older", ["a", "b"])
@pytest.mark.parametrize("release", since("0.2"))
def test_queues_events_and_schedules_cross_between_a_release_and_today(
    elsewhere, tmp_path, release, older
):
    builds = {"a": TODAY, "b": TODAY, older: RELEASES[release]}
    a = elsewhere(builds["a"], name="a", data=str(tmp_path / "a"))
    b = elsewhere(builds["b"], name="b", data=str(tmp_path / "b"), join=[a.endpoint])
    for node in (a, b):
        node.do("globals().update(ran=[], got=[])")

    # An ordered queue of the cluster moves there and back, and a consumer at `b` runs it.
    a.do("node.queues['line'].set(topics='line', type='ordered', scope='cluster', suspended=True)")
    wait_for(lambda: b.ask("'line' in list(node.queues)"), PATIENCE)
    b.do("[node.jobs.add('line', {'n': n}, id=f'{n + 1:032x}', unique=str(n)) for n in range(50)]")
    for home in ("b", "a"):
        a.do(f"node.queues['line'].move('{home}', timeout=30)")
    b.do("node.consume('line', lambda job: ran.append(job.params['n']))")
    a.do("node.queues['line'].resume()")
    wait_for(lambda: len(b.ask("ran")) >= 50, PATIENCE)
    assert b.ask("ran") == list(range(50))

    # Durable events, those of a schedule among them.
    b.do("node.register('order', lambda event: got.append(event.params.get('n')), durable='bill')")
    wait_for(lambda: a.ask("len(node.outbox.info().destinations)"), PATIENCE)
    a.do("[node.publish('order', {'n': n}, durable=True) for n in range(50)]")
    a.do("node.schedules.set('tick', 'every 200ms', event='order')")
    wait_for(lambda: len(b.ask("got")) >= 53, PATIENCE)
    assert b.ask("got[:50]") == list(range(50))
    wait_for(lambda: b.ask("node.schedules['tick'].info().counts.fired") >= 3, PATIENCE)

    # The other node inherits the jobs, the queue and the schedule.
    job = a.ask("node.jobs.add('left').id")
    a.do("node.close(retire=True)")
    assert b.ask(f"node.jobs.get('{job}').owner == node.id")
    assert b.ask("node.queues['line'].info().home") == "b"
    fired = len(b.ask("got"))
    wait_for(lambda: len(b.ask("got")) >= fired + 3, PATIENCE)


@pytest.mark.parametrize("older", ["owner", "forwarder"])
@pytest.mark.parametrize("release", ["0.2", "0.3.0"])
def test_an_older_node_never_drops_the_filter_by_credential(elsewhere, release, older):
    owner = elsewhere(RELEASES[release] if older == "owner" else TODAY)
    front = elsewhere(RELEASES[release], data=None, join=owner.endpoint)
    with headrace.connect((owner if older == "owner" else front).endpoint) as client:
        job = client.jobs.add("parked")
        for change in client.jobs.find, client.jobs.count, client.jobs.stop, client.jobs.remove:
            for name in "credential", "tenant":
                with pytest.raises(headrace.Unreachable, match="by credential or tenant"):
                    change(**{name: "thief"})
        assert job.info().state == "QUEUED"


@pytest.mark.parametrize("release", RELEASES)
def test_payloads_of_a_release_are_aligned_and_a_release_skips_padding(elsewhere, release):
    old = elsewhere(RELEASES[release])
    old.do("node.register('t', lambda e: node.publish('back.' + e.topic, {}, e.payload))")
    with headrace.Node(join=old.endpoint, shared_memory=False) as node:
        echoes = node.subscribe("back")
        node.wait_listener("t", PATIENCE)
        wait_for(lambda: old.ask("node.match_count('back')"))
        for length in range(1, 9):
            node.publish("t." + "x" * length, payload=bytes([length]) * 40_000)
        for length, view in enumerate([echoes.next(PATIENCE).view for _ in range(8)], 1):
            assert view == bytes([length]) * 40_000
            assert numpy.frombuffer(view, numpy.uint8).ctypes.data % 8 == 0


@pytest.mark.released("0.4.0")
def test_a_client_names_no_evaluator_at_a_node_of_release_0_4(elsewhere):
    refusal = pytest.raises(headrace.Unreachable, match="named evaluator")
    with headrace.connect(elsewhere(RELEASES["0.4.0"]).endpoint) as client, refusal:
        client.subscribe("t", evaluate="above")


@pytest.mark.released("0.4.0")
def test_a_process_without_a_share_takes_no_jobs_from_an_owner_of_release_0_4(elsewhere):
    old = elsewhere(RELEASES["0.4.0"])
    with headrace.Node(join=old.endpoint, tags={"headrace.limits": "big=0"}) as node:
        node.wait_ready(PATIENCE)
        node.queues["big"].set(topics="work.big")
        node.consume("work.*", lambda job: "without")
        jobs = node.jobs.add_many([{"topic": "work.big"}] * 20)
        assert node.jobs.add("work.small").result(20) == "without"
        with headrace.Node(join=old.endpoint, tags={"headrace.limits": "big=1"}) as other:
            other.consume("work.*", lambda job: "with")
            assert {job.result(20) for job in jobs} == {"with"}
        with pytest.raises(WorkerError, match=r"runs 0\.4"):
            check_owners(node)
