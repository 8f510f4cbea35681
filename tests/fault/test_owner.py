"""An owner of jobs in a process of its own: with a slow disk, a clock that jumps, large loads."""

import contextlib
import os
import pathlib
import sys
import threading
import time

import headrace
import pytest
from harness import Programs, Scripted
from processes import run_command
from waiting import wait_for

# Says where it is, then does what it is told, line by line.
NODE = """
import sys, time, uuid, headrace
node = headrace.Node(**eval(sys.argv[2]))
node.wait_ready(30)
print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    print(repr(eval(line)), flush=True)
"""


class Elsewhere(Scripted):
    def megabytes(self, which="VmRSS"):
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(status.split(f"{which}:")[1].split()[0]) / 1000

    @contextlib.contextmanager
    def grows_by_less_than(self, megabytes):
        pathlib.Path(f"/proc/{self.pid}/clear_refs").write_text("5")  # forgets the peak
        before = self.megabytes()
        yield
        assert self.megabytes("VmHWM") - before < megabytes


@pytest.fixture
def elsewhere(tmp_path):
    with Programs(tmp_path) as programs:

        def start(prefix=(), **options):
            options = {"data": str(tmp_path / "owner"), **options}
            return programs.keep(Elsewhere(NODE, tmp_path, "node", options, prefix))

        yield start


def shim(**settings):
    return [
        "env",
        f"LD_PRELOAD={os.environ['HEADRACE_SHIM']}",
        *(f"{name}={value}" for name, value in settings.items()),
    ]


def joined(owner):
    node = headrace.Node(join=owner.endpoint)
    node.wait_ready(30)
    return node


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
        wait_for(lambda: ran.count("work.slow") == 20, 60)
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
        wait_for(lambda: job.info().errors, 60)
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
        wait_for(lambda: len(ran) == count, 60)
        assert all(ran[job.id] == payload for job, payload in zip(added, payloads, strict=True))


def test_an_add_beyond_the_free_space_is_refused_before_it_fills_the_disk(elsewhere, tmp_path):
    (tmp_path / "owner").mkdir()
    mount = f'mount -t tmpfs -osize=64m,mode=700 headrace-test {tmp_path}/owner && exec "$@"'
    on_small_disk = ["unshare", "--mount", "sh", "-c", mount, "sh"]
    if run_command([*on_small_disk, "true"], code=None).returncode != 0:
        pytest.skip("a small disk of its own needs root")
    with joined(elsewhere(on_small_disk)) as node:

        def written():
            metrics = node.metrics(node.jobs.add("small").info().owner)
            return metrics["headrace_store_written_bytes_total"].value

        before = written()
        for count, size in (4, 12_000_000), (5_000, 10_000), (2, 12_000_000):
            with pytest.raises(headrace.Full, match="left for jobs"):
                node.jobs.add_many([{"topic": "large", "payload": bytes(size)}] * count)
        assert written() - before < 100_000
        assert node.jobs.add("large", payload=bytes(10_000_000)).info().state == "QUEUED"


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


@pytest.mark.regular
def test_the_ids_of_waiting_jobs_take_no_memory(elsewhere):
    owner = elsewhere()
    add = "len(node.jobs.add_many([dict(topic='work', id=uuid.uuid4().hex) for _ in range(5000)]))"
    owner.do(f"[{add} for _ in range(40)]")
    with owner.grows_by_less_than(20):
        owner.do(f"[{add} for _ in range(60)]")
