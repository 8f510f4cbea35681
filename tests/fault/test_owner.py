"""An owner of jobs in a process of its own: with a slow disk, a clock that jumps, large loads."""

import contextlib
import os
import pathlib
import subprocess
import sys
import threading
import time

import headrace
import pytest

os.environ["HEADRACE_BEACON"] = "off"
# A developer's own credential must not change a test.
os.environ["XDG_CONFIG_HOME"] = os.devnull
os.environ.pop("HEADRACE_CREDENTIAL", None)
os.environ.pop("HEADRACE_MIGRATE", None)

# Says where it is, then does what it is told, line by line.
NODE = """
import sys, time, uuid, headrace
node = headrace.Node(**eval(sys.argv[1]))
node.wait_ready(30)
print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    print(repr(eval(line)), flush=True)
"""


class Elsewhere:
    def __init__(self, process):
        self.process = process
        self.endpoint = self.answer()

    def answer(self):
        return eval(self.process.stdout.readline())

    def ask(self, expression):
        print(expression, file=self.process.stdin, flush=True)
        return self.answer()

    def do(self, expression):
        self.ask(f"({expression}) is None")

    def megabytes(self, which="VmRSS"):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split(f"{which}:")[1].split()[0]) / 1000

    @contextlib.contextmanager
    def grows_by_less_than(self, megabytes):
        pathlib.Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")  # forgets the peak
        before = self.megabytes()
        yield
        assert self.megabytes("VmHWM") - before < megabytes


