"""The futures of a client, and the calls that never block on a client or a node."""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

import concurrent.futures
import gc
import os
import threading
import weakref

import headrace
import pytest
from client_site import client, hub, site, wait_until_heard, worker  # noqa: F401
from waiting import wait_for

MOST_FUTURES = 12_288


@pytest.fixture(params=["client", "node"])
def host(request, client, worker):
    wait_until_heard(client, "double")
    return client if request.param == "client" else worker


def test_jobs_are_added_and_read_without_blocking(host):
    job = host.jobs._add_later("double", {"n": 1}, priority=7).result(30)
    many = host.jobs._add_many_later([{"topic": "double", "params": {"n": 2}}] * 2).result(30)
    assert [one.result(30) for one in (job, *many)] == [2, 4, 4]
    assert host.jobs._add_many_later([]).result(30) == []
    assert job._info_later().result(30).priority == 7
    assert host.jobs._get_later(job.id).result(30).result == 2
    assert type(host.jobs._get_later("f" * 32).exception(30)) is headrace.NotFound


def test_events_and_requests_are_sent_without_blocking(host):
    assert host._request_later("double", {"n": 1}, timeout=30).result(30).params == {"n": 2}
    (reply,) = host._request_all_later("double", {"n": 2}, timeout=30).result(30)
    assert reply.params == {"n": 4}
    assert type(host._request_later("nobody").exception(30)) is headrace.NotFound
    assert host._publish_durable_later("order", require=0, id="a" * 32).result(30).id == "a" * 32


def test_a_client_publishes_without_blocking(client):
    with client.subscribe("later") as events:
        assert type(client._publish_later("later", {"n": 1}).result(30)) is headrace.Published
        assert events.next(30).params == {"n": 1}


def test_a_cancelled_request_releases_its_future(node):
    open_requests = []
    node.register("slow", lambda event: (event.reply_later(), open_requests.append(event)))
    with headrace.connect(node.endpoint) as connected:
        for asker in (node, connected) * 20:
            future = asker._request_later("slow", timeout=3600)
            alive = weakref.ref(future)
            assert future.cancel()
            del future
            assert alive() is None


def test_an_open_request_fails_when_its_node_closes(node):
    open_requests = []
    node.register("slow", lambda event: (event.reply_later(), open_requests.append(event)))
    future = node._request_later("slow", timeout=3600)
    wait_for(lambda: open_requests)
    node.close()
    assert isinstance(future.exception(30), headrace.Error)


def test_a_call_without_room_returns_none(site):
    payload = bytes(16 << 20)
    with headrace.connect(site.endpoint, timeout=3600) as connected:
        connected.metrics()  # A first dial to a frozen node would fail the calls after 3 s.
        with site.frozen():
            begun = [connected.jobs._add_later("large", payload=payload) for _ in range(5)]
            assert begun[0] is not None
            assert begun[-1] is None
            connected.close(drain=0)
    assert type(begun[0].exception(30)) is headrace.OutcomeUnknown


def test_closing_fails_a_call_that_was_never_sent(site):
    with headrace.connect(site.endpoint, timeout=3600) as connected, site.frozen():
        unsent = connected.jobs._add_later("small")
        connected.close(drain=0)
    assert type(unsent.exception(30)) is headrace.Closed


def test_futures_need_no_threads_and_cancelled_ones_make_room(client):
    job = client.jobs.submit("unconsumed").result(30)
    threads = len(os.listdir("/proc/self/task"))
    futures = [job.future() for _ in range(MOST_FUTURES)]
    assert len(os.listdir("/proc/self/task")) <= threads + 10
    with pytest.raises(headrace.Full, match=str(MOST_FUTURES)):
        job.future()
    assert job.info(timeout=30).state == "QUEUED"

    alive = weakref.ref(futures[0])
    assert all(future.cancel() for future in futures)
    del futures
    gc.collect()
    assert alive() is None
    last = job.future()
    client.jobs.stop(job.id)
    assert type(last.exception(30)) is headrace.JobFailed


def test_the_node_drops_the_waits_of_cancelled_futures(site):
    def open_calls():
        return connected.metrics()["headrace_calls_pending"].value

    with headrace.connect(site.endpoint) as connected:
        job = connected.jobs.add("unconsumed")
        idle = 1  # The call for the metrics counts itself.
        futures = [job.future() for _ in range(50)]
        wait_for(lambda: open_calls() > idle)
        for future in futures:
            future.cancel()
        wait_for(lambda: open_calls() == idle, timeout=9)  # Abandoned waits expire after 10 s.


def test_a_done_callback_may_call_and_close_its_client(client):
    seen = concurrent.futures.Future()

    def use_client(_):
        state = job.info().state
        client.close()
        seen.set_result((state, threading.current_thread()))

    job = client.jobs.add("unconsumed")
    job.future().add_done_callback(use_client)
    with headrace.connect(client.endpoint) as other:
        other.jobs.stop(job.id)
    state, thread = seen.result(30)
    assert state == "STOPPED"
    assert thread is not threading.current_thread()


def test_closing_ends_waits_and_refuses_later_calls(client):
    jobs = client.jobs
    job = jobs.add("unconsumed")
    future = job.future()
    events = client.subscribe("quiet")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(job.result)
        client.close()
        assert type(waiting.exception(30)) is headrace.Closed
    assert type(future.exception(30)) is headrace.Closed
    assert list(events) == []
    for call in (job.info, lambda: jobs.add("a"), client.members):
        with pytest.raises(headrace.Closed, match="the client is closed"):
            call()
