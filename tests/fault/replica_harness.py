"""Three daemons that host a replica set, the faults that can hit them, and the load on the set."""

import collections
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile
import threading
import time

import headrace
import replica_ledger
from harness import HERE, Programs
from processes import Process, reserved_endpoint, run
from replica_journal import Journal, Reader
from shim_control import overwrite, shim_in
from waiting import wait_for

SET = "main"
PATIENCE = 90
STREAMS = ("plain", "again", "client", "ordered", "event")
PRODUCERS = ("producer-node", "producer-client")
NO_QUORUM = (headrace.Unreachable, headrace.OutcomeUnknown)


class Host:
    """A machine with a daemon, whose disk and clock the shim controls."""

    def __init__(self, cluster, name, endpoint, prefix):
        self.cluster, self.name, self.endpoint = cluster, name, endpoint
        self.data = cluster.folder / f"{name}.data"
        self.replica = self.data / "replica"
        self.files = {
            variable: cluster.folder / f"{name}.{variable.lower()}"
            for variable in ("DISK_STATE", "CLOCK_OFF_BY", "SYNC_RECORD")
        }
        overwrite(self.files["DISK_STATE"], 0, 0, 0)
        overwrite(self.files["CLOCK_OFF_BY"], 0)
        self.prefix = prefix or (
            "env",
            f"LD_PRELOAD={cluster.shim}",
            *(f"{variable}={path}" for variable, path in self.files.items()),
        )
        self.options = []
        self.daemon = self.id = None

    def note(self, fault):
        self.cluster.journal.write("fault", fault=fault, host=self.name)

    def start(self):
        self.note("start")
        seeds = [f"--join={host.endpoint}" for host in self.cluster.others(self)]
        options = [f"--cluster={self.cluster.name}", *seeds, *self.options]
        start = self.cluster.programs.daemon
        self.daemon = start(self.name, *options, listen=self.endpoint, prefix=self.prefix)
        self.id = self.daemon.ready["id"]

    def kill(self):
        assert self.daemon.running, f"{self.name} has ended by itself"
        self.note("kill")
        self.daemon.kill()
        self.cluster.journal.write("killed", host=self.name)

    def close(self):
        self.note("close")
        assert self.daemon.stop(timeout=PATIENCE) == 0

    def freeze(self):
        self.note("freeze")
        self.daemon.send_signal(signal.SIGSTOP)  # No wait, so that several hosts freeze at once.

    def thaw(self):
        self.note("thaw")
        self.daemon.resume()

    def set_disk(self, sync_ms=0, failing=False, full=False):
        self.note(f"disk: sync_ms={sync_ms} failing={failing} full={full}")
        overwrite(self.files["DISK_STATE"], sync_ms, failing, full)

    def set_clock(self, seconds):
        self.note(f"clock: {seconds:+} s")
        overwrite(self.files["CLOCK_OFF_BY"], seconds)

    def lose_replica(self):
        self.note("delete the replica")
        shutil.rmtree(self.replica)

    def lose_disk(self):
        self.note("delete the data directory")
        shutil.rmtree(self.data)
        # Until the new node is a host, it must not store the jobs of its clients by itself.
        self.options = [f"--owner={SET}"]

    def unsynced(self):
        """Returns the number of unsynced bytes at the end of each of the replica's logs."""
        lines = self.files["SYNC_RECORD"].read_text().splitlines()
        synced = {(int(inode), name): int(size) for inode, size, name, *_ in map(str.split, lines)}
        sizes = {}
        for path in [*self.replica.rglob("*.log"), *self.replica.rglob("MANIFEST-*")]:
            with contextlib.suppress(FileNotFoundError):
                found = path.stat()
                sizes[path] = max(0, found.st_size - synced.get((found.st_ino, path.name), 0))
        return sizes

    def wait_unsynced(self):
        wait_for(lambda: any(self.unsynced().values()), PATIENCE, f"{self.name} writes")

    def lose_power(self):
        self.kill()
        sizes = self.unsynced()
        self.note(f"lose {sum(sizes.values())} unsynced bytes")
        for path, size in sizes.items():
            os.truncate(path, path.stat().st_size - size)
        self.set_disk()

    def megabytes(self):
        total = 0
        for folder, _, names in os.walk(self.data):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(f"{folder}/{name}").st_size
        return total / (1 << 20)