@pytest.fixture
def elsewhere(tmp_path):
    with contextlib.ExitStack() as stack:

        def start(env=None, **options):
            options = {"data": str(tmp_path / "owner"), **options}
            process = subprocess.Popen(
                [sys.executable, "-c", NODE, repr(options)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
                env={**os.environ, **(env or {})},
            )
            stack.enter_context(process)
            stack.callback(process.kill)
            return Elsewhere(process)

        yield start


def shim(**settings):
    return {"LD_PRELOAD": os.environ["HEADRACE_SHIM"], **settings}


def joined(owner):
    node = headrace.Node(join=owner.endpoint)
    node.wait_ready(30)
    return node


def wait_for(holds):
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_a_disk_of_two_seconds_a_sync_starves_nothing_and_leaves_nothing_unknown(
    elsewhere, tmp_path
):
    slow = elsewhere(shim(SYNC_MS="2000", SYNC_OF=".log"))
    with joined(slow) as adder, headrace.Node(data=tmp_path / "busy", join=slow.endpoint) as busy:
        busy.jobs.add_many([{"topic": "work.busy"}] * 50_000)
        ran = []
        adder.consume("work.*", lambda job: (time.sleep(0.005), ran.append(job.topic)), parallel=2)
        adder.jobs.add_many([{"topic": "work.slow"}] * 20)
        for add in [adder.jobs.submit("large", payload=b"x" * 1_000_000) for _ in range(40)]:
            add.result(30)
        wait_for(lambda: ran.count("work.slow") == 20)
        assert 0 < ran.count("work.busy") < 50_000


def test_a_retry_and_the_history_keep_their_time_when_the_clock_jumps(elsewhere, tmp_path):
    path = tmp_path / "clock"
    path.write_bytes(bytes(8))
    owner = elsewhere(shim(CLOCK_OFF_BY=str(path)), keep_results=1800)
    with joined(owner) as node, path.open("r+b") as clock:

        def jump(seconds):
            os.pwrite(clock.fileno(), seconds.to_bytes(8, sys.byteorder, signed=True), 0)

        node.consume("work", lambda job: 1 / (job.attempt - 1))
        job = node.jobs.add("work")
        wait_for(lambda: job.info().errors)
        jump(-3600)
        assert job.result(30) == 1
        jump(3600)
        assert node.jobs.add("work").result(30) == 1
        assert job.info().state == "SUCCEEDED"


@pytest.mark.parametrize(("count", "size"), [(100, 1_000_000), (12, 200_000), (80_000, 30)])
def test_a_node_without_a_store_adds_much_in_one_call(elsewhere, count, size):
    with joined(elsewhere()) as node:
        payloads = [n.to_bytes(size, "little") for n in range(count)]
        added = node.jobs.add_many([{"topic": "work", "payload": p} for p in payloads], timeout=60)
        ran = {}
        node.consume("work", lambda job: ran.update({job.id: bytes(job.payload)}))
        wait_for(lambda: len(ran) == count)
        assert all(ran[job.id] == payload for job, payload in zip(added, payloads, strict=True))


def test_a_find_of_large_results_is_refused_before_they_are_all_read(elsewhere):
    owner = elsewhere()
    owner.do("node.consume('work', lambda job: b'x' * 1_000_000)")
    owner.do("[len(node.jobs.add('work', level='os').result(30)) for _ in range(150)]")
    with joined(owner) as node:
        with owner.grows_by_less_than(64), pytest.raises(headrace.Full, match="ask for fewer"):
            node.jobs.find(limit=150, timeout=30)
        assert [len(job.result) for job in node.jobs.find(limit=10)] == [1_000_000] * 10


def test_large_jobs_are_read_as_they_can_be_sent(elsewhere):
    owner = elsewhere()
    owner.do("[node.jobs.add('work', payload=b'x' * (12 << 20)) for _ in range(20)]")
    all_run = threading.Barrier(21)
    with joined(owner) as node, owner.grows_by_less_than(200):
        node.consume("work", lambda job: all_run.wait(60), parallel=20)
        all_run.wait(60)


def test_the_ids_of_waiting_jobs_take_no_memory(elsewhere):
    owner = elsewhere()
    add = "len(node.jobs.add_many([dict(topic='work', id=uuid.uuid4().hex) for _ in range(5000)]))"
    owner.do(f"[{add} for _ in range(40)]")
    with owner.grows_by_less_than(20):
        owner.do(f"[{add} for _ in range(60)]")


# tools/test-released sets HEADRACE_RELEASED_0_1 and _0_2 to the folders of those Python packages.
def environment_of(release):
    package = os.environ.get(f"HEADRACE_RELEASED_{release.replace('.', '_')}")
    return {"PYTHONPATH": package} if package else pytest.skip("tools/test-released runs it")


def test_an_owner_of_release_0_2_gives_right_results_for_filters_that_it_ignores(elsewhere):
    old = elsewhere(environment_of("0.2"))

    def give_up(job):
        raise headrace.GiveUp("broken")

    with joined(old) as guest, joined(old) as other:
        guest.consume("a", give_up)
        other.consume("b", give_up)
        jobs = guest.jobs.add_many([{"topic": "a"}] * 1100 + [{"topic": "b"}] * 3)
        wait_for(lambda: guest.jobs.count(state="GIVEN_UP") == len(jobs))
        wait_for(lambda: other.id in {member.id for member in guest.members()})
        first, second, third = (job.id for job in jobs[-3:])
        again = guest.jobs.retry(first)
        wait_for(lambda: again.info().state == "GIVEN_UP")
        assert guest.jobs.count(failed=True) == len(jobs)
        assert [job.id for job in guest.jobs.find(retried=True, newest=True)] == [first]
        page = guest.jobs.find(failed=True, worker=other.name, limit=2)
        assert [job.id for job in page] == [second, third]
        rest = guest.jobs.find(failed=True, worker=other.name, after=page.cursor)
        assert [job.id for job in rest] == [again.id]
        assert guest.jobs.remove(worker=other.name) == 4
        assert guest.jobs.count() == 1100


@pytest.mark.parametrize("release", ["0.1", "0.2"])
def test_nodes_of_a_release_and_of_today_work_together(elsewhere, tmp_path, release):
    released = environment_of(release)
    old = elsewhere(released)
    assert old.ask("headrace.__file__").startswith(released["PYTHONPATH"])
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
        wait_for(lambda: old.endpoint in {member.endpoint for member in guest.members()})
        with pytest.raises(headrace.Unreachable, match="runs release 0.1 or 0.2"):
            guest.metrics(old.ask("node.id"), timeout=30)
    if release == "0.1":
        with joined(old) as guest, pytest.raises(headrace.Invalid, match="runs release 0.1"):
            guest.jobs.add("old", key="k")

    # The old one runs the jobs of a schedule.
    new.do("node.schedules.set('tick', 'every 200ms', job='old')")
    wait_for(lambda: new.ask("len(node.jobs.find(state='SUCCEEDED', tag='schedule:tick'))") >= 3)
    new.do("node.schedules['tick'].remove()")

    # The old owner is replaced while one of its jobs runs elsewhere: that run counts.
    with joined(new) as worker:
        runs, go_on = [], threading.Event()
        worker.consume("long", lambda job: runs.append(job.id) or go_on.wait(60))
        job = old.ask("node.jobs.add('long').id")
        wait_for(lambda: runs)
        old.process.kill()
        old.process.wait()
        upgraded = elsewhere(join=[new.endpoint])
        go_on.set()
        wait_for(lambda: upgraded.ask(f"node.jobs.get('{job}').state == 'SUCCEEDED'"))
        assert runs == [job]
        assert upgraded.ask("len(node.jobs.find(state='SUCCEEDED'))") == 17


@pytest.mark.parametrize("older", ["a", "b"])
def test_queues_events_and_schedules_cross_between_release_0_2_and_today(
    elsewhere, tmp_path, older
):
    env = {older: environment_of("0.2")}
    a = elsewhere(env.get("a"), name="a", data=str(tmp_path / "a"))
    b = elsewhere(env.get("b"), name="b", data=str(tmp_path / "b"), join=[a.endpoint])
    for node in (a, b):
        node.do("globals().update(ran=[], got=[])")

    # An ordered queue of the cluster moves there and back, and a consumer at `b` runs it.
    a.do("node.queues['line'].set(topics='line', type='ordered', scope='cluster', suspended=True)")
    wait_for(lambda: b.ask("'line' in list(node.queues)"))
    b.do("[node.jobs.add('line', {'n': n}, id=f'{n + 1:032x}', unique=str(n)) for n in range(50)]")
    for home in ("b", "a"):
        a.do(f"node.queues['line'].move('{home}', timeout=30)")
    b.do("node.consume('line', lambda job: ran.append(job.params['n']))")
    a.do("node.queues['line'].resume()")
    wait_for(lambda: len(b.ask("ran")) >= 50)
    assert b.ask("ran") == list(range(50))

    # Durable events, those of a schedule among them.
    b.do("node.register('order', lambda event: got.append(event.params.get('n')), durable='bill')")
    wait_for(lambda: a.ask("len(node.outbox.info().destinations)"))
    a.do("[node.publish('order', {'n': n}, durable=True) for n in range(50)]")
    a.do("node.schedules.set('tick', 'every 200ms', event='order')")
    wait_for(lambda: len(b.ask("got")) >= 53)
    assert b.ask("got[:50]") == list(range(50))
    wait_for(lambda: b.ask("node.schedules['tick'].info().counts.fired") >= 3)

    # The other node inherits the jobs, the queue and the schedule.
    job = a.ask("node.jobs.add('left').id")
    a.do("node.close(retire=True)")
    assert b.ask(f"node.jobs.get('{job}').owner == node.id")
    assert b.ask("node.queues['line'].info().home") == "b"
    fired = len(b.ask("got"))
    wait_for(lambda: len(b.ask("got")) >= fired + 3)
