"""Evaluators by name as the manual promises them: who evaluates, and what is sent."""

from __future__ import annotations

import asyncio
import json
import logging
import threading
from datetime import datetime, timezone

import headrace
import pytest
from commands import at
from durable_site import Heard, plain
from expectations import records
from headrace import Evaluator, aio
from job_support import DEADLINE, joined
from processes import Daemon, Program, run
from registrations import kept, lines_of, register, table
from waiting import wait_for


class Above(list):
    """An evaluator that keeps what it was asked: the event's `n`, and its own `limit`."""

    def __init__(self, *nodes):
        super().__init__()
        for node in nodes:
            node.offer_evaluator("above", self)

    def __call__(self, event, limit):
        self.append((event.params["n"], limit))
        return event.params["n"] > limit


def above(limit):
    return Evaluator("above", limit=limit)


def known(node, *publishers):
    """Until these know all that it has registered so far."""
    topic = f"mark.n{len(node.registrations())}.{node.id}"
    node.register(topic, lambda event: event.reply())
    for one in publishers:
        one.wait_listener(topic, DEADLINE)


def publish(node, *numbers, topic="t", **options):
    """To how many nodes each went."""
    return [node.publish(topic, {"n": n}, **options).destinations for n in numbers]


def counters(node, heard_at="t"):
    return next(one for one in node.registrations() if one.topic == heard_at)


@pytest.fixture
def two():
    with headrace.Node(name="truck") as truck, joined(truck, name="depot") as depot:
        yield truck, depot


@pytest.mark.parametrize("phase", [True, False])
@pytest.mark.parametrize("offers", ["publisher", "registrar", "both"])
def test_each_event_is_evaluated_once_and_at_its_publisher_if_that_can(two, offers, phase):
    truck, depot = two
    there = Above(*[truck][: offers != "registrar"])
    here = Above(*[depot][: offers != "publisher"])
    heard = plain(depot, "t", evaluate=above(5), phase=phase)
    known(depot, truck)
    numbers = [1, 9, 2, 8] if phase else [9, 1, 8, 2]
    sent = publish(truck, *numbers)
    heard.expect(*numbers[1::2])
    asked = [(n, 5) for n in numbers]
    if offers == "registrar":
        assert (sent, there, here) == ([1, 1, 1, 1], [], asked)
    else:
        assert (sent, there, here) == ([0, 1, 0, 1], asked, [])
        assert counters(depot).offered == 2


def test_within_one_node_each_event_is_evaluated_once(node):
    asked = Above(node)
    heard = plain(node, "t", evaluate=above(5))
    publish(node, 1, 9)
    publish(node, 2, 8, local=True)
    node.try_publish("t", {"n": 7})
    heard.expect(9, 8, 7)
    assert asked == [(n, 5) for n in (1, 9, 2, 8, 7)]


def test_several_fences_at_several_nodes_get_their_own_and_equal_ones_are_asked_once(two):
    truck, depot = two
    asked = Above(truck)
    with joined(truck) as yard:
        low, high, same = (plain(depot, "t", evaluate=above(limit)) for limit in (2, 6, 6))
        rest = plain(depot, "t", evaluate=above(2), phase=False)
        far = plain(yard, "t", evaluate=above(6))
        known(depot, truck), known(yard, truck)
        assert publish(truck, 4, 1, 8) == [1, 1, 2]
        low.expect(4, 8), high.expect(8), same.expect(8), rest.expect(1), far.expect(8)
    assert sorted(asked) == [(n, limit) for n in (1, 4, 8) for limit in (2, 6)]


def test_an_event_that_comes_for_a_neighbour_is_not_given_to_a_fence_that_refused_it(two):
    truck, depot = two
    Above(truck)
    fenced, everything = plain(depot, "t", evaluate=above(5)), plain(depot, "t")
    known(depot, truck)
    publish(truck, 1, 9, headers={"by": "me"})
    everything.expect(1, 9), fenced.expect(9)
    assert [event.headers for event in everything] == [{"by": "me"}] * 2
    assert counters(depot).failed == 0


def test_publishers_with_and_without_it_serve_one_registration(two):
    truck, depot = two
    Above(truck)
    here = Above(depot)
    heard = plain(depot, "t", evaluate=above(5))
    with joined(truck) as van:
        known(depot, truck, van)
        assert publish(truck, 1, 6) == [0, 1]
        heard.expect(6)
        assert publish(van, 2, 7) == [1, 1]
        heard.expect(6, 7)
    assert here == [(2, 5), (7, 5)]


