"""Large payloads between the nodes of one machine: views, loans, and the fallback to sockets."""

import asyncio
import contextlib
import ctypes
import gc
import os
import queue
import subprocess
import sys
import textwrap
from pathlib import Path

import credentials
import headrace
import headrace.aio
import numpy
import pytest
from processes import Process, run_script
from sandbox import needs_root
from waiting import wait_for

SIZE = 1 << 20


def shared(node):
    return node.metrics()["headrace_events_shared_total"].value


def start_sharing(publisher, subscriber):
    """Publishes large events until one has arrived through shared memory."""
    registration = subscriber.subscribe("first", lambda event: None)
    publisher.wait_listener("first", 20)
    wait_for(lambda: publisher.publish("first", payload=bytes(SIZE)) and shared(subscriber))
    registration.unregister()


def is_mapped(node):
    return f"headrace-{node.id}" in Path("/proc/self/maps").read_text()


@pytest.fixture
def nodes():
    with headrace.Node() as publisher, headrace.Node(join=publisher.endpoint) as subscriber:
        events = subscriber.subscribe("frames")
        publisher.wait_listener("frames", 20)
        start_sharing(publisher, subscriber)
        yield publisher, subscriber, events


@pytest.mark.parametrize("size", [0, 10, SIZE])
def test_a_view_is_read_only_and_the_payload_is_bytes(nodes, size):
    publisher, _, events = nodes
    payload = os.urandom(size)
    publisher.publish("frames", payload=payload)
    event = events.next(20)
    view = event.view
    assert view.readonly
    assert not numpy.frombuffer(view, "u1").flags.writeable
    assert type(event.payload) is bytes
    assert event.payload is event.payload
    assert view == event.payload == event.view == payload


