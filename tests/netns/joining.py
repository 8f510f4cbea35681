"""Who gets into a secure cluster, and who does not: joining.py CHECK.

HEADRACE_ROUNDS repeats a check.
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

from machines import JOBS, PATIENCE, end, now, on_machines, say
from network import Network

# isort: split
from harness import main
from processes import run_command
from resident import TOPIC
from waiting import wait_for
from wire import PlainListener

APP = """
import socket
import headrace

app = headrace.App("images")

@app.task
def where() -> str:
    return socket.gethostname()
"""


def result_of_job(machine, topic, *options):
    output = machine.run("job", "add", topic, "--wait", str(PATIENCE - 10), "--json", *options)
    return json.loads(output.splitlines()[-1])["result"]


def pairing(site):
    """After two commands for each machine, `--lan` and `lan=True` need no further option."""
    first, *others = machines = site.machines
    used = first.pair(others[0])
    # A used code is refused, and the attempt does not end the `pair` that waits for another code.
    offer = first.start("pair-waiting", "pair", "--json")
    code = json.loads(offer.line(PATIENCE))["code"]
    say(f"a used code: {others[1].refused(*used).strip()}")
    assert not others[1].credential.exists()
    others[1].run("pair", first.address, code)
    assert offer.wait(PATIENCE) == 0
    for newcomer in others[2:]:
        first.pair(newcomer)
    names = [machine.name for machine in machines]

    daemons = [machine.daemon() for machine in machines]
    nodes = [each.resident({}, work=[f"{JOBS}.{each.name}"], events=True) for each in machines]
    for machine in machines:
        members = machine.wait_members(daemons + nodes)

    def described():
        members.update(first.members())
        return all(member["credential"] for member in members.values())

    wait_for(described, PATIENCE, lambda: f"members lack their credential: {members}", interval=0.1)
    for name, daemon, node in zip(names, daemons, nodes, strict=True):
        for member in (members[daemon.id], members[node.id]):
            assert (member["security"], member["credential"]) == ("secure", name), member

    since = now()
    for node in nodes:
        node.wait_events(names, since)
    for machine in machines:
        for name in names:
            assert result_of_job(machine, f"{JOBS}.{name}")["worker"] == name

    # This worker has no network option, so it must listen as the daemon beside it does.
    others[-1].start("job-run", "job", "run", "where", "--", "uname", "-n")
    assert result_of_job(first, "where") == f"{others[-1].name}\n"
    assert result_of_job(others[0], "where", "--node", others[1].endpoint) == f"{others[-1].name}\n"
    site.check_events()


def second_machine(site):
    """After `pair --role worker`, neither a worker nor a producer needs --node."""
    first, second = site.machines
    (second.home / "images.py").write_text(APP)
    second.variables.update(PYTHONPATH=second.home, VIRTUAL_ENV=sys.prefix)
    rights = "--role", "worker", "--topic", "images"
    work = "worker", "images:app", "--processes", "1"

    def produce(code):
        script = "from images import where; print(where.enqueue().result(timeout=50))"
        command = [sys.executable, "-c", script]
        return run_command(command, prefix=second.prefix(), code=code, timeout=PATIENCE)

    def start_node(machine, name, *options):
        node = machine.start(name, "node", "--data", str(machine.home / name), *options)
        node.line(PATIENCE)
        return node

    # The second machine's own node must never stand in for the cluster.
    local = start_node(second, "local")
    hidden = start_node(first, "hidden")
    offer = first.start("offer", "pair", *rights)
    joined = second.attempt(*offer.stdout.line_with("headrace pair ").split()[1:])
    assert (joined.returncode, offer.wait(PATIENCE)) == (0, 0), joined.stderr
    offer.stderr.line_with("restart that daemon or worker with --lan")
    for error in joined.stderr, second.refused(*work), produce(1).stderr:
        assert "--lan" in error and "--data" not in error, error
    assert json.loads(second.run("job", "list", "--json", "--node", "127.0.0.1") or "[]") == []

    # After the pairing, each store explains why the other machine's programs do not use it.
    for machine, node, advice in (first, hidden, "with --lan"), (second, local, "without --data"):
        end(node)
        again = start_node(machine, "again", "--yes")
        again.stderr.line_with(advice)
        end(again)

    daemon = first.daemon("--yes")
    worker = second.start("worker", *work)
    assert produce(0).stdout == f"{second.name}\n"
    end(worker)

    start_node(
        first, "other", "--name", "other", "--listen", "tcp://*:7430", "--join", first.endpoint
    )
    wait_for(lambda: len(first.members()) == 2, PATIENCE, "the second store joins", interval=0.1)
    first.run("replicas", "create", "main", "other")  # The set's own port must not be saved.
    first.pair(second, (*rights, "--name", "again"), ["--replace"])
    saved = second.credential.with_name("endpoints").read_text().split()[1:]
    assert saved == [first.endpoint, f"tcp://{first.address}:7430"], saved
    end(daemon)
    second.run("job", "add", "images.where")


def outsiders(site):
    """Machines without a credential or with another authority get nowhere, and learn why."""
    member, bare, foreign, *_ = site.machines
    member.run("keygen", "spare", "--output", str(member.home / "spare.cred"))
    foreign.run("keygen", "spare", "--output", str(foreign.home / "spare.cred"))
    daemon = member.daemon()
    insider = member.resident({}, events=True)

    assert "headrace pair" in bare.refused("node", "--lan", "--data", str(bare.data))
    seed, private = {"join": member.endpoint}, f"{JOBS}.private"
    plain = bare.resident({**seed, "insecure": True}, work=[private], events=True)
    stranger = foreign.resident(seed, work=[private], events=True)
    job = member.run("job", "add", private).split()[0]

    commands = [("members",), ("job", "add", f"{JOBS}.outside"), ("pub", f"{TOPIC}.event.outside")]
    with ThreadPoolExecutor(6) as threads:
        attempts = [
            (word, threads.submit(machine.refused, *words, "--node", member.endpoint))
            for machine, word in ((bare, "credential"), (foreign, "authority"))
            for words in commands
        ]
    for word, attempt in attempts:
        assert word in attempt.result(), attempt.result()
    say(f"without a credential: {plain.wait_log('security.dial_refused', 'credential')}")
    say(f"with another authority: {stranger.wait_log('security.dial_refused', 'authority')}")

    member.wait_members([daemon, insider])
    assert {row["id"]: row["deliveries"] for row in member.jobs().values()} == {job: 0}
    for node in (insider, plain, stranger):
        node.wait_events([node.name], 0)
        assert {event["sender"] for event in node.events["received"]} == {node.name}


def plain_listeners(site):
    """A program with a credential sends nothing to a plain listener on another machine."""
    first, second, unpaired, mixed, _ = site.machines
    first.pair(second)

    # A worker with a credential does not take --insecure from the daemon beside it.
    first.pair(mixed)
    mixed.daemon("--insecure", "--no-beacon")
    work = "job", "run", "where"
    assert "--insecure" in mixed.refused(*work, "--", "uname", "-n")
    mixed.start("job-run", *work, "--insecure", "--", "uname", "-n")
    assert result_of_job(mixed, "where") == f"{mixed.name}\n"

    unpaired.daemon("--insecure", "--no-beacon")
    add = "job", "add", f"{JOBS}.secret", "--node"
    message = first.refused(*add, unpaired.endpoint)
    assert "plain" in message, message
    assert not unpaired.jobs()
    first.run(*add, unpaired.endpoint, HEADRACE_MIGRATE=1)
    assert len(unpaired.jobs()) == 1

    # A plain listener takes the three ports of a member that has crashed.
    options = {"listen": "tcp://*:7420", "data": str(first.data), "join": second.endpoint}
    node = first.resident(options, add=[f"{JOBS}.{second.name}"], events=True)
    options = {"listen": "tcp://*:7420", "join": first.endpoint}
    crashed = second.resident(options, work=[f"{JOBS}.{second.name}"], events=True)
    node.wait_results([crashed.name], 0)
    crashed.wait_events([node.name], 0)
    crashed.kill()
    listener = PlainListener(second)
    say(node.wait_log("security.dial_refused", "plain"))
    visits = len(listener.visits_of(first))
    node.wait_until(lambda: len(listener.visits_of(first)) > visits, "another dial")
    assert "plain" in first.refused(*add, second.endpoint)
    assert not listener.frames_of(first)
    assert not any(TOPIC.encode() in sent for sent in listener.visits_of(first))

    # The control: the listener does record the frames of a client that accepts plain text.
    unpaired.start("plain-client", "members", "--node", second.endpoint)
    wait_for(lambda: listener.frames_of(unpaired), PATIENCE, "a plain client sends a frame")


CHECKS = {check.__name__: on_machines(check) for check in (pairing, outsiders, plain_listeners)}
CHECKS["second_machine"] = on_machines(second_machine, lambda folder: Network(folder, nodes=2))

if __name__ == "__main__":
    sys.exit(main(CHECKS))