def test_it_is_asked_only_of_what_where_selects(two):
    truck, depot = two
    asked = Above(truck)
    heard = plain(depot, "t", where="n < 8", evaluate=above(5))
    known(depot, truck)
    assert publish(truck, 9, 1, 7) == [0, 0, 1]
    assert publish(truck, 6, topic="elsewhere") == [0]
    heard.expect(7)
    assert asked == [(1, 5), (7, 5)]


def test_it_sees_the_whole_event_and_its_parameters_on_the_publisher_s_thread(two):
    truck, depot = two
    params = dict(name="Zoë", corners=[[1.5, 2], [3, 4]], raw=b"\0 @", none=None, deep={"a": True})
    params["since"] = datetime(2026, 1, 2, tzinfo=timezone.utc)
    seen = []

    @truck.evaluator("fence.polygon")
    def polygon(event, /, **given):
        seen.append((event, given, threading.current_thread()))
        return "anything true"

    heard = plain(depot, "t", evaluate=Evaluator("fence.polygon", **params))
    known(depot, truck)
    truck.publish("t.below", {"n": 1}, b"load", headers={"by": "me"})
    heard.expect(1)
    ((event, given, thread),) = seen
    assert (given, thread) == (params, threading.current_thread())
    assert (event.topic, event.params, event.payload) == ("t.below", {"n": 1}, b"load")
    assert (event.headers, event.node) == ({"by": "me"}, truck.id)
    assert callable(polygon)


def test_a_name_alone_will_do_and_an_offer_may_come_late_and_be_replaced(two):
    truck, depot = two
    with depot.subscribe("t", evaluate="pick") as taken:
        known(depot, truck)
        truck.offer_evaluator("pick", lambda event: event.params["n"] % 2)
        assert publish(truck, 1, 2) == [1, 0]
        truck.offer_evaluator("pick", lambda event: not event.params["n"] % 2)
        assert publish(truck, 3, 4) == [0, 1]
        assert [taken.next(DEADLINE).params["n"] for _ in range(2)] == [1, 4]


def test_it_is_asked_no_more_when_its_registration_has_ended(two):
    truck, depot = two
    asked = Above(truck)
    registration = depot.register("t", print, evaluate=above(5))
    truck.wait_listener("t", DEADLINE)
    registration.unregister()
    wait_for(lambda: truck.match_count("t") == 0)
    assert (publish(truck, 9), asked) == ([0], [])


def test_it_may_use_its_node(two):
    truck, depot = two

    @truck.evaluator("noted")
    def noted(event):
        return truck.publish("note", event.params).destinations

    notes, heard = plain(depot, "note"), plain(depot, "t", evaluate="noted")
    known(depot, truck)
    publish(truck, 1)
    notes.expect(1), heard.expect(1)


def test_what_it_refuses_goes_up_the_tree_as_what_where_refuses(two):
    truck, depot = two
    Above(truck)
    heard = {
        topic: (plain(depot, f"{topic}.x", **terms), plain(depot, topic))
        for topic, terms in [("by_where", {"where": "n > 5"}), ("by_name", {"evaluate": above(5)})]
    }
    known(depot, truck)
    for topic, (fenced, parent) in heard.items():
        publish(truck, 1, 9, topic=f"{topic}.x")
        publish(truck, 0, topic=topic)
        fenced.expect(9)
        wait_for(lambda parent=parent: 0 in parent.numbers)
    assert heard["by_name"][1].numbers == heard["by_where"][1].numbers


@pytest.mark.parametrize("offers", ["publisher", "registrar"])
def test_a_request_is_answered_by_the_one_whose_fence_takes_it(two, offers):
    truck, depot = two
    Above(truck if offers == "publisher" else depot)
    for limit in (3, 6):
        depot.register("t", lambda e, by=limit: e.reply({"by": by}), evaluate=above(limit))
    known(depot, truck)
    assert truck.request("t", {"n": 4}, timeout=DEADLINE).params == {"by": 3}
    replies = truck.request_all("t", {"n": 9}, timeout=DEADLINE)
    assert sorted(reply.params["by"] for reply in replies) == [3, 6]
    with pytest.raises(headrace.NotFound):
        truck.request("t", {"n": 1}, timeout=DEADLINE)


def test_retained_events_from_before_are_evaluated_at_the_registration(two):
    truck, depot = two
    Above(truck)
    here = Above(depot)
    publish(truck, 1, topic="t.a", retain=True)
    publish(truck, 9, topic="t.b", retain=True)
    heard = plain(depot, "t", evaluate=above(5), latest=True)
    heard.expect(9)
    wait_for(lambda: sorted(here) == [(1, 5), (9, 5)])


