"""Daemons of a release share a secure cluster and a replica set with today's daemons."""

import contextlib
import os

import headrace
import pytest
from processes import DEADLINE, Daemon, reserved_endpoint, run
from releases import RELEASES, TODAY, since
from waiting import wait_for

pytestmark = [
    pytest.mark.long,
    pytest.mark.released,
    pytest.mark.parametrize("release", since("0.3.0")),
]


class Cluster(contextlib.ExitStack):
    """Daemons of any build. A daemon keeps its endpoint and its data when it restarts."""

    def __init__(self, folder, names):
        super().__init__()
        self.folder = folder
        self.endpoints = {name: reserved_endpoint() for name in names}
        self.daemons = {}
        self.credential = None

    def as_user(self, name):
        """Options for a program with a configuration folder of its own."""
        return {"env": os.environ | {"XDG_CONFIG_HOME": self.folder / f"{name}.config"}}

    def as_authority(self, build, *arguments):
        return run(*arguments, program=build.program, cwd=self.folder, **self.as_user("authority"))

    def keygen(self, build, name):
        self.as_authority(build, "keygen", name)
        return self.folder / f"{name}.cred"

    def start(self, name, build, credential=None):
        options = ["--name", name, "--data", self.folder / name]
        options += [f"--join={to}" for other, to in self.endpoints.items() if other != name]
        if credential := credential or self.credential:
            options += ["--credential", credential]
        listen = self.endpoints[name]
        daemon = Daemon(*options, listen=listen, program=build.program, **self.as_user(name))
        self.daemons[name] = self.enter_context(daemon)

    def connect(self, *names, credential=None):
        endpoints = [self.endpoints[name] for name in names]
        credential = credential or self.credential
        return self.enter_context(
            headrace.connect(endpoints, credential=credential, timeout=DEADLINE)
        )

    def wait_for_members(self):
        for name in self.endpoints:
            client = self.connect(name)

            def stores(client=client):
                return {one.name for one in client.members() if one.has_store}

            wait_for(lambda: stores() >= set(self.endpoints), DEADLINE, stores, interval=0.05)


def is_refused(client):
    try:
        client.members()
    except headrace.Forbidden as error:
        return "revoked" in str(error)
    except headrace.Error:  # The revocation has cut the connection in the middle of the call.
        return False
    return False


@pytest.mark.parametrize(("here", "there"), [("old", "new"), ("new", "old")])
def test_a_daemon_of_a_release_works_in_a_secure_cluster(tmp_path, release, here, there):
    builds = {"old": RELEASES[release], "new": TODAY}
    with Cluster(tmp_path, builds) as cluster:
        cluster.credential = cluster.keygen(builds[here], "tester")
        # Each daemon has a credential that the other build has issued.
        cluster.start(here, builds[here], cluster.keygen(builds[there], here))
        cluster.start(there, builds[there], cluster.keygen(builds[here], there))
        cluster.wait_for_members()
        near, far = cluster.connect(here), cluster.connect(there)
        # A node learns the security of a member from its advert, a moment after they have met.
        wait_for(lambda: all(one.security != "unknown" for one in near.members()))
        members = {(one.name, one.security, one.credential) for one in near.members()}
        assert members == {(name, "secure", name) for name in builds}

        payload = os.urandom(300_000)
        with far.subscribe("frame") as events:
            wait_for(lambda: near.publish("frame", payload=payload).destinations, DEADLINE)
            assert bytes(events.next(DEADLINE).payload) == payload

        near.queues["render"].set(topics="render", scope="cluster")
        job = near.jobs.add("render", payload=payload)
        near.queues["render"].move(there, timeout=DEADLINE)
        assert far.jobs.get(job.id).owner == cluster.daemons[there].ready["id"]
        assert far.jobs.payload(job.id) == payload

        thief = cluster.connect(there, credential=cluster.keygen(builds[there], "stolen"))
        assert thief.members()
        cluster.as_authority(builds[there], "revoke", "stolen", "--node", cluster.endpoints[here])
        wait_for(lambda: is_refused(thief), DEADLINE, interval=0.05)


@pytest.mark.parametrize("secure", [False, True], ids=["plain", "secure"])
def test_a_replica_set_fails_over_each_way_and_is_upgraded_in_place(tmp_path, release, secure):
    old = RELEASES[release]
    with Cluster(tmp_path, "abc") as cluster:
        if secure:
            cluster.credential = cluster.keygen(old, "tester")
        for name, build in {"a": TODAY, "b": old, "c": old}.items():
            cluster.start(name, build)
        cluster.wait_for_members()
        client, jobs = cluster.connect(*"abc"), []

        def primary(state, among):
            def found():
                sets = client.replicas.list(timeout=DEADLINE)
                return next(
                    (s.primary for s in sets if s.state == state and s.primary in among), None
                )

            return wait_for(found, DEADLINE, client.replicas.list, interval=0.1)

        def add_jobs():
            for size in (0, 600, 300_000):
                options = {"payload": b"x" * size, "key": "line", "timeout": DEADLINE}
                jobs.append((client.jobs.add("work", **options), size))

        # The first host sends the copies, so the two cases cover both directions.
        client.replicas.create("main", list("abc" if secure else "bca"))
        client.replicas.promote("main", "a")
        primary("healthy", {"a"})
        add_jobs()

        cluster.daemons["a"].kill()
        first = primary("degraded", {"b", "c"})
        (second,) = {"b", "c"} - {first}
        add_jobs()
        cluster.start("a", TODAY)
        primary("healthy", {"a", "b", "c"})
        assert cluster.daemons[second].stop() == 0
        cluster.start(second, TODAY)
        primary("healthy", {"a", "b", "c"})
        client.replicas.promote("main", first)
        add_jobs()

        cluster.daemons[first].kill()
        primary("degraded", {"a", second})
        add_jobs()
        cluster.start(first, TODAY)
        primary("healthy", {"a", "b", "c"})
        for daemon in cluster.daemons.values():
            assert "replica.damaged" not in daemon.log()

        ran = []
        seeds = list(cluster.endpoints.values())
        with headrace.Node(join=seeds, credential=cluster.credential) as worker:
            worker.consume("work", lambda job: ran.append(job.id) or len(job.payload))
            assert [job.result(DEADLINE) for job, _ in jobs] == [size for _, size in jobs]
        assert ran == [job.id for job, _ in jobs]
