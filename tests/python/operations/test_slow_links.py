"""Transfers over a link of 2 Mbit/s, which take longer than the internal timeouts."""

import json
import sys
from subprocess import CompletedProcess

import pytest
from processes import run_command
from sandbox import Machine, lan, machine  # noqa: F401
from waiting import wait_for

pytestmark = pytest.mark.ci

STORE = "10.93.0.1:7420"
BYTES_PER_SECOND = 250_000
Link = list[Machine]


@pytest.fixture
def link(lan: Link) -> Link:  # noqa: F811
    """Two machines. The first runs a daemon."""
    lan[0].pair()
    for end in lan:
        limit = "tc qdisc add dev eth0 root tbf rate 2mbit burst 32k latency 200ms"
        run_command(limit.split(), prefix=end.enter)
    lan[0].daemon("store", "--lan")
    return lan


def sent_bytes(end: Machine) -> int:
    shown = run_command(["ip", "-s", "-j", "link", "show", "eth0"], prefix=end.enter)
    return json.loads(shown.stdout)[0]["stats64"]["tx"]["bytes"]


def python(end: Machine, *lines: str) -> CompletedProcess[str]:
    head = "import headrace, logging, threading; logging.basicConfig()"
    return end.run("-c", "\n".join([head, *lines]), program=sys.executable)


def run_one_job(end: Machine, size: int, drain: int) -> CompletedProcess[str]:
    return python(
        end,
        f"node = headrace.Node(join='{STORE}', leaf=True)",
        "ran = threading.Event()",
        f"node.consume('scan', lambda job: ran.set() or 'r' * {size})",
        "assert ran.wait(30)",
        f"node.close(drain={drain})",
    )


def long(*values: object) -> object:
    return pytest.param(*values, marks=pytest.mark.long)


@pytest.mark.parametrize(
    ("command", "seconds"), [("job add", 3), long("job add", 35), long("pub", 10)]
)
def test_a_command_sends_its_payload_once(link: Link, command: str, seconds: int) -> None:
    far, size = link[1], seconds * BYTES_PER_SECOND
    (far.home() / "payload").write_bytes(bytes(size))
    far.run(*command.split(), "scan", "--payload", "payload", "--node", STORE)
    assert size < sent_bytes(far) < 1.5 * size


@pytest.mark.long
@pytest.mark.parametrize("command", ["wait", "show"])
def test_a_command_gets_a_large_result_once(link: Link, command: str) -> None:
    (near, far), size = link, 12 * BYTES_PER_SECOND
    job = near.run("job", "add", "scan").stdout.strip()
    run_one_job(near, size, drain=30)
    shown = far.run("job", command, job, "--json", "--node", STORE)
    assert len(json.loads(shown.stdout)["result"]) == size
    assert sent_bytes(near) < 1.5 * size


@pytest.mark.parametrize(("seconds", "drain"), [(3, 40), long(12, 40), long(12, 1)])
def test_closing_delivers_a_result_or_warns(link: Link, seconds: int, drain: int) -> None:
    near, far = link
    job = near.run("job", "add", "scan").stdout.strip()
    closed = run_one_job(far, seconds * BYTES_PER_SECOND, drain)
    state = json.loads(near.run("job", "show", job, "--json").stdout)["state"]
    assert (state == "SUCCEEDED") == (drain > seconds)
    assert ("may run again" in closed.stderr) == (drain < seconds)


@pytest.mark.parametrize(("seconds", "drain"), [(30, 0), long(12, 40)])
def test_closing_delivers_an_event_or_warns(link: Link, seconds: int, drain: int) -> None:
    near, far = link
    subscriber = near.start("subscriber", "sub", "scan")
    closed = python(
        far,
        f"node = headrace.Node(lan=True, join='{STORE}')",
        "node.wait_listener('scan', timeout=30)",
        f"node.publish('scan', payload=bytes({seconds * BYTES_PER_SECOND}))",
        f"node.close(drain={drain})",
    )
    assert ("events for 1 node are unconfirmed" in closed.stderr) == (drain < seconds)
    if drain > seconds:
        wait_for(subscriber.stdout.lines)


@pytest.mark.long
@pytest.mark.parametrize("drain", [2, 50])
def test_a_closing_client_delivers_its_jobs_or_warns(link: Link, drain: int) -> None:
    closed = python(
        link[1],
        f"client = headrace.connect('{STORE}')",
        "jobs = client.jobs",
        f"adds = [jobs.submit('scan', payload=bytes({BYTES_PER_SECOND})) for _ in range(33)]",
        f"client.close(drain={drain})",
        "print(sum(future.exception() is None for future in adds))",
    )
    assert (int(closed.stdout) == 33) == (drain > 33)
    assert ("still sending" in closed.stderr) == (drain < 33)


@pytest.mark.long
def test_a_hand_over_outlasts_its_timeout_while_a_job_is_being_sent(link: Link) -> None:
    python(
        link[1],
        f"node = headrace.Node(data='leaving', lan=True, join='{STORE}')",
        f"node.jobs.add('scan', payload=bytes({12 * BYTES_PER_SECOND}))",
        "assert node.hand_over(drain=3, timeout=4) == 1",
    )