def test_an_event_that_all_refuse_is_retained_all_the_same(two):
    truck, depot = two
    Above(truck)
    plain(depot, "t", evaluate=above(5))
    known(depot, truck)
    assert publish(truck, 1, retain=True) == [0]
    plain(depot, "t", latest=True).expect(1)


def test_durable_events_are_evaluated_at_the_registration(pair):
    owner, other = pair
    there, here = Above(owner), Above(other)
    heard = plain(other, "t", evaluate=above(5))
    known(other, owner)
    publish(owner, 1, 9, durable=True, require=0)
    heard.expect(9)
    assert (there, here) == ([], [(1, 5), (9, 5)])


def test_events_of_clients_are_evaluated_at_the_registration(two):
    truck, depot = two
    Above(depot)
    heard = plain(depot, "t", evaluate=above(5))
    known(depot, truck)
    for n in (1, 9):
        run("pub", "t", "-p", f"n:={n}", *at(truck))
    heard.expect(9)


def test_when_it_raises_at_the_publisher_the_registration_s_node_decides(two, caplog):
    truck, depot = two
    truck.offer_evaluator("above", lambda event, limit: 1 / 0)
    Above(depot)
    heard = plain(depot, "t", evaluate=above(5))
    known(depot, truck)
    assert publish(truck, 1, 2, 9) == [1, 1, 1]
    heard.expect(9)
    wait_for(lambda: records(caplog, logging.WARNING))
    (warning,) = records(caplog, logging.WARNING)
    assert warning.startswith("truck: evaluator above") and "ZeroDivisionError" in warning


@pytest.mark.parametrize("phase", [True, False])
def test_when_it_raises_at_both_no_callback_runs_and_each_logs_once(two, caplog, phase):
    truck, depot = two
    Above(truck, depot)
    heard = plain(depot, "t", evaluate=above(5), phase=phase)
    known(depot, truck)
    good = 9 if phase else 1
    publish(truck, "no number", "nor this", good)
    heard.expect(good)
    wait_for(lambda: len(records(caplog, logging.WARNING)) >= 2)
    warnings = sorted(records(caplog, logging.WARNING))
    assert [one.split(":")[0] for one in warnings] == ["depot", "truck"]
    assert all("TypeError" in one for one in warnings)
    assert counters(depot).failed == 2


@pytest.mark.slow
def test_where_nobody_offers_it_events_are_passed_over_counted_and_logged(two, caplog):
    truck, depot = two
    heard = [plain(depot, "t", evaluate="typo", phase=phase) for phase in (True, False)]
    known(depot, truck)
    wait_for(lambda: publish(truck, 1) and all(one.failed for one in depot.registrations()[:2]))
    wait_for(lambda: records(caplog, logging.WARNING))
    (warning,) = records(caplog, logging.WARNING)
    assert "evaluator typo is not offered on this node" in warning
    assert heard == [[], []]


def test_beyond_256_sets_of_parameters_the_registration_s_node_decides(two):
    truck, depot = two
    there, here = Above(truck), Above(depot)
    heard = Heard()
    for limit in range(257):
        depot.register("t", heard, evaluate=above(limit))
    known(depot, truck)
    publish(truck, 300)
    heard.expect(*[300] * 257)
    assert (len(there), len(here)) == (256, 1)


def test_parameters_of_nearly_3000_bytes_reach_the_publisher(two):
    truck, depot = two
    truck.offer_evaluator("long", lambda event, text: event.params["n"] == len(text))
    heard = plain(depot, "t", where="n > 0", evaluate=Evaluator("long", text="x" * 2990))
    known(depot, truck)
    assert publish(truck, 1, 2990) == [0, 1]
    heard.expect(2990)


@pytest.mark.parametrize(
    ("terms", "words"),
    [
        (dict(every=1), "every"),
        (dict(count=1), "count"),
        (dict(group="g"), "group"),
        (dict(durable="d"), "durable"),
        (dict(phase=False, where="n > 1"), "where"),
        (dict(evaluate=""), "name"),
        (dict(evaluate="two words"), "two words"),
        (dict(evaluate="n > 5"), "name"),
        (dict(evaluate=Evaluator("a.*")), "name"),
        (dict(evaluate=Evaluator("a", text="x" * 3000)), "3000"),
        (dict(evaluate=None, where="@above 80 n > 1"), "column"),
    ],
)
def test_a_registration_that_cannot_be_is_told_why(node, terms, words):
    with pytest.raises(headrace.Invalid, match=words):
        node.register("t", print, **{"evaluate": above(5), **terms})
    assert node.registrations() == []