@contextlib.contextmanager
def rebuilt(host):
    """At the end of the block, waits until another directory has replaced the host's replica."""
    old = os.open(host.replica, os.O_RDONLY)  # While it is open, its inode is not used again.

    def replaced():
        with contextlib.suppress(FileNotFoundError):
            return host.replica.stat().st_ino != os.fstat(old).st_ino

    try:
        yield
        wait_for(replaced, PATIENCE, f"the replica of {host.name} is rebuilt")
    finally:
        os.close(old)


class Cluster:
    """The three hosts of a set, and `node`, through which the test uses the set.

    With `network`, the hosts are its nodes 1 to 3 and have no shim. The caller is in node 4, and
    the load's client uses only the first host.
    """

    def __init__(self, programs, title, network=None):
        self.programs, folder = programs, programs.folder
        self.folder, self.name = folder, f"replicas-{os.getpid()}-{time.monotonic_ns()}"
        kept = pathlib.Path(os.environ.get("HEADRACE_JOURNALS", folder))
        kept.mkdir(parents=True, exist_ok=True)
        self.journals = pathlib.Path(tempfile.mkdtemp(prefix=f"{title}-", dir=kept)).resolve()
        self.journal = Journal(self.journals, "operator")
        self.shim = None if network else shim_in(folder)
        self.hosts = [
            Host(self, name, network.endpoint(number), network.prefix(number))
            if network
            else Host(self, name, reserved_endpoint(), ())
            for number, name in enumerate(("alder", "birch", "cedar"), 1)
        ]
        self.endpoints = [host.endpoint for host in self.hosts]
        self.options = {"cluster": self.name, "join": self.endpoints}
        if network:
            self.options.update(insecure=True, listen=f"tcp://{network.address(4)}:*")
            for host in self.hosts:
                host.options = ["--insecure"]
        self.node = self.seen = self.id = self.term = None
        self.spent = False  # No further test can use this cluster.

    def start(self):
        for host in self.hosts:
            host.start()
        self.node = headrace.Node(name="test", owner=SET, **self.options)
        for host in self.hosts:
            self.wait_member(host)
        self.id = self.node.replicas.create(SET, [host.name for host in self.hosts]).id
        self.wait_healthy()

    def close(self):
        if self.node:
            self.node.close(0)
        self.journal.close()

    def others(self, *hosts):
        return [host for host in self.hosts if host not in hosts]

    def wait_member(self, host):
        def known():
            members = self.node.members()
            return any(m.id == host.id and m.has_store and m.version for m in members)

        wait_for(known, PATIENCE, f"{host.name} is a member")

    def command(self, verb, *arguments, at):
        run("replicas", verb, SET, *arguments, "--node", at.endpoint, timeout=PATIENCE)

    def wait_until(self, what, holds):
        """Returns the set's description once holds(description) is true."""

        def look():
            try:
                self.seen = self.node.replicas.list()
            except (headrace.Unreachable, headrace.Timeout) as error:
                self.seen = error
                return None
            return next((info for info in self.seen if holds(info)), None)

        return wait_for(look, PATIENCE, lambda: f"{what}: {self.seen}", interval=0.05)

    def wait_primary(self, among=None):
        names = {host.name: host for host in among or self.hosts}
        info = self.wait_until(f"one of {[*names]} is primary", lambda info: info.primary in names)
        return names[info.primary]

    def wait_healthy(self):
        """Waits until the three running daemons are voters in good order. Returns the primary."""
        wanted = {host.id for host in self.hosts}

        def healthy(info):
            sound = {h.id for h in info.hosts if h.voter and h.state in ("primary", "backup")}
            return info.state == "healthy" and sound == wanted

        info = self.wait_until("the set is healthy", healthy)
        assert info.id == self.id and info.survives == 1, info
        self.journal.write("healthy", primary=info.primary, term=info.term)
        self.term = info.term
        return next(host for host in self.hosts if host.name == info.primary)

    def promote(self, host):
        host.note("promote")
        self.node.replicas.promote(SET, host.name)

    def replace(self, host, old_id):
        """Makes a host whose data directory was lost a member again, as an operator would."""
        self.wait_member(host)
        self.wait_primary(self.others(host))
        self.node.replicas.remove(SET, old_id)
        self.node.replicas.add(SET, host.id)