@pytest.mark.parametrize("host", ["connect(STORE)", long("Node(join=STORE, leaf=True)")])
def test_only_a_chosen_timeout_ends_the_transfer_of_a_result(link: Link, host: str) -> None:
    near, far = link
    job = near.run("job", "add", "scan").stdout.strip()
    run_one_job(near, 7 * BYTES_PER_SECOND, drain=30)
    python(
        far,
        f"import pytest; STORE = '{STORE}'",
        f"host = headrace.{host}",
        "host.jobs.add('other')",
        f"host.jobs.handle('{job}')",
        f"pytest.raises(headrace.Timeout, host.jobs.get, '{job}', timeout=2)",
    )


@pytest.mark.long
def test_enqueues_wait_for_a_busy_link(link: Link) -> None:
    python(
        link[1],
        f"import asyncio; app = headrace.App('far', node='{STORE}')",
        "@app.task",
        "def scan(text: str): pass",
        f"adds = [scan.aenqueue('x' * {BYTES_PER_SECOND // 5}) for _ in range(5 * 35)]",
        "async def main(): await asyncio.gather(*adds)",
        "asyncio.run(main())",
    )


RELAY = """
import sqlite3, time
from headrace import outbox
db = sqlite3.connect("shop.db", timeout=20)
db.execute("PRAGMA journal_mode = WAL")
outbox.create(db)
with db:
    for number in range({rows}):
        outbox.add(db, "invoice", dict(text="x" * {size}))
def pending():
    return db.execute("SELECT count(*) FROM headrace_outbox WHERE state = 'PENDING'").fetchone()[0]
def holder():
    return db.execute("SELECT max(holder) FROM headrace_outbox_lease").fetchone()[0]
first, second = (headrace.Node(join="{store}", leaf=True) for _ in range(2))
relay = first.relay("sqlite:shop.db", lease=2)
while not holder():
    time.sleep(0.01)
"""


def relay(end: Machine, seconds: int, *lines: str) -> CompletedProcess[str]:
    """Runs `lines` while a relay sends one batch, which takes so many seconds."""
    head = RELAY.format(store=STORE, rows=100 * seconds, size=BYTES_PER_SECOND // 100)
    return python(end, head, *lines)


def test_a_relay_keeps_its_lease_and_sends_a_long_batch_once(link: Link) -> None:
    done = relay(
        link[1],
        7,
        "standby = second.relay('sqlite:shop.db', lease=2)",
        "holders = {holder()}",
        "while pending(): holders.add(holder()); time.sleep(0.05)",
        "assert len(holders) == 1",
    )
    assert 7 * BYTES_PER_SECOND < sent_bytes(link[1]) < 10 * BYTES_PER_SECOND
    assert "relays nothing" not in done.stderr and "has waited" not in done.stderr, done.stderr


def test_a_program_exits_soon_after_ctrl_c_in_close(link: Link) -> None:
    link[0].start("subscriber", "sub", "scan")
    done = python(
        link[1],
        "import os, signal, threading",
        f"node = headrace.Node(join='{STORE}', listen='tcp://*:7430', lan=True)",
        "node.wait_listener('scan', 30)",
        f"node.publish('scan', payload=bytes({100 * BYTES_PER_SECOND}))",
        "threading.Timer(1, os.kill, (os.getpid(), signal.SIGINT)).start()",
        "try: node.close(200)",
        "except KeyboardInterrupt: pass",
    )
    assert "are unconfirmed" in done.stderr and "callback" not in done.stderr, done.stderr
    assert sent_bytes(link[1]) < 30 * BYTES_PER_SECOND


def test_a_relay_stops_in_the_middle_of_a_long_batch_and_says_so(link: Link) -> None:
    stopped = relay(link[1], 10, "time.sleep(1)", "relay.stop()", "assert pending() == 1000")
    assert "1000 rows, which will be relayed again" in stopped.stderr.replace("1,000", "1000")


@pytest.mark.regular
def test_the_gateway_waits_while_a_job_is_being_sent(link: Link) -> None:
    far, size = link[1], 35 * BYTES_PER_SECOND
    far.run("keygen", "shop", "--role", "client", "--topic", "scan", "--output", "shop.cred")
    token = json.loads(
        far.run("gateway", "token", "shop", "--json", "--credential", "shop.cred").stdout
    )
    (far.home() / "tokens.toml").write_text(token["entry"])
    arguments = "--tokens", "tokens.toml", "--node", STORE, "--http", "0", "--json"
    url = json.loads(far.start("gateway", "gateway", *arguments).line())["url"]
    python(
        far,
        "import json; from urllib.request import Request, urlopen",
        f"job = json.dumps(dict(topic='scan', payload='x' * {size})).encode()",
        f"headers = {{'Authorization': 'Bearer {token['secret']}'}}",
        f"urlopen(Request('{url}/v1/jobs', job, headers | {{'Content-Type': 'application/json'}}))",
    )
    assert size < sent_bytes(far) < 1.5 * size
