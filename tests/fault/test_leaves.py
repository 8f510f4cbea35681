"""Leaves and their stores in processes of their own, which are paused, killed and restarted."""

import os
import signal
import time
from pathlib import Path

import headrace
import pytest
from actor import TOPIC
from harness import Actor, Programs, check_outcomes, jobs_at
from processes import Daemon, reserved_port
from replica_sets import DEADLINE, Cluster
from waiting import wait_for

LARGEST_PAYLOAD = 16 << 20
# The mechanisms under test take 2 to 6 s. Without them, a lease takes 30 s and probation 60 s.
SOON = 20
MODES = pytest.mark.parametrize("secure", [False, True], ids=["plain", "secure"])
SIZES = pytest.mark.parametrize(
    ("count", "rounds"),
    [(2, 1), pytest.param(12, 5, marks=[pytest.mark.long, pytest.mark.timeout(600)])],
)


class Farm(Programs):
    """The daemons of `cluster`, and the leaves that dial them."""

    def __init__(self, folder, *stores, secure=False):
        super().__init__(folder)
        self.cluster = self.enter_context(Cluster(folder, secure))
        self.cluster.start(*stores)
        self.store = self.cluster.hosts[0]
        self.prefix = ("env", f"HEADRACE_CREDENTIAL={self.cluster.credential}") if secure else ()

    def leaf(self, name, role, *options):
        joins = [f"--join={host.endpoint}" for host in self.cluster.hosts]
        options = ("--leaf", "--cluster", self.cluster.name, *joins, *options)
        return self.keep(Actor(name, role, *options, prefix=self.prefix))

    def leaf_here(self):
        options = {"credential": self.cluster.credential, "cluster": self.cluster.name}
        node = self.enter_context(headrace.Node(join=self.store.endpoint, leaf=True, **options))
        node.wait_ready(DEADLINE)
        return node

    def client(self):
        return self.enter_context(headrace.connect(self.store.endpoint))


class Load:
    """A leaf that adds jobs without a pause, and `count` leaves that run them."""

    def __init__(self, farm, count, *producer_options):
        self.farm = farm
        self.workers = [farm.leaf(f"w{n}", "work", "--seconds=0.05") for n in range(count)]
        self.producer = farm.leaf("producer", "add", "--period=0.03", *producer_options)
        self.wait_for_every_leaf()

    def wait_for_every_leaf(self):
        """Waits until each worker has begun a job that is acknowledged from now on."""
        acknowledged = self.producer.events["acked"]
        earlier = len(acknowledged)

        def idle():
            new = {event["job"] for event in acknowledged[earlier:]}
            return [
                worker.name
                for worker in self.workers
                if not any(event["job"] in new for event in worker.events["begin"])
            ]

        wait_for(lambda: not idle(), SOON, lambda: f"new jobs at {idle()}", interval=0.05)

    def check_outcomes(self):
        self.producer.tell("stop")
        self.producer.wait_event("done", DEADLINE)
        acknowledged = [event["job"] for event in self.producer.events["acked"]]
        told = {event["job"]: event["run"] for event in self.producer.events["outcome"]}
        jobs = jobs_at(self.farm.store.endpoint, TOPIC, self.farm.prefix)
        assert jobs.keys() == told.keys() == set(acknowledged)
        for worker in self.workers:
            assert worker.stop() == 0, worker.report()
            worker.close()
        print(check_outcomes(acknowledged, told, jobs, self.workers))


def state_of(name, observer):
    return next(member.state for member in observer.members() if member.name == name)


