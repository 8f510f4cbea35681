"""Durable events and jobs that commit together: in a transaction, or with a job."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import durable_site
import headrace
import pytest
from durable_site import (
    send,
    settle,
)

site, sites = durable_site.site, durable_site.sites


@pytest.fixture(params=["with a store", "without one"])
def ends(site, request):
    """A publisher, and the callback of its destination."""
    shop, _, heard = site.billing()
    return shop if request.param == "with a store" else site.open("till", shop, data=None), heard


def fill(tx, n=1):
    return tx.publish("order.paid", {"n": n}), tx.jobs.add("invoice.make")


def assert_nothing_was_stored(node, heard):
    send(node, 99)
    heard.expect(99)
    assert not list(node.jobs.find(topic="invoice.make"))


def test_all_is_stored_at_the_end_and_once(ends):
    node, heard = ends
    with node.transaction() as tx:
        event, job = fill(tx)
        assert_nothing_was_stored(node, heard)
    assert tx.commit() == tx.commit() == ([(event, "disk", 1, True, False)], [job])
    assert node.jobs.get(job).state == "QUEUED"
    with pytest.raises(headrace.Closed):
        fill(tx)
    send(node, 2)
    heard.expect(99, 1, 2)


def test_a_commit_that_ran_out_of_time_may_be_repeated(ends):
    node, heard = ends
    tx = node.transaction()
    for n in range(500):
        fill(tx, n)
    for _ in range(3):
        with contextlib.suppress(headrace.OutcomeUnknown, headrace.Timeout):
            tx.commit(timeout=0.001)
    tx.commit()
    send(node, 500)
    heard.expect(*range(501))
    assert len(list(node.jobs.find(topic="invoice.make", limit=2000))) == 500


def test_an_exception_stores_nothing(ends):
    with pytest.raises(KeyError), ends[0].transaction() as tx:
        fill(tx)
        raise KeyError
    with pytest.raises(headrace.Invalid):
        tx.commit()
    assert_nothing_was_stored(*ends)


def test_a_refused_part_spoils_all_even_if_it_is_caught(ends):
    for part in (
        lambda tx: tx.publish("a..b"),
        lambda tx: tx.publish("a", durable=False),
        lambda tx: tx.publish("a", colour="red"),
        lambda tx: tx.jobs.add("a", level="memory"),
    ):
        with pytest.raises(headrace.Invalid, match="nothing"), ends[0].transaction() as tx:
            fill(tx)
            with pytest.raises((headrace.Invalid, TypeError)):
                part(tx)
    assert_nothing_was_stored(*ends)


def test_what_the_store_refuses_takes_the_rest_with_it(ends):
    for part in (lambda tx: tx.publish("a", require=1), lambda tx: tx.jobs.add("a", queue="none")):
        with pytest.raises((headrace.NotFound, headrace.Invalid)), ends[0].transaction() as tx:
            fill(tx)
            part(tx)
    assert_nothing_was_stored(*ends)


def test_one_inside_another_is_refused(node):
    early = node.transaction()
    with node.transaction() as tx:
        with pytest.raises(headrace.Invalid, match="open already"):
            node.transaction()
        with pytest.raises(headrace.Invalid, match="open already"), early:
            pass
    assert tx.commit() == ([], [])


def test_threads_have_their_own_and_are_not_interleaved(site):
    shop, bank, heard = site.billing()
    together = threading.Barrier(4)

    def work(n):
        with shop.transaction() as tx:
            for _ in range(5):
                together.wait(20)
                fill(tx, n)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    settle(shop, bank)
    assert sorted(heard.numbers[i : i + 5] for i in range(0, 20, 5)) == [[n] * 5 for n in range(4)]


def test_threads_may_share_one(site):
    shop, bank, heard = site.billing()
    with shop.transaction() as tx, ThreadPoolExecutor(4) as pool:
        list(pool.map(fill, [tx] * 200, range(200)))
    settle(shop, bank)
    assert sorted(heard.numbers) == list(range(200))


def test_tasks_of_one_thread_have_their_own_and_a_cancelled_one_stores_nothing(site):
    shop, _, heard = site.billing()

    async def work(n):
        with shop.transaction() as tx:
            fill(tx, n)
            if n == 2:
                asyncio.current_task().cancel()
            await asyncio.sleep(0)

    async def main():
        await asyncio.gather(*map(work, (1, 2, 3)), return_exceptions=True)

    asyncio.run(main())
    heard.expect(1, 3)


@pytest.mark.slow
@pytest.mark.parametrize(("most", "size"), [(100_000, 0), (3, 10 << 20)])
def test_it_takes_up_to_its_limits(site, most, size):
    shop, _ = site.two()
    till, payload = site.open("till", shop, data=None), bytes(size)
    fits, over = till.transaction(), till.transaction()
    for tx in [fits, over] * most:
        tx.publish("a", payload=payload, require=0)
    assert len(fits.commit().events) == most
    with pytest.raises(headrace.Full):
        over.publish("a", payload=payload)
    with pytest.raises(headrace.Invalid):
        over.commit()


def test_a_job_publishes_only_with_the_attempt_that_succeeds(ends):
    node, heard = ends

    @node.consumer("pack")
    def pack(job):
        id = job.publish("order.packed", {"n": job.attempt})
        if job.attempt == 1:
            raise headrace.Retry("not yet", after=0.01)
        return id

    id = node.jobs.add("pack").result(20)
    heard.expect(2)
    assert heard[0].id == id


@pytest.mark.parametrize("options", [{"require": 2}, {"local": True}, {"id": "1" * 32}])
def test_a_job_whose_event_is_refused_fails_and_leaves_nothing(site, options):
    shop, _, heard = site.billing()

    @shop.consumer("pack")
    def pack(job):
        job.add("invoice.make")
        job.publish("order.packed")
        job.publish("order.packed", **options)

    with pytest.raises(headrace.JobFailed):
        shop.jobs.add("pack", max_attempts=1).result(20)
    assert_nothing_was_stored(shop, heard)