class Load:
    """The programs of replica_load.py.

    The test's own node also holds one acknowledged job in its handler from run() until verify(). So
    every fault hits unfinished work, however little the programs add at that moment.
    """

    def __init__(self, cluster):
        self.cluster = cluster
        self.programs = {}
        self.reader = Reader(cluster.journals, "[ps]*.jsonl")  # The producers and the subscriber.
        self.called = {}  # The times of calls that are not known to be complete.
        self.done = collections.defaultdict(float)  # By stream, the time of its last complete call.
        self.counts = collections.Counter()
        self.last_acknowledged = 0  # The time of the latest call that was acknowledged.
        self.verified = False
        self.held, self.held_runs, self.may_finish = None, [], threading.Event()

    def start(self):
        cluster, node = self.cluster, self.cluster.node
        node.consume("held", self.hold, parallel=2)  # A second run would begin at once.
        self.launch("subscribe", "subscriber", data=str(cluster.folder / "subscriber.data"))
        for name in ("worker-1", "worker-2"):
            self.launch("work", name)
        self.launch("produce", "producer-node", owner=SET)
        self.launch("produce", "producer-client", node=cluster.endpoints)
        queue = node.queues["ordered"]
        queue.set(topics="load.ordered", type="ordered", scope="cluster")
        queue.move(SET, timeout=PATIENCE)
        node.schedules.set("tick", "every 1s", job="load.tick", catch_up="all", overlap="allow")
        for program in self.programs.values():
            assert program.line(PATIENCE) == "ready"
        self.wait_registration("ledger@subscriber")

    def wait_registration(self, name):
        def known():
            endpoint = set_endpoint(self.cluster.node)  # It is out of date during a failover.
            return name in run("outbox", "list", "--node", endpoint, code=None).stdout

        wait_for(known, PATIENCE, f"the set knows the durable registration {name}", interval=0.1)

    def launch(self, role, name, **options):
        cluster = self.cluster
        if "node" not in options:
            options.update(cluster.options, name=name)
        script = [HERE / "replica_load.py", role, name, cluster.journals, json.dumps(options)]
        program = Process([sys.executable, "-B", *script], name=name)
        self.programs[name] = cluster.programs.keep(program)

    def hold(self, job):
        self.held_runs.append(job.id)
        self.may_finish.wait()
        return job.id

    def close(self):
        self.may_finish.set()

    def tell(self, order):
        for name in PRODUCERS:
            self.programs[name].tell(order)

    def follow(self):
        for program in self.programs.values():
            assert program.running, program.report()
        for record in self.reader.new_records():
            what, stream = record["what"], record.get("stream")
            assert what != "error", f"a call failed: {record}"
            self.counts[what, stream] += 1
            if what == "call":
                self.called[stream, record["n"]] = record["at"]
            if what == "ack":
                called = self.called[stream, record["n"]]
                self.last_acknowledged = max(self.last_acknowledged, called)
            if what == ("ack" if stream == "event" else "result"):
                self.done[stream] = max(self.done[stream], self.called.pop((stream, record["n"])))

    def wait(self, what, holds):
        def look():
            self.follow()
            return holds()

        wait_for(
            look, PATIENCE, lambda: f"{what}; open calls: {[*self.called][:10]}", interval=0.05
        )

    def goes_on(self):
        """Waits until, in each stream, a call that is made from now on has had its result."""
        since = time.monotonic()
        self.wait("the work goes on", lambda: all(self.done[s] > since for s in STREAMS))

    def wait_client_blocked(self):
        """Waits until the client has sent a call that the frozen hosts leave unanswered.

        A call that is sent outlasts an outage of all hosts. A call that finds no host fails.
        """
        since = time.monotonic()

        def blocked():
            called = self.called.get(("client", self.counts["ack", "client"]))
            return called and time.monotonic() > max(called, since) + 0.5

        self.wait("the client waits for an answer", blocked)

    def burst(self, chance):
        """Returns at a random moment of a burst of calls, so that a fault hits open calls."""
        self.tell("burst")
        time.sleep(chance.uniform(0, 0.03))

    def run(self):
        self.verified = False
        self.tell("run")
        if not self.held:
            self.may_finish.clear()
            self.held = self.cluster.node.jobs.add("held")
            self.wait("the held job begins", lambda: self.held.id in self.held_runs)
        self.goes_on()

    def pause(self):
        self.follow()
        idle = self.counts["idle", None] + len(PRODUCERS)
        self.tell("pause")
        self.wait("all calls have their results", lambda: self.counts["idle", None] == idle)

    def verify(self, every_tick=True):
        """Waits for a healthy set, pauses the load, and has the ledger check all journals."""
        self.cluster.wait_healthy()
        self.goes_on()
        self.finish_held_job()
        self.pause()
        counts = self.counts
        self.wait("all events arrive", lambda: counts["event", None] >= counts["ack", "event"])
        self.wait_tick()
        self.dump()
        print(replica_ledger.read(self.cluster.journals).check(every_tick))
        print(f"journals: {self.cluster.journals}")
        self.verified = True

    def finish_held_job(self):
        job, self.held = self.held, None
        assert job.info().state == "ACTIVE"
        self.may_finish.set()
        assert job.result(PATIENCE) == job.id
        assert self.held_runs.count(job.id) == 1, "the held job ran twice"

    def wait_tick(self):
        """Waits until the schedule has caught up with this machine's clock."""
        now = time.time()

        def fired():
            ticks = self.cluster.node.jobs.find("SUCCEEDED", "load.tick", 1, PATIENCE, newest=True)
            return ticks and ticks[0].params["$due"].timestamp() > now - 1

        self.wait("the schedule fires", fired)

    def dump(self):
        cluster = self.cluster
        cluster.journal.write("dump")
        (cluster.journals / "final-jobs.jsonl").unlink(missing_ok=True)
        with contextlib.closing(Journal(cluster.journals, "final-jobs")) as final:
            for job in all_jobs(cluster.node, "load.>"):
                due = job.params.get("$due")
                fields = ("id", "topic", "state", "result", "deliveries", "owner")
                about = {"n": job.params.get("n"), "due": due and due.timestamp()}
                final.write("job", key=job.unique, **about, **{f: getattr(job, f) for f in fields})
            final.write("set", id=cluster.id)


def all_jobs(node, topic):
    after = None
    while True:
        page = node.jobs.find(topic=topic, limit=5000, timeout=PATIENCE, after=after)
        yield from page
        if not (after := page.cursor):
            return


def set_endpoint(node):
    """Returns the endpoint of the set's node on its present primary."""
    return next(member.endpoint for member in node.members() if member.name == SET)


@contextlib.contextmanager
def under_load(folder, title, network=None):
    """Yields a Load, still paused, on a new Cluster."""
    with (
        Programs(folder) as programs,
        contextlib.closing(Cluster(programs, title, network)) as cluster,
        contextlib.closing(Load(cluster)) as load,
    ):
        cluster.start()
        load.start()
        yield load
