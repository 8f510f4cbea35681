"""Clients, workers and the console with several endpoints, while their nodes die or pause."""

import asyncio
import json
import os
import socket
import threading

import headrace
import headrace.aio
import pytest
from consoles import Server
from processes import Program, reserved_endpoint, run
from replica_sets import DEADLINE, Cluster
from waiting import wait_for
from worker_site import site  # noqa: F401 - a fixture


@pytest.fixture
def pair(tmp_path):
    """The daemons a and b, each of which stores its own jobs."""
    with Cluster(tmp_path) as cluster:
        cluster.start("a", "b")
        yield cluster


@pytest.fixture
def silent():
    """An endpoint that accepts connections, and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield f"tcp://127.0.0.1:{server.getsockname()[1]}"


def node_options(*endpoints):
    return [f"--node={endpoint}" for endpoint in endpoints]


def test_every_form_of_a_list_reaches_the_node_that_answers(node, silent):
    dead = reserved_endpoint()
    bare = node.endpoint.removeprefix("tcp://")
    run("job", "add", "t", *node_options(dead, silent, node.endpoint))
    run("job", "add", "t", "--node", f"{dead}, {bare}")
    run("job", "add", "t", env=os.environ | {"HEADRACE_NODE": f"{dead},{bare}"})
    with headrace.connect([silent, bare]) as client:
        assert client.endpoint == f"{silent},{node.endpoint}"
        client.jobs.add("t")

    async def add():
        async with headrace.aio.connect((dead, bare)) as client:
            await client.jobs.add("t")

    asyncio.run(add())
    assert node.jobs.count(topic="t") == 5


def test_an_error_names_all_endpoints_and_the_client_tries_again(tmp_path, silent):
    dead = reserved_endpoint()
    done = run("members", *node_options(dead, other := reserved_endpoint()), code=1)
    assert f"{dead} (cannot connect), {other} (cannot connect)" in done.stderr
    with (
        headrace.connect([dead, silent], timeout=1) as client,
        pytest.raises(headrace.Unreachable, match=f"{dead} .*{silent} .no answer"),
    ):
        client.jobs.add("t")
    with headrace.connect([other, dead]) as client:
        with pytest.raises(headrace.Unreachable):
            client.jobs.add("t")
        with headrace.Node(data=tmp_path, listen=dead):
            assert client.jobs.add("t").info().state == "QUEUED"


@pytest.mark.slow
def test_a_client_that_has_had_a_node_waits_for_its_return(tmp_path):
    endpoints = [reserved_endpoint(), reserved_endpoint()]
    with headrace.connect(endpoints) as client:
        with headrace.Node(data=tmp_path, listen=endpoints[0]):
            client.members()
        with pytest.raises(headrace.Unreachable, match="in the time given.*cannot connect"):
            client.members(0.6)
        add = client.jobs.submit("t")
        with pytest.raises(headrace.Unreachable):
            client.members(0.6)  # At least one more search fails meanwhile.
        with headrace.Node(data=tmp_path, listen=endpoints[1]) as node:
            assert node.jobs.get(add.result(DEADLINE).id).topic == "t"


def test_a_bad_list_is_refused():
    endpoints = [f"127.0.0.1:{port}" for port in range(1, 18)]
    headrace.connect(endpoints[:16])  # The client dials only at its first call.
    with pytest.raises(headrace.Invalid, match="the limit is 16"):
        headrace.connect(endpoints)
    for bad in ([], [endpoints[0], ""], f"{endpoints[0]},udp://x:1"):
        with pytest.raises(headrace.Invalid):
            headrace.connect(bad)
    with pytest.raises(TypeError, match="each endpoint must be a str"):
        headrace.App("app", node=[7420])


def test_a_client_never_moves_to_another_cluster(tmp_path):
    with (
        headrace.Node(data=tmp_path / "ours", cluster="ours") as ours,
        headrace.Node(data=tmp_path / "theirs", cluster="theirs") as theirs,
        headrace.connect([theirs.endpoint, ours.endpoint], cluster="ours") as named,
        headrace.connect([late := reserved_endpoint(), ours.endpoint]) as unnamed,
        headrace.connect([theirs.endpoint, ours.endpoint], cluster="third") as lost,
    ):
        assert named.jobs.add("t").info().owner == unnamed.jobs.add("t").info().owner == ours.id
        with pytest.raises(headrace.Forbidden, match=r"'theirs', not 'third'.*'ours', not 'third'"):
            lost.jobs.add("t")
        ours.close()

        def is_refused():
            with pytest.raises(headrace.Unreachable) as error:
                unnamed.members(0.5)
            return "'theirs', not 'ours'" in str(error.value)

        with headrace.Node(cluster="theirs", listen=late):
            wait_for(is_refused)


@pytest.mark.slow
def test_an_open_add_is_not_repeated_at_another_owner(pair):
    a, b = pair["a"], pair["b"]
    with headrace.connect([a.endpoint, later := reserved_endpoint()]) as client:
        events = client.subscribe("news")
        a.process.pause()
        add = client.jobs.submit("t")
        options = {"cluster": pair.name, "join": b.endpoint, "listen": later}
        with headrace.Node(name="later", owner="b", **options) as node:
            assert "later" in {one.name for one in client.members(DEADLINE)}  # A repeated read.
            with pytest.raises(headrace.OutcomeUnknown, match=f"{a.endpoint}.*{later}"):
                add.result(DEADLINE)
            node.wait_listener("news", DEADLINE)
            node.publish("news", {"n": 1})
            assert events.next(DEADLINE).params == {"n": 1}
            assert client.jobs.count(topic="t") == 0


@pytest.mark.slow
@pytest.mark.parametrize("secure", [False, pytest.param(True, marks=pytest.mark.ci)])
def test_adds_keep_their_order_and_happen_once_while_hosts_fail(tmp_path, secure):
    with Cluster(tmp_path, secure=secure) as cluster:
        cluster.start("a", "b", "c")
        endpoints = cluster.endpoints
        with headrace.connect(endpoints, credential=cluster.credential) as client:
            client.members()  # The client greets its node before there is a set.
            cluster.create()
            first = client.jobs.add("first")
            result = first.future()
            adds, stop = [], threading.Event()

            def add_steadily():
                while not stop.wait(0.016):
                    for _ in range(8):  # The client joins most adds of a burst.
                        adds.append(client.jobs.submit("t", {"n": len(adds)}))

            def await_progress():
                wanted = len(adds) + 20
                wait_for(lambda: len(adds) > wanted and adds[wanted].done(), DEADLINE)

            adder = threading.Thread(target=add_steadily)
            adder.start()
            try:
                # The client learns within a second that its node now uses the set.
                wait_for(lambda: len(adds) > 700 and adds[700].done(), DEADLINE)
                if secure:
                    cluster["a"].kill()
                else:
                    cluster["a"].process.pause()
                await_progress()
                if not secure:
                    cluster["a"].process.resume()  # It now passes on the adds that it had received.
                    await_progress()
            finally:
                stop.set()
                adder.join()
            ids = [add.result(DEADLINE).id for add in adds]
            stored = client.jobs.find(topic="t", limit=10_000, timeout=DEADLINE)
            assert [job.id for job in stored] == ids[:10_000]
            assert client.jobs.count(topic="t") == len(ids)
            client.jobs.stop(first.id)
            assert isinstance(result.exception(DEADLINE), headrace.Error)
            assert first.info().state == "STOPPED"


@pytest.mark.slow
def test_workers_and_the_console_outlive_the_node_that_they_followed(pair, site):  # noqa: F811
    a, b = pair["a"], pair["b"]
    nodes = node_options(reserved_endpoint(), a.endpoint, b.endpoint)
    worker = site.start(*nodes, "--max-jobs=1")
    shell = Program("job", "run", "shell", *nodes, "--", "echo", "done", env=pair.environment)
    pair.cleanup.callback(shell.close)
    app = headrace.App("site", node=[a.endpoint, b.endpoint])
    with Server(a.endpoint, *node_options(b.endpoint)) as console, app.client as client:
        client.jobs.add("shell").result(DEADLINE)
        a.kill()
        console.wait("session", lambda session: session["endpoint"] == b.endpoint)
        client.members(DEADLINE)
        client.jobs.add("shell").result(DEADLINE)
        # The second job needs a new process, which joins while its first seed is dead.
        pids = {client.jobs.add("site.pid").result(DEADLINE) for _ in range(2)}
        assert len(pids) == 2, worker.log()


def test_a_daemon_takes_owner_and_replica_listen_from_its_file(tmp_path):
    address = reserved_endpoint()
    (tmp_path / "a.toml").write_text(f"replica-listen = {json.dumps(address)}\n")
    (tmp_path / "b.toml").write_text('owner = "main"\n')
    with Cluster(tmp_path) as cluster:
        for name in "ab":
            cluster.start(name, arguments=("--config", tmp_path / f"{name}.toml"))
        created = cluster.create("a")
        with headrace.connect(cluster["b"].endpoint) as client:
            assert client.jobs.add("t").info().owner == created["id"]
            assert [one.endpoint for one in client.members() if one.name == "main"] == [address]
    with pytest.raises(headrace.Invalid, match="replica_listen"):
        headrace.Node(data=tmp_path / "c", replica_listen="udp://127.0.0.1:1")
