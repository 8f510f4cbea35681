"""A client offers the calls of a node, with the same classes and errors."""

# ruff: noqa: F811 - Tests name the imported fixtures as parameters.

import concurrent.futures
import gc
import threading

import headrace
import pytest
from client_site import client, hub, wait_until_heard, worker  # noqa: F401
from waiting import wait_for


def test_jobs_are_added_and_their_results_returned(client, worker):
    added = client.jobs.add("double", {"n": 1}, level="os")
    submitted = client.jobs.submit("double", {"n": 2}).result(30)
    many = client.jobs.add_many([{"topic": "double", "params": {"n": n}} for n in (3, 4)])

    assert type(added) is headrace.JobHandle
    assert (added.level, submitted.level) == ("os", "disk")
    assert [job.result(30) for job in (added, submitted, *many)] == [2, 4, 6, 8]
    assert added.future().result(30) == 2
    assert client.jobs.handle(submitted.id).result() == 4
    assert added.info().state == client.jobs.get(added.id).state == "SUCCEEDED"


def test_jobs_are_found_and_changed(client):
    job = client.jobs.add("idle", payload=b"data", unique="one")
    again = client.jobs.add("idle", unique="one")
    assert (again.id, again.existed, job.existed) == (job.id, True, False)
    assert client.jobs.payload(job.id) == b"data"
    assert [info.id for info in client.jobs.find(topic="idle")] == [job.id]
    assert client.jobs.count(topic="idle") == 1
    with pytest.raises(headrace.Timeout, match="still QUEUED"):
        job.result(timeout=0)

    future = job.future()
    assert client.jobs.stop(job.id)
    with pytest.raises(headrace.JobFailed) as failed:
        future.result(30)
    assert (failed.value.id, failed.value.state) == (job.id, "STOPPED")

    assert client.jobs.retry(job.id).info().state == "QUEUED"
    client.jobs.remove(job.id)
    for call in (job.info, job.result, lambda: job.future().result(30)):
        with pytest.raises(headrace.NotFound):
            call()


def test_a_batch_beyond_the_limit_is_refused_whole(client):
    with pytest.raises(headrace.Invalid, match=r"the 5 jobs have 76 MiB, .* is 64 MiB"):
        client.jobs.add_many([{"topic": "large", "payload": bytes(15 << 20)}] * 5)
    assert client.jobs.count(topic="large") == 0


@pytest.mark.parametrize(
    ("count", "size"),
    [
        (20, 300_000),
        pytest.param(4, 16 << 20, marks=pytest.mark.slow),
        pytest.param(100_000, 660, marks=pytest.mark.regular),
    ],
)
@pytest.mark.parametrize("is_forwarded", [False, True])
def test_a_batch_may_have_64_mib_of_any_jobs(pair, count, size, is_forwarded):
    with headrace.connect(pair[is_forwarded].endpoint) as client:
        first = client.jobs.add("large", unique="one")
        batch = [{"topic": "large", "payload": bytes(size)}] * (count - 1)
        *added, again = client.jobs.add_many([*batch, batch[0] | {"unique": "one"}], timeout=None)
        assert (again.id, again.existed) == (first.id, True)
        assert client.jobs.count(topic="large") == count
        assert client.jobs.payload(added[-1].id) == bytes(size)


def test_queues_schedules_and_settings_belong_to_the_cluster(client, worker):
    client.queues["mail"].set(topics="mail.>")
    client.schedules.set("nightly", "0 3 * * *", job="mail.digest")
    client.settings["color"] = "blue"

    assert "mail" in list(worker.queues)
    assert worker.settings["color"] == client.settings["color"] == "blue"
    assert "nightly" in client.schedules
    assert client.schedules["nightly"].run().info().queue == "mail"


def test_members_and_metrics_do_not_include_the_client(client, worker):
    wait_for(lambda: {member.name for member in client.members()} == {"hub", "worker"})
    assert all(type(metric) is headrace.Metric for metric in client.metrics().values())
    assert client.metrics("worker")


def test_a_subscription_receives_the_events_that_pass_its_filter(client):
    with client.subscribe("sensor", where="celsius > 40") as events:
        client.publish("sensor.hall", {"celsius": 20})
        client.publish("sensor.attic", {"celsius": 45}, b"x", timeout=None, headers={"a": "b"})
        event = events.next(30)
        assert (event.topic, event.payload, event.headers) == ("sensor.attic", b"x", {"a": "b"})
    assert list(events) == []


def test_what_needs_a_node_is_refused(client):
    with pytest.raises(headrace.Invalid, match=r"headrace\.Node"):
        client.subscribe("sensor", print)
    with pytest.raises(headrace.Invalid, match="local"):
        client.publish("sensor", local=True)


def test_requests_are_answered(client, worker):
    wait_until_heard(client, "double")
    assert client.request("double", {"n": 4}, timeout=30).params == {"n": 8}
    assert [one.params for one in client.request_all("double", {"n": 5}, timeout=30)] == [{"n": 10}]
    with pytest.raises(headrace.NotFound):
        client.request("nobody")


def test_durable_events_and_transactions_are_stored_by_the_node(node):
    received = []
    node.register("order", lambda event: received.append(event.params["n"]), durable="billing")
    with headrace.connect(node.endpoint) as client:
        assert client.publish("order.paid", {"n": 1}, durable=True, require=1).destinations == 1
        with client.transaction() as tx:
            tx.publish("order.paid", {"n": 2})
            job = tx.add("invoice")
        assert node.jobs.get(job).topic == "invoice"
        assert {one.name for one in client.outbox.info().destinations} == {"billing"}
    wait_for(lambda: received == [1, 2])


def test_many_threads_share_one_client_from_its_first_use(client, worker):
    start = threading.Barrier(8)

    def run(first):
        start.wait(30)
        return [client.jobs.add("double", {"n": first + n}).result(30) for n in range(5)]

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        results = [value for part in pool.map(run, range(0, 40, 5)) for value in part]
    assert results == list(range(0, 80, 2))


def test_handles_and_futures_keep_a_dropped_client_open(hub, worker):
    future = headrace.connect(hub.endpoint).jobs.submit("double", {"n": 21})
    gc.collect()
    job = future.result(30)
    del future
    gc.collect()
    assert job.result(30) == 42
