"""Programs that connect over a link with a long round trip: far_away.py CHECK.

HEADRACE_ROUND_TRIP_MS changes the round trip, which is that of a geostationary satellite.
"""

import functools
import os
import sys

from machines import JOBS, Site, now, on_machines, say
from network import Network

# isort: split
from harness import main
from processes import run_script

ROUND_TRIP_MS = int(os.environ.get("HEADRACE_ROUND_TRIP_MS", "650"))
TOPIC = f"{JOBS}.far"


def far_away(site: Site, secure: bool) -> None:
    """A leaf and a member run jobs, and commands work unless their timeout is too short."""
    near, *others = site.machines
    if secure:
        credential = near.home / "far.cred"
        near.run("keygen", "far", "--output", str(credential))
        for machine in others:
            machine.variables["HEADRACE_CREDENTIAL"] = credential.read_text().strip()
    common = {"lan": False, "insecure": not secure}
    listen = {"listen": "tcp://*:7420"}
    store = near.resident(common | listen | {"data": str(near.data)}, add=[TOPIC])
    for machine, kind in zip(others, ({"leaf": True}, listen), strict=True):
        began = now()
        worker = machine.resident({**common, **kind, "join": near.endpoint}, work=[TOPIC])
        store.wait_results([worker.name], 0)
        say(f"a worker with {kind} has run a job after {now() - began:.1f} s")
        worker.stop()
        advice = {"member.join_failed", "leaf.join_failed", "leaf.store_unreachable"}
        assert not [line for line in worker.events["log"] if line["code"] in advice], worker.events
        assert not [line for line in store.events["log"] if "firewall" in line["text"]], (
            store.events
        )
    far = others[0]
    far.run("job", "add", "other", "--node", near.endpoint)
    far.run("members", "--node", f"tcp://{near.address}:1,{near.endpoint}")
    assert "no answer" not in far.attempt("status", "--node", near.endpoint).stderr
    for round_trips in (2.5, 3.5):  # A plain connection takes three, and its greeting one more.
        timeout = f"{round(round_trips * ROUND_TRIP_MS)}ms"
        hurried = far.attempt("status", "--node", near.endpoint, "--timeout", timeout)
        assert "the link is slow" in hurried.stderr, hurried


def first_events(site: Site) -> None:
    """The first event of a node or a client must wait for the connection of the data lane."""
    near, far, _ = site.machines
    credential = near.home / "far.cred"
    near.run("keygen", "far", "--output", str(credential))
    prefix = far.prefix(HEADRACE_CREDENTIAL=credential)
    near.daemon("--no-beacon")
    subscriber = near.start("subscriber", "sub", "news", "--count", "3")
    done = run_script(
        f"""
        import headrace, logging
        logging.basicConfig()
        node = headrace.Node(listen="tcp://*:7420", join="{near.endpoint}")
        headrace.connect("{near.endpoint}").publish("news")
        node.wait_listener("news", timeout=90)
        assert node.publish("news").dropped == 0
        node.publish("news", payload=bytes(1_000_000))
        node.close(90)
        """,
        prefix=prefix,
        timeout=200,
    )
    assert done.returncode == 0, done.stderr
    assert "is dead" not in done.stderr and "unconfirmed" not in done.stderr, done.stderr
    assert subscriber.wait() == 0


NETWORK = functools.partial(Network, nodes=3, delay_ms=ROUND_TRIP_MS // 2)
CHECKS = {
    "far_away_events": on_machines(first_events, NETWORK),
    "far_away_plain": on_machines(functools.partial(far_away, secure=False), NETWORK),
    "far_away_secure": on_machines(functools.partial(far_away, secure=True), NETWORK),
}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