@pytest.mark.parametrize("size", [20_000, 70_000, SIZE])
@pytest.mark.parametrize("shared_memory", [True, False])
def test_a_write_to_a_view_changes_nothing_for_other_readers(size, shared_memory):
    with (
        headrace.Node(shared_memory=shared_memory) as publisher,
        headrace.Node(join=publisher.endpoint) as subscriber,
    ):
        readers = [node.subscribe("a") for node in (publisher, subscriber, subscriber)]
        publisher.wait_listener("a", 20)
        wait_for(lambda: publisher.match_count("a") == 2)
        if shared_memory:
            start_sharing(publisher, subscriber)
        for number in range(1, 21):  # The later events reuse the memory of the earlier ones.
            publisher.publish("a", payload=bytes([number]) * size, retain=True)
            for place, events in enumerate(readers):
                array = numpy.frombuffer(events.next(20).view, "u1")
                assert (array == number).all()
                if (number + place) % 3:  # As PyTorch does.
                    ctypes.memset(array.ctypes.data + size // 2, 0, size // 2)
        assert subscriber.subscribe("a", latest=True).next(20).payload == bytes([20]) * size


def test_a_large_payload_parses_as_json(nodes):
    publisher, _, events = nodes
    publisher.publish("frames", payload=b" " * SIZE + b"[1]")
    assert events.next(20).json() == [1]


def test_a_view_outlives_both_nodes_and_does_not_keep_the_pool(nodes):
    publisher, subscriber, events = nodes
    publisher.publish("frames", payload=b"a" * SIZE)
    array = numpy.frombuffer(events.next(20).view, "u1")
    for _ in range(20):
        publisher.publish("frames", payload=b"b" * SIZE)
        assert events.next(20).view[0] == ord("b")
    publisher.close()
    subscriber.close()
    gc.collect()
    assert (array == ord("a")).all()
    assert not is_mapped(publisher)


@pytest.mark.parametrize("end", ["close", "kill"])
@pytest.mark.parametrize("size", [40_000, 200_000])
def test_a_kept_event_does_not_keep_the_pool_of_a_departed_publisher(end, size):
    code = f"""
        import sys, headrace
        with headrace.Node(join=sys.argv[1]) as node:
            print(node.id, flush=True)
            node.wait_listener("a", 20)
            for line in sys.stdin:
                node.publish("a", payload=b"a" * {size})
    """
    with (
        headrace.Node() as node,
        node.subscribe("a") as events,
        Process([sys.executable, "-c", textwrap.dedent(code), node.endpoint]) as publisher,
    ):
        pool = f"headrace-{publisher.line()}"
        while not shared(node):
            publisher.tell("publish")
            kept = events.next(20)
        if size > 100_000:  # The smaller event is kept without a view.
            assert kept.view[0] == ord("a")
        assert pool in Path("/proc/self/maps").read_text()
        publisher.kill() if end == "kill" else publisher.stdin.close()
        wait_for(lambda: pool not in Path("/proc/self/maps").read_text())
        assert kept.view == b"a" * size


@pytest.mark.parametrize("method", ["publish", "try_publish"])
def test_callbacks_and_subscriptions_read_a_loan_in_place(nodes, method):
    publisher, subscriber, events = nodes
    called = queue.Queue()
    subscriber.subscribe("frames", called.put)
    loan = publisher.loan(SIZE)
    array = numpy.frombuffer(loan, "f4")
    array[:] = 1.5
    getattr(publisher, method)("frames", {"n": 1}, loan)
    views = [events.next(20).view, called.get(timeout=20).view]
    assert all((numpy.frombuffer(view, "f4") == 1.5).all() for view in views)
    array[0] = 2  # A program must not do this. Here it shows that nothing was copied.
    assert all(numpy.frombuffer(view, "f4")[0] == 2 for view in views)
    assert loan.view.readonly
    with pytest.raises(headrace.Invalid, match="already been published"):
        publisher.publish("frames", payload=loan)


@pytest.mark.parametrize("size", [0, 10, SIZE])
@pytest.mark.parametrize("shared_memory", [False, True])
def test_a_loan_of_any_size_reaches_its_own_node(size, shared_memory):
    with headrace.Node(shared_memory=shared_memory) as node, node.subscribe("a") as events:
        loan = node.loan(size)
        assert len(loan) == size
        loan.view[:] = b"x" * size
        node.publish("a", payload=loan)
        assert events.next(20).payload == b"x" * size
    assert loan.view == b"x" * size


def test_a_loan_has_the_limit_of_a_payload():
    with headrace.Node() as node:
        assert len(node.loan(64 << 20)) == 64 << 20
        for size in -1, (64 << 20) + 1:
            with pytest.raises(headrace.Invalid, match="size"):
                node.loan(size)
    with pytest.raises(headrace.Closed):
        node.publish("a", payload=node.loan(SIZE))


def test_asyncio_nodes_have_loans_and_views():
    async def main():
        async with (
            headrace.aio.Node() as publisher,
            headrace.aio.Node(join=publisher.endpoint) as subscriber,
            subscriber.subscribe("frames") as events,
        ):
            await publisher.wait_listener("frames", 20)
            for _ in range(100):
                loan = publisher.loan(SIZE)
                buffer = loan.view
                buffer[:] = b"a" * SIZE
                await publisher.publish("frames", payload=loan)
                event = await anext(events)
                assert event.view == buffer
                buffer[0] = 0
                if event.view[0] == 0:
                    return
            pytest.fail("no event was read in place")

    asyncio.run(asyncio.wait_for(main(), 60))


def test_secure_nodes_share_memory(tmp_path):
    credential = credentials.keygen(tmp_path, "both")
    with (
        headrace.Node(credential=credential) as publisher,
        headrace.Node(credential=credential, join=publisher.endpoint) as subscriber,
    ):
        start_sharing(publisher, subscriber)


# Runs its second argument, and then echoes requests until its input ends.
ECHO = """
    import os, resource, sys, headrace
    options = {}
    exec(sys.argv[2])
    with headrace.Node(name="echo", join=sys.argv[1], **options) as node:
        node.subscribe("echo", lambda event: event.reply(payload=event.view))
        sys.stdin.read()
"""


@contextlib.contextmanager
def echo(node, prelude, prefix=()):
    command = [*prefix, sys.executable, "-c", textwrap.dedent(ECHO), node.endpoint, prelude]
    with Process(command) as process:
        node.wait_listener("echo", 30)
        yield
        process.stdin.close()
        assert process.wait() == 0


# A seccomp filter that fails fcntl() with EINVAL for the three commands of OFD locks.
REFUSE_LOCKS = """
import ctypes, platform, struct
FCNTL = {"x86_64": 72, "aarch64": 25}[platform.machine()]
LOAD, IF_EQUAL, IF_ABOVE, RETURN = 0x20, 0x15, 0x25, 0x06
steps = [
    (LOAD, 0, 0, 0), (IF_EQUAL, 0, 4, FCNTL),
    (LOAD, 0, 0, 24), (IF_ABOVE, 0, 2, 35), (IF_ABOVE, 1, 0, 38),
    (RETURN, 0, 0, 0x50000 | 22), (RETURN, 0, 0, 0x7FFF0000),
]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
NO_NEW_PRIVS, SET_SECCOMP = 38, 22
prctl = ctypes.CDLL(None).prctl
assert prctl(NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0))) == 0
assert prctl(SET_SECCOMP, ctypes.c_ulong(2), struct.pack("HP", 7, ctypes.addressof(code))) == 0
"""
CONTAINER = ["unshare", "--pid", "--fork", "--mount-proc"]


@pytest.mark.parametrize(
    ("prelude", "prefix", "requests_shared", "replies_shared"),
    [
        ("", (), True, True),
        ("options['shared_memory'] = False", (), False, False),
        ("resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20,) * 2)", (), True, False),
        ("resource.setrlimit(resource.RLIMIT_AS, (1 << 40,) * 2)", (), False, False),
        (REFUSE_LOCKS, (), False, False),
        pytest.param("os.setuid(54321)", (), False, False, marks=needs_root),
        pytest.param("", CONTAINER, False, False, marks=needs_root),
    ],
    ids=["on", "off", "file size", "address space", "no locks", "another user", "container"],
)
def test_payloads_take_the_sockets_where_memory_cannot_be_shared(
    prelude, prefix, requests_shared, replies_shared
):
    if prefix and subprocess.run([*prefix, "true"], check=False).returncode != 0:
        pytest.skip("this system allows no namespaces")
    with headrace.Node(allow_users="54321") as node, echo(node, prelude, prefix):
        for size in [100_000, SIZE] * 5:
            payload = os.urandom(size)
            assert node.request("echo", payload=payload, timeout=20).payload == payload
        assert (node.metrics("echo")["headrace_events_shared_total"].value > 0) == requests_shared
        assert (shared(node) > 0) == replies_shared


@pytest.mark.slow
def test_a_full_pool_loses_no_event(nodes):
    publisher, _, events = nodes
    loans = []
    while not publisher.metrics()["headrace_shared_memory_full_total"].value:
        loans.append(publisher.loan(16 << 20))
    loans[-1].view[:2] = b"ab"
    publisher.publish("frames", payload=loans[-1])
    assert events.next(20).view[:2] == b"ab"
    assert publisher.metrics()["headrace_shared_memory_bytes"].value <= 512 << 20


def test_a_pool_stays_within_the_size_that_the_user_has_set():
    with (
        headrace.Node(shared_memory_size=4 << 20) as publisher,
        headrace.Node(join=publisher.endpoint) as subscriber,
    ):
        start_sharing(publisher, subscriber)
        loans = [publisher.loan(SIZE) for _ in range(8)]
        assert 0 < publisher.metrics()["headrace_shared_memory_bytes"].value <= 4 << 20
        del loans
    for size in 0, (1 << 20) - 1, (512 << 20) + 1:
        with pytest.raises(headrace.Invalid, match="shared_memory_size"):
            headrace.Node(shared_memory_size=size)


@needs_root
def test_a_process_that_locks_its_memory_does_not_allocate_whole_pools():
    done = run_script(
        """
        import ctypes, glob, os, headrace
        with headrace.Node() as publisher, headrace.Node(join=publisher.endpoint) as subscriber:
            events = subscriber.subscribe("a")
            publisher.wait_listener("a", 20)
            MCL_FUTURE = 2
            assert ctypes.CDLL(None).mlockall(MCL_FUTURE) == 0
            while not subscriber.metrics()["headrace_events_shared_total"].value:
                publisher.publish("a", payload=bytes(2**20))
                events.next(20)
            files = glob.glob("/proc/self/fd/*")
            pools = [file for file in files if "memfd:headrace" in os.path.realpath(file)]
            assert 0 < max(os.stat(pool).st_blocks for pool in pools) * 512 < 2**24
        """
    )
    assert done.returncode == 0, done.stderr


def test_a_forked_child_keeps_the_events_that_its_parent_drops():
    done = run_script(
        """
        import os, headrace
        with headrace.Node() as publisher, headrace.Node(join=publisher.endpoint) as subscriber:
            events = subscriber.subscribe("a")
            publisher.wait_listener("a", 20)
            def send(byte):
                publisher.publish("a", payload=byte * 2**20)
                return events.next(20)
            while not subscriber.metrics()["headrace_events_shared_total"].value:
                event = send(b"a")
            wait, go = os.pipe()
            if os.fork() == 0:
                os.read(wait, 1)
                os._exit(0 if event.payload == b"a" * 2**20 else 1)
            del event
            for _ in range(30):
                send(b"b")
            os.write(go, b"!")
            assert os.wait()[1] == 0
        """
    )
    assert done.returncode == 0, done.stderr


def test_a_written_view_keeps_its_bytes_after_its_node_has_closed():
    with headrace.Node() as publisher:
        with headrace.Node(join=publisher.endpoint) as subscriber:
            events = subscriber.subscribe("a")
            start_sharing(publisher, subscriber)
            publisher.wait_listener("a", 20)
            publisher.publish("a", payload=b"a" * SIZE)
            array = numpy.frombuffer(events.next(20).view, "u1")
            ctypes.memset(array.ctypes.data, ord("b"), 10)
        for _ in range(5):  # A loan takes the first free block.
            memoryview(publisher.loan(SIZE))[:] = b"c" * SIZE
        assert array.tobytes() == b"b" * 10 + b"a" * (SIZE - 10)