def cpu_seconds(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def unsent_bytes(endpoint):
    """The longest queue in the kernel among the connections that this endpoint has accepted."""
    port = int(endpoint.rpartition(":")[2])
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return max(int(row[4].split(":")[0], 16) for row in rows if row[1].endswith(f":{port:04X}"))


def test_a_paused_leaf_with_large_payloads_stalls_no_other_and_leaves_the_store_idle(tmp_path):
    with Farm(tmp_path, "a") as farm:
        client, pid = farm.client(), farm.store.process.pid
        [store] = client.members()
        paused = farm.leaf("paused", "work", "--topic=large", "--parallel=4", "--seconds=0.05")
        farm.leaf("other", "work", "--seconds=0")
        for job in client.jobs.add_many([{"topic": "large"}] * 8):  # The store now has credit.
            job.result(DEADLINE)
        payload = bytes(LARGEST_PAYLOAD)
        client.queues["default"].suspend()
        large = [client.jobs.add("large", payload=payload) for _ in range(3)]
        client.queues["default"].resume()
        paused.pause()
        wait_for(lambda: unsent_bytes(store.data_endpoint) > 100_000, SOON, "a full connection")

        assert client.jobs.add(TOPIC, payload=payload).result(DEADLINE)["worker"] == "other"
        assert state_of("paused", client) != "dead", "the other leaf had to wait for this death"

        began, spent = time.monotonic(), cpu_seconds(pid)
        wait_for(lambda: state_of("paused", client) == "dead", SOON, "the death", interval=0.2)
        assert cpu_seconds(pid) - spent < 0.1 + 0.2 * (time.monotonic() - began)

        paused.resume()
        assert [job.result(DEADLINE)["worker"] for job in large] == ["paused"] * 3


def test_the_job_of_a_killed_leaf_runs_elsewhere_within_seconds(tmp_path):
    with Farm(tmp_path, "a") as farm:
        victim = farm.leaf("victim", "work", "--seconds=600")
        job = farm.client().jobs.add(TOPIC, max_attempts=1)
        victim.wait_event("begin", DEADLINE)
        farm.leaf("other", "work")
        victim.kill()
        assert job.result(SOON)["worker"] == "other"


def test_a_job_that_crashes_its_leaves_is_given_up_without_long_waits(tmp_path):
    with Farm(tmp_path, "a") as farm:
        job = farm.client().jobs.add(TOPIC)
        for number in range(2 + 3):  # Until its probation, and then `max_crashes`.
            leaf = farm.leaf(f"w{number}", "work", "--seconds=600")
            leaf.wait_event("begin", SOON)
            assert leaf.kill() == -signal.SIGKILL
        with pytest.raises(headrace.JobFailed):
            job.result(SOON)
        info = job.info()
        assert (info.state, info.crashes) == ("GIVEN_UP", 3)


@MODES
@SIZES
def test_leaves_go_on_after_their_store_is_killed_stopped_or_paused(
    tmp_path, secure, count, rounds
):
    with Farm(tmp_path, "a", secure=secure) as farm:
        load, observer = Load(farm, count), farm.leaf_here()
        for _ in range(rounds):
            for end in farm.store.kill, farm.store.stop:
                end()
                farm.store.start()
                load.wait_for_every_leaf()
            wait_for(lambda: state_of("a", observer) == "alive", SOON, "the store's return")
            farm.store.process.pause()
            wait_for(lambda: state_of("a", observer) == "dead", SOON, "the store's death")
            farm.store.process.resume()
            load.wait_for_every_leaf()
        load.check_outcomes()


@MODES
@SIZES
def test_leaves_go_on_after_a_failover(tmp_path, secure, count, rounds):
    with Farm(tmp_path, "a", "b", "c", secure=secure) as farm:
        farm.cluster.create()
        load = Load(farm, count, "--owner=main")
        for _ in range(rounds):
            primary = farm.cluster.primary()
            primary.kill()
            farm.cluster.primary(other_than=primary)
            load.wait_for_every_leaf()
            primary.start()
            farm.cluster.wait_healthy()
        load.check_outcomes()


@pytest.mark.long
def test_a_leaf_follows_its_stores_name_before_the_store_requeues_jobs(tmp_path):
    hosts, port = tmp_path / "hosts", reserved_port()
    with_hosts = (
        "unshare",
        "--mount",
        "sh",
        "-c",
        'mount --bind "$0" /etc/hosts && exec "$@"',
        hosts,
    )
    hosts.write_text("127.0.0.2 store\n")
    options = "--leaf", f"--join=tcp://store:{port}", "--cluster", "moving"
    with Actor("worker", "work", *options, prefix=with_hosts):
        for number in range(2, 6):
            hosts.write_text(f"127.0.0.{number} store\n")
            listen = f"tcp://127.0.0.{number}:{port}"
            with Daemon("--data", tmp_path / "data", "--cluster", "moving", listen=listen) as store:
                store.wait_for_log("met the leaf", timeout=5)
                time.sleep(2)
            time.sleep(number)  # The leaf looks up the old address meanwhile.
