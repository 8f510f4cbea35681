"""Best-effort events through the gateway, and its streams of server-sent events."""

import json
import time
from datetime import datetime
from urllib.parse import urlencode

import headrace
import pytest
from gateways import Gateway, add_token
from processes import DEADLINE, Daemon, reserved_endpoint, run
from waiting import wait_for


def subscribe(caller, topic, **query):
    return caller.open("/v1/events?" + urlencode({"topic": topic, **query}))


def receive(stream):
    """Returns the type and the data of the next event, as a browser's EventSource reads them."""
    fields, deadline = {"event": "message"}, time.monotonic() + DEADLINE
    while (line := stream.line()) != "\n" or "data" not in fields:
        assert line and time.monotonic() < deadline, "the stream has no further event"
        name, _, value = line.partition(":")
        fields[name] = value.strip()
    return fields["event"], json.loads(fields["data"])


def event_is_heard(client, topic):
    return client.publish(topic).destinations > 0


@pytest.fixture(scope="module")
def client(store):
    with headrace.connect(store.endpoint) as connected:
        yield connected


def test_an_event_reaches_python(shop, client):
    trace = {"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}
    body = {"topic": "out", "params": {"b": {"$bytes": "/w=="}}, "payload": "ü"}
    with client.subscribe("out") as events:
        answer = shop.call("/v1/events", body | {"headers": {"h": "v"}}, headers=trace)
        event = events.next(DEADLINE)
    assert answer == {"id": event.id, "destinations": 1, "dropped": 0}
    assert (event.params, event.payload) == ({"b": b"\xff"}, "ü".encode())
    assert event.headers == trace | {"h": "v"}


def test_a_stream_has_each_event_from_its_status_until_it_is_closed(shop, client):
    with subscribe(shop, "in") as stream, client.subscribe("in") as native:
        assert stream.response.headers.get_content_type() == "text/event-stream"
        assert stream.response.headers["X-Accel-Buffering"] == "no"
        for payload, shown in [
            (b"a\r\n\ndata: b", {"payload": "a\r\n\ndata: b"}),
            (b"\xff", {"payload_base64": "/w=="}),
        ]:
            client.publish("in.a", {"n": 2**64 - 1, "b": b"\xff"}, payload, headers={"h": "v"})
            (kind, data), event = receive(stream), native.next(DEADLINE)
            sent = datetime.fromisoformat(data.pop("time").replace("Z", "+00:00"))
            assert (kind, sent) == ("message", event.time)
            assert data.pop("params") == {"n": 2**64 - 1, "b": {"$bytes": "/w=="}}
            same = ("topic", "headers", "node", "id", "seq")
            assert data == shown | {name: getattr(event, name) for name in same}
    wait_for(lambda: not event_is_heard(client, "in"))


def test_a_pattern_and_a_selector_choose_the_events(shop, client):
    with subscribe(shop, "room.*.heat", where="n > 1 AND unit = '°C+'") as stream:
        for n, topic in enumerate(["a.heat", "b.heat", "a.heat", "a.light", "b.heat"]):
            client.publish(f"room.{topic}", {"n": n, "unit": "°C+"})
        assert [receive(stream)[1]["params"]["n"] for _ in range(2)] == [2, 4]


def test_an_event_can_be_retained(shop, client):
    shop.call("/v1/events", {"topic": "door", "payload": "open", "retain": True})
    with client.subscribe("door", latest=True) as events:
        assert events.next(DEADLINE).payload == b"open"
    with subscribe(shop, "door", latest="true") as stream:
        assert receive(stream)[1]["payload"] == "open"


def test_no_library_splits_a_line_of_either_stream(shop):
    text = "Müller" + "".join(c for c in map(chr, range(0x2100)) if len(f"a{c}b".splitlines()) > 1)
    with subscribe(shop, "lines") as events, shop.work("lines") as work:
        shop.call("/v1/events", {"topic": "lines", "params": {text: text}, "payload": text})
        shop.add("lines", params={text: text}, payload=text)
        for stream in events, work:
            assert stream.response.headers.get_content_charset() == "utf-8"
            (line,) = next(one for one in iter(stream.line, "") if "params" in one).splitlines()
            data = json.loads(line.removeprefix("data:"))
            assert (data["params"], data["payload"]) == ({text: text}, text)
        shop.report(data, outcome="succeeded")


@pytest.mark.ci
def test_events_wait_for_a_reader_that_is_busy_with_a_large_event(shop, client):
    with subscribe(shop, "camera") as stream:
        for n in range(8):
            client.publish("camera", {"n": n}, b"" if n % 2 else b"\xff" * 2**21)
        assert [receive(stream)[1].get("params") for _ in range(8)] == [{"n": n} for n in range(8)]


def test_a_job_action_brings_durable_events_to_a_worker(shop, store):
    run(
        "register",
        "add",
        "order.paid",
        "job",
        "to=shop.ship",
        "durable=ship",
        "--node",
        store.endpoint,
    )
    event = {"topic": "order.paid", "params": {"order": 17}, "payload": "text"}
    shop.call("/v1/events", event | {"durable": True, "require": 1})
    with shop.work("shop.ship") as stream:
        line = stream.next()
        shop.report(line, outcome="succeeded")
    assert (line["params"], line["payload"]) == ({"order": 17}, "text")


@pytest.mark.ci
def test_an_idle_stream_gets_comments(shop):
    with subscribe(shop, "idle") as stream:
        assert stream.line().startswith(":")


@pytest.mark.ci
def test_an_event_may_be_larger_than_the_limit_for_slow_readers(shop, client):
    with subscribe(shop, "wide") as stream:
        client.publish("wide", payload=b"x" * 2**21)
        assert len(receive(stream)[1]["payload"]) == 2**21


@pytest.mark.ci
def test_a_stalled_reader_delays_no_other_reader_and_learns_its_gaps(shop, client):
    count = 250  # 31 MiB, which exceeds the buffers of the gateway and of the kernel.
    with subscribe(shop, "flood") as stalled, subscribe(shop, "flood") as reader:
        for n in range(count):
            client.publish("flood", {"n": n}, b"x" * 2**17)
            assert receive(reader)[1]["params"] == {"n": n}
        received = dropped = 0
        while received + dropped < count:
            kind, data = receive(stalled)
            if kind == "gap":
                dropped += data["dropped"]
            else:
                assert data["params"] == {"n": received + dropped}
                received += 1
        assert dropped > 0 and received + dropped == count
        client.publish("flood", {"n": count})
        assert receive(stalled)[1]["params"] == {"n": count}


@pytest.mark.ci
def test_a_stream_outlives_a_restart_of_the_node(tmp_path):
    endpoint, tokens = reserved_endpoint(), tmp_path / "tokens.toml"
    secret = add_token(tokens, "shop")
    with (
        Daemon("--data", tmp_path / "store", listen=endpoint) as first,
        Gateway(tokens, endpoint) as gateway,
        subscribe(gateway.caller(secret), "news") as stream,
    ):
        first.stop()
        with Daemon("--data", first.data, listen=endpoint), headrace.connect(endpoint) as client:
            wait_for(lambda: event_is_heard(client, "news"))
            assert receive(stream)[1]["topic"] == "news"
