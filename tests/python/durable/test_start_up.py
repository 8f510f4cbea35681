"""A node that has just started loses no durable event, and says what it waits for."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import headrace
import pytest
from durable_site import Heard, Site, listen, send
from processes import closed_port
from waiting import wait_for


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as opened:
        yield opened


@pytest.fixture
def nobody():
    """An address at which no node answers."""
    return f"tcp://127.0.0.1:{closed_port()}"


def test_new_publishers_lose_none_of_their_first_events(site):
    bank = site.open("bank")
    heard = listen(bank)

    def start(number):
        send(site.open(f"shop{number}", join=bank.endpoint), number)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(start, range(8)))
    wait_for(lambda: len(heard) == 8)
    assert sorted(heard.numbers) == list(range(8))


@pytest.mark.slow
def test_an_event_after_wait_listener_reaches_the_new_registration(site):
    hub = site.open("hub")
    shop = site.open("shop", hub)
    for number in range(6):
        heard = Heard()
        site.open(f"bank{number}", join=hub.endpoint).register(f"t{number}", heard, durable="bill")
        shop.wait_listener(f"t{number}", 20)
        send(shop, number, topic=f"t{number}")
        heard.expect(number)


def test_a_written_off_node_names_the_remedy_and_loses_no_event(site, caplog):
    hub = site.open("hub")
    shop = site.open("shop", hub)
    record = f"$store.{shop.id}"
    wait_for(lambda: hub.settings.get(record))
    shop.close()
    hub.settings[record] = False
    heard = listen(hub)
    shop = site.open("shop", hub)
    wait_for(lambda: f"headrace settings remove '{record}'" in caplog.text)
    send(shop, 1)
    del hub.settings[record]
    heard.expect(1)


@pytest.mark.slow
@pytest.mark.parametrize("has_store", [True, False])
def test_a_schedule_that_times_out_names_the_seeds_that_are_down(site, nobody, has_store):
    first = site.open("first", join=nobody)
    caller = first if has_store else site.open("guest", first, data=None)
    with pytest.raises((headrace.Timeout, headrace.OutcomeUnknown)) as raised:
        caller.schedules.set("nightly", "0 3 * * *", job="report", timeout=2.5)
    told = str(raised.value)
    assert f"none of the nodes in `join` has answered ({nobody})" in told