def test_an_offer_that_cannot_be_is_told_why(node):
    async def never(event):
        return False

    with pytest.raises(headrace.Invalid, match="async"):
        node.offer_evaluator("a", never)
    for name in ("", "two words", "x" * 256):
        with pytest.raises(headrace.Invalid, match="invalid evaluator name"):
            node.offer_evaluator(name, print)
    with pytest.raises(headrace.Invalid, match="fn"):
        node.offer_evaluator("a", "no function")
    with pytest.raises(headrace.Invalid, match="name"):
        node.evaluator(print)  # the decorator without its name
    with pytest.raises(headrace.Invalid, match="set"):
        node.register("t", print, evaluate=Evaluator("a", among={1, 2}))
    node.close()
    with pytest.raises(headrace.Closed):
        node.offer_evaluator("a", print)


def test_a_client_names_an_evaluator_that_runs_at_the_publisher(two):
    truck, depot = two
    Above(truck)
    with headrace.connect(depot.endpoint) as client:
        events = client.subscribe("t", evaluate=above(5))
        truck.wait_listener("t", DEADLINE)
        assert publish(truck, 1, 9) == [0, 1]
        assert events.next(DEADLINE).params == {"n": 9}
        with pytest.raises(headrace.Invalid, match="runs no functions"):
            client.subscribe("t", evaluate=print)
        with pytest.raises(headrace.Invalid, match="group"):
            client.subscribe("t", evaluate="above", group="g")


def test_the_node_of_an_async_client_evaluates_the_events_of_clients(node):
    async def first():
        client = aio.connect(node.endpoint)
        async with client, client.subscribe("t", evaluate=above(5)) as events:
            for n in (1, 9):
                await client.publish("t", {"n": n})
            return await anext(events)

    Above(node)
    assert asyncio.run(first()).params == {"n": 9}


def test_a_running_evaluator_does_not_block_the_node_when_its_client_unsubscribes(node):
    began, may_end = threading.Event(), threading.Event()
    node.offer_evaluator("slow", lambda event: began.set() or may_end.wait(2 * DEADLINE))
    with headrace.connect(node.endpoint) as client:
        with client.subscribe("t", evaluate="slow"):
            client.publish("t")
            assert began.wait(DEADLINE)
        wait_for(lambda: not node.registrations())
        assert client.members()
        may_end.set()


def test_the_command_sub_names_an_evaluator(node):
    Above(node)
    command = "sub", "t", "--json", "--count", "1", "-p", "limit:=5", *at(node)
    with Program(*command, "--evaluator", "above") as sub:
        node.wait_listener("t", DEADLINE)
        assert publish(node, 1, 9) == [0, 1]
        assert json.loads(sub.line())["params"] == {"n": 9}
    assert "need --evaluator" in run(*command, code=2).stderr
    assert "excludes" in run(*command, "--evaluator", "above", "--durable", "d", code=2).stderr
    assert "--unless" in run(*command, "--evaluator", "above", "--unless", "n = 1", code=2).stderr


def test_the_registrations_of_a_daemon_name_evaluators(tmp_path):
    file, log = tmp_path / "node.toml", tmp_path / "events.log"
    entry = table("t", action="log", file=log, name="high", evaluator="above")
    file.write_text(entry + "evaluator_params = { limit = 5 }")
    options = "--data", tmp_path / "data", "--config", file
    with Daemon(*options) as daemon:
        register(daemon, "u", "null", "evaluator=above", 'evaluator-params={"limit": 2}', "count=9")
        for wrong in ("evaluator-params=[]", "evaluator-params={", "durable=d", "group=g"):
            words = "register", "add", "u", "null", "evaluator=above", wrong, *at(daemon)
            assert "evaluator" in run(*words, code=2).stderr
        words = "register", "add", "u", "log", "file=refused.log", "evaluator=above", "group=g"
        assert "combined with `group`:" in run(*words, *at(daemon), code=2).stderr
        assert not list(tmp_path.rglob("refused.log"))
    with Daemon(*options) as daemon, joined(daemon) as truck:
        Above(truck)
        truck.wait_listener("t", DEADLINE), truck.wait_listener("u", DEADLINE)
        assert publish(truck, 4, 6) == publish(truck, 1, 4, topic="u") == [0, 1]
        wait_for(lambda: [row["acted"] for row in kept(daemon)] == [1, 1] and lines_of(log))
        assert [line["params"] for line in lines_of(log)] == [{"n": 6}]
        file.write_text(entry + "evaluator_params = { limit = 0 }")
        run("reload", *at(daemon))
        wait_for(lambda: publish(truck, 1) == [1])
        # The daemon offers no evaluator, so it skips the events of its clients.
        wait_for(lambda: run("pub", "u", *at(daemon)) and any(r["failed"] for r in kept(daemon)))
