"""How a client finds its node, and what it does when the node is not there."""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

from pathlib import Path

import headrace
import pytest
from client_site import hub, site  # noqa: F401
from credentials import config_folder, environment, keygen
from headrace._headrace import _StoreList
from processes import Daemon, closed_port, run_script
from waiting import wait_for

# A call that waited for this timeout instead of failing at once would never end.
NEVER = 86_400


def test_the_endpoint_is_the_argument_or_the_variable_or_the_default(monkeypatch):
    monkeypatch.delenv("HEADRACE_NODE", raising=False)
    assert headrace.connect().endpoint == "tcp://127.0.0.1:7420"
    monkeypatch.setenv("HEADRACE_NODE", "127.0.0.1:9")
    assert headrace.connect().endpoint == "tcp://127.0.0.1:9"
    assert repr(headrace.connect("[::1]:8")) == "<headrace.Client tcp://[::1]:8>"


@pytest.mark.parametrize(
    ("endpoint", "cause"),
    [
        ("redis://localhost:6379", "does not begin with tcp://"),
        ("localhost:http", "has a port that is neither"),
        ("74200", "has a port that is neither"),
        ("0.0.0.0:7420", "valid only for listening"),
    ],
)
def test_a_malformed_endpoint_is_refused_with_its_source(monkeypatch, endpoint, cause):
    with pytest.raises(headrace.Invalid, match=f"^node: .*{cause}"):
        headrace.connect(endpoint)
    monkeypatch.setenv("HEADRACE_NODE", endpoint)
    with pytest.raises(headrace.Invalid, match=rf"^\$HEADRACE_NODE: .*{cause}"):
        headrace.connect()


def test_a_client_holds_threads_and_descriptors_only_while_it_is_in_use(hub):
    done = run_script(
        """
        import os, sys, time, headrace

        def held():
            return len(os.listdir("/proc/self/task")), len(os.listdir("/proc/self/fd"))

        def released():
            while held() != before:
                time.sleep(0.005)

        threads, descriptors = held()
        with headrace.connect(sys.argv[1]) as first:
            first.jobs.count()
        before = threads, descriptors + 1  # The process keeps one context of libzmq.
        released()
        client = headrace.connect(sys.argv[1])
        parts = client.jobs, client.queues["q"], client.schedules, client.settings, client.outbox
        assert held() == before
        job = client.jobs.submit("held").result()
        assert held() != before
        client.close()
        released()
        headrace.connect(sys.argv[1]).jobs.submit("held").result()
        released()
        """,
        hub.endpoint,
    )
    assert (done.returncode, done.stderr) == (0, "")


def test_each_call_fails_at_once_if_nobody_listens():
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    with headrace.connect(endpoint, timeout=NEVER) as client:
        for call in (
            lambda: client.jobs.add("a", timeout=NEVER),
            lambda: client.jobs.submit("a").result(),
            lambda: client.publish("a", timeout=None),
            lambda: client.subscribe("a"),
            lambda: client.members(NEVER),
        ):
            with pytest.raises(headrace.Unreachable, match=f"no answer from {endpoint}.*HEADRACE_"):
                call()


def test_a_host_that_does_not_answer_fails_after_the_timeout(site):
    client = headrace.connect(site.endpoint, timeout=1)
    with client, site.frozen(), pytest.raises(headrace.Unreachable, match=site.endpoint):
        client.jobs.add("a", timeout=NEVER)


def wait_until_offline(client):
    def is_offline():
        with pytest.raises(headrace.Error) as raised:
            client.members(timeout=1)
        return "no answer from" in str(raised.value)

    wait_for(is_offline)


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_calls_fail_while_the_daemon_is_down_and_work_when_it_is_back(site, host):
    endpoint = site.endpoint.replace("127.0.0.1", host)
    with headrace.connect(endpoint, timeout=NEVER) as client:
        job = client.jobs.add("late")
        future = job.future()
        events = client.subscribe("news")
        site.kill()
        wait_until_offline(client)
        for call in (lambda: client.jobs.add("lost", timeout=NEVER), job.result):
            with pytest.raises(headrace.Unreachable, match=endpoint):
                call()

        site.start()
        client.jobs.add("later")
        assert [info.topic for info in client.jobs.find()] == ["late", "later"]
        wait_for(lambda: client.publish("news") and events.next(0.05))
        with headrace.Node(join=site.endpoint) as worker:
            worker.consume("late", lambda job: "done")
            assert future.result(30) == "done"


def test_a_node_of_another_cluster_is_refused(hub):
    with headrace.connect(hub.endpoint, cluster="other") as client:
        for _ in range(2):
            with pytest.raises(headrace.Forbidden, match="cluster 'default', not 'other'"):
                client.jobs.add("stray")
    with headrace.connect(hub.endpoint, cluster="default") as client:
        assert client.jobs.count(topic="stray") == 0


def test_a_secure_daemon_serves_a_client_credential(tmp_path, monkeypatch):
    web = keygen(tmp_path, "web", role="client", topics=["shop"])
    own = keygen(tmp_path, "hub")
    arguments = "--data", str(tmp_path / "data"), "--credential", str(own)
    with Daemon(*arguments, env=environment(tmp_path)) as daemon:
        with headrace.connect(daemon.endpoint, credential=web, timeout=30) as client:
            assert client.jobs.add("shop.invoice").info().state == "QUEUED"
            with pytest.raises(headrace.Forbidden):
                client.jobs.add("admin.wipe")
        with pytest.raises(headrace.Forbidden, match="credential"):
            headrace.connect(daemon.endpoint, timeout=30).members()
        with pytest.raises(headrace.NotFound):
            headrace.connect(daemon.endpoint, credential=tmp_path / "missing").members()

        monkeypatch.setenv("XDG_CONFIG_HOME", str(config_folder(tmp_path).parent))
        keywords = _StoreList(daemon.endpoint, None).options_to_join()
        assert Path(keywords["credential"]).parent == config_folder(tmp_path)


def test_a_worker_gets_the_options_to_join_a_node(tmp_path):
    with headrace.Node(data=tmp_path, cluster="shop", private=True) as owner:
        keywords = _StoreList(owner.endpoint.removeprefix("tcp://"), None).options_to_join(
            name="worker"
        )
        assert (keywords["cluster"], keywords["join"]) == ("shop", [owner.endpoint])
        assert keywords["private"]
        with headrace.Node(**keywords):
            wait_for(lambda: "worker" in [member.name for member in owner.members()])


def test_a_second_owner_of_a_store_is_told_the_rule(tmp_path):
    rule = r"a daemon or a worker owns the store, and web processes use headrace\.connect\(\)"
    with headrace.Node(data=tmp_path / "own"), pytest.raises(headrace.InUse, match=rule) as raised:
        headrace.Node(data=tmp_path / "own")
    assert "stop" not in str(raised.value).replace(str(tmp_path), "")
    with Daemon("--data", str(tmp_path / "other")) as daemon:
        holder = f"process {daemon.pid}"
        with pytest.raises(headrace.InUse, match=f"{holder} .*{rule}"):
            headrace.Node(data=tmp_path / "other")
