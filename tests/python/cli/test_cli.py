"""The program `headrace`, run as its users run it, against real nodes on free ports."""

import base64
import json
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from typing import Any, Dict, Iterator, List, Sequence, Tuple

import pytest

import headrace
from commands import ID, TIME, at, complaint
from processes import ANY_PORT, DEADLINE, PROGRAM, Daemon, Program, closed_port, reserved_endpoint, run
from waiting import first_that, wait_for

@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["members", "all"], "takes options only"),
        (["settings", "set"], "NAME=TEXT is missing"),
        (["sub", "a", "--every", "soon"], "option --every: invalid duration 'soon'"),
    ],
)
def test_a_wrong_line_is_told_what_is_wrong(arguments: List[str], words: str) -> None:
    assert words in complaint(*arguments, code=2)


def test_what_cannot_be_printed_is_a_failure() -> None:
    with open("/dev/full", "w", encoding="utf-8") as full:
        done = subprocess.run([PROGRAM, "--help"], stdout=full, stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (1, b"headrace: cannot write the output\n")


@pytest.fixture(scope="module")
def daemon(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Daemon("--name", "owner", "--data", str(tmp_path_factory.mktemp("owner"))) as node:
        yield node


def test_help_shows_defaults() -> None:
    assert "Default: 5s." in run("request", "--help").stdout
    assert "tcp://127.0.0.1:7420" in run("node", "--help").stdout
    assert "Default: the queue's, or 4" in run("job", "add", "--help").stdout


USAGE: List[Tuple[Sequence[str], str, str]] = [
    (("fly",), "'fly'", "headrace --help"),
    (("--fly",), "'--fly'", "headrace --help"),
    (("job", "fly"), "'fly'", "headrace job --help"),
    (("pub", "a", "--fly"), "'--fly'", "headrace pub --help"),
    (("pub", "a", "--pay", "x"), "'--pay'", "headrace pub --help"),
    (("pub",), "TOPIC", "headrace pub --help"),
    (("pub", "a", "b", "c"), "one payload", "headrace pub --help"),
    (("pub", "a..b"), "'a..b'", "headrace pub --help"),
    (("pub", "a.*"), "'a.*'", "headrace pub --help"),
    (("pub", "a", "-p", "size"), "'size'", "headrace pub --help"),
    (("pub", "a", "-p", "=x"), "'=x'", "headrace pub --help"),
    (("pub", "a", "-p", "k=1", "-p", "k=2"), "'k' is given twice", "headrace pub --help"),
    (("pub", "a", "-p", "k:={"), "'k': invalid JSON", "headrace pub --help"),
    (("pub", "a", "-p", "k:=" + "9" * 20), "64 bits", "headrace pub --help"),
    (("pub", "a", "-p", "k:=" + "[" * 40), "32 levels", "headrace pub --help"),
    (("pub", "a", "--node", "udp://127.0.0.1:1"), "udp://", "headrace pub --help"),
    (("pub", "a", "--node", "tcp://h:0"), "tcp://h:", "headrace pub --help"),
    (("pub", "a", "-H", "size"), "'size'", "headrace pub --help"),
    (("request", "a.*"), "'a.*'", "headrace request --help"),
    (("request", "a", "--timeout", "soon"), "'soon'", "headrace request --help"),
    (("sub", "a.>.b"), "'a.>.b'", "headrace sub --help"),
    (("sub", "a", "--count", "-1"), "-1", "headrace sub --help"),
    (("job", "add", "a", "--priority", "10"), "from 0 to 9", "headrace job add --help"),
    (("job", "add", "a", "--priority", "x"), "'x'", "headrace job add --help"),
    (("job", "add", "a", "--max-attempts", "0"), "from 1 to 1000", "headrace job add --help"),
    (("job", "add", "a", "--level", "tape"), "tape", "headrace job add --help"),
    (("job", "add", "a", "--wait=soon"), "'soon'", "headrace job add --help"),
    (("job", "add", "a", "--id", "12"), "'12'", "headrace job add --help"),
    (("job", "list", "--state", "LOST"), "LOST", "headrace job list --help"),
    (("job", "list", "--topic", "a..b"), "'a..b'", "headrace job list --help"),
    (("job", "list", "--limit", "10001"), "10001", "headrace job list --help"),
    (("job", "show", "12"), "'12'", "headrace job show --help"),
    (("register", "add", "a"), "ACTION", "headrace register add --help"),
    (("register", "add", "a", "fly"), "'fly'", "headrace register add --help"),
    (("register", "add", "a", "log", "x"), "setting 1", "headrace register add --help"),
    (("register", "add", "a", "log", "k=1", "k=2"), "'k'", "headrace register add --help"),
    (("node", "--config", "/nowhere/file"), "/nowhere/file", "headrace node --help"),
    (("node", "--listen", "74200"), ":74200", "headrace node --help"),
    (("node", "--join", "udp://127.0.0.1:1"), "udp://", "headrace node --help"),
    (("node", "--lan"), "--insecure", "headrace node --help"),
    (("node", "--listen", "tcp://0.0.0.0:0"), "--insecure", "headrace node --help"),
    (("node", "--lan", "--listen", ANY_PORT), "--lan", "headrace node --help"),
    (("node", "--listen", ANY_PORT, "--name", "a\tb"), r"'a\x09b'", "headrace node --help"),
    (("node", "--data", ""), "--data", "headrace node --help"),
]


@pytest.mark.parametrize("arguments,named,help_page", USAGE)
def test_a_wrong_command_line_gets_one_line_that_names_the_fault_and_the_help(
    arguments: Sequence[str], named: str, help_page: str, tmp_path: pathlib.Path
) -> None:
    nobody = f"tcp://127.0.0.1:{closed_port()}"
    env = {**os.environ, "XDG_STATE_HOME": str(tmp_path), "HEADRACE_NODE": nobody}
    line = complaint(*arguments, code=2, env=env)
    assert named in line
    assert line.endswith(f"see: {help_page}")


@pytest.mark.parametrize("command", [["pub", "a"], ["sub", "a"], ["members"], ["job", "list"]])
def test_where_no_node_runs_the_error_says_how_to_start_one(command: List[str]) -> None:
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    line = complaint(*command, "--node", endpoint, code=1)
    assert f"headrace node --listen {endpoint}" in line
    env = {**os.environ, "HEADRACE_NODE": endpoint}
    assert endpoint in complaint(*command, code=1, env=env)


@pytest.mark.slow
def test_a_payload_that_cannot_be_taken_is_refused_before_connecting(
    tmp_path: pathlib.Path,
) -> None:
    large = tmp_path / "large"
    for command, most in ((["pub"], 64 << 20), (["job", "add"], 16 << 20)):
        with large.open("wb") as file:
            file.truncate(most + 1)
        line = complaint(*command, "a", "--payload", str(large), code=1)
        assert str(most + 1) in line and str(most) in line
        with large.open("rb") as file:
            line = complaint(*command, "a", "--payload", "-", code=1, stdin=file)
        assert str(most) in line
        missing = str(tmp_path / "missing")
        assert missing in complaint(*command, "a", "--payload", missing, code=1)
        assert str(tmp_path) in complaint(*command, "a", "--payload", str(tmp_path), code=1)


def test_a_node_says_ready_and_ends_well_on_either_signal(tmp_path: pathlib.Path) -> None:
    for signum in (signal.SIGINT, signal.SIGTERM):
        with Daemon("--name", "mill", "--data", str(tmp_path)) as node:
            assert node.ready["name"] == "mill"
            assert ID.fullmatch(node.ready["id"])
            assert re.fullmatch(r"tcp://127\.0\.0\.1:\d+", node.ready["listen"])
            assert node.stop(signum) == 0


def test_where_a_node_listens_ends_its_line_for_scripts(tmp_path: pathlib.Path) -> None:
    with Program("node", "--listen", ANY_PORT, "--data", str(tmp_path)) as node:
        script = ["sh", "-c", 'echo "${1##*listen=}"', "sh", node.line()]
        where = subprocess.run(script, capture_output=True, text=True, check=True).stdout
    assert re.fullmatch(r"tcp://127\.0\.0\.1:\d+\n", where)


def test_a_node_keeps_its_id_and_its_default_data_directory(tmp_path: pathlib.Path) -> None:
    env = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
    with Daemon(env=env) as first:
        assert (tmp_path / "headrace").is_dir()
    with Program("node", "--json", "--listen", ANY_PORT, env=env) as second:
        ready = json.loads(second.line())
    assert ready["id"] == first.ready["id"]
    assert set(ready) == {"name", "id", "listen", "data"}


def test_a_taken_port_is_an_error_if_asked_for_and_else_avoided(
    daemon: Daemon, tmp_path: pathlib.Path
) -> None:
    line = complaint("node", "--data", str(tmp_path), "--listen", daemon.endpoint, code=1)
    assert daemon.endpoint in line
    # Two that ask for nothing: at most one of them has the usual port.
    with Daemon("--data", str(tmp_path / "a"), listen=None) as first:
        with Daemon("--data", str(tmp_path / "b"), listen=None) as second:
            assert first.endpoint != second.endpoint


def test_bad_data_directories_are_named(daemon: Daemon, tmp_path: pathlib.Path) -> None:
    below_file = tmp_path / "file" / "data"
    below_file.parent.write_text("")
    line = complaint("node", "--data", str(below_file), "--listen", ANY_PORT, code=1)
    assert str(below_file.parent) in line
    line = complaint("node", "--data", daemon.data, "--listen", ANY_PORT, code=1)
    assert daemon.data in line and str(daemon.pid) in line
    # Not even root may create or write anything here.
    for sealed in ("/proc/headrace", "/proc/self"):
        line = complaint("node", "--data", sealed, "--listen", ANY_PORT, code=1)
        assert sealed in line


def test_members_lists_the_nodes(daemon: Daemon, tmp_path: pathlib.Path) -> None:
    def states() -> Dict[str, str]:
        rows = json.loads(run("members", "--json", *at(daemon)).stdout)
        assert all(
            set(row)
            == {"id", "name", "state", "endpoint", "incarnation", "tags", "endpoints"}
            | {"advert_version", "since", "round_trip_us", "clock_skew_ms", "security", "credential"}
            | {"host", "version", "has_store", "draining", "key", "revoked", "leaf"}
            for row in rows
        )
        return {row["name"]: row["state"] for row in rows}

    def becomes(name: str, state: str) -> None:
        first_that(lambda found: found.get(name) == state, states)

    assert states()["owner"] == "alive"
    with Daemon("--name", "guest", "--data", str(tmp_path), "--join", daemon.endpoint):
        becomes("guest", "alive")
        heading, *rows = run("members", *at(daemon)).stdout.splitlines()
        assert heading.split() == "NAME STATE SINCE HOST NOTE VERSION ENDPOINT RTT SKEW ID TAGS".split()
        guest = next(row for row in rows if row.startswith("guest "))
        assert guest.index("alive") == heading.index("STATE")
        assert re.fullmatch(r"\d+(ms|s|m)", guest.split()[2])
        row = next(
            row
            for row in json.loads(run("members", "--json", *at(daemon)).stdout)
            if row["name"] == "guest"
        )
        assert row["endpoints"][0] == row["endpoint"]
        assert re.fullmatch(r"tcp://127\.0\.0\.1:\d+", row["endpoints"][1])
        assert TIME.fullmatch(row["since"])
    becomes("guest", "left")


def test_watching_the_members_prints_a_line_for_each_change(
    daemon: Daemon, tmp_path: pathlib.Path
) -> None:
    def next_of(watch: Program, name: str, json_lines: bool) -> Any:
        while True:
            line = watch.line()
            change = json.loads(line) if json_lines else line.split()
            if name == (change["name"] if json_lines else change[1]):
                return change

    with Program("members", "--watch", "--json", *at(daemon)) as watch:
        with Program("members", "--watch", *at(daemon)) as lines:
            first = next_of(watch, "owner", True)
            assert (first["change"], first["before"], first["state"]) == ("found", None, "alive")
            assert TIME.fullmatch(first["time"])
            assert next_of(lines, "owner", False)[2:4] == ["found", "alive"]
            join = ["--join", daemon.endpoint]
            with Daemon("--name", "visitor", "--data", str(tmp_path), *join) as visitor:
                found = next_of(watch, "visitor", True)
                assert (found["change"], found["state"]) == ("found", "alive")
                assert next_of(lines, "visitor", False)[2:4] == ["found", "alive"]
                with Program("members", "--watch", *at(visitor)) as its_own:
                    next_of(its_own, "owner", False)  # whom it will tell that it leaves
            # On a slow machine it may be suspected in between.
            while (left := next_of(watch, "visitor", True))["state"] != "left":
                assert left["change"] in ("advert", "state")
            assert left["change"] == "state" and left["before"] in ("alive", "suspect")
            assert left["id"] == found["id"]
            while "left" not in (row := next_of(lines, "visitor", False)):
                assert row[2] in ("advert", "state")
            assert row[2] == "state" and row[4:6] == ["->", "left"]
            assert lines.stop(signal.SIGINT) == 0
        assert watch.stop(signal.SIGINT) == 0


def test_an_event_reaches_a_subscription_whole(daemon: Daemon) -> None:
    more = '{"list":[1,-2,2.5,true,null],"large":18446744073709551615}'
    pub = ["pub", "weather.us", "--payload", "-", *at(daemon)]
    with Program("sub", "weather.*", "--count", "2", "--json", *at(daemon)) as events:
        assert events.stderr.line() == "subscribed"
        params = ["-p", "text=a=b", "-p", f"more:={more}"]
        done = run(*pub, "--json", *params, "-H", "trace=t=1", "-H", "kind=x", input="mild")
        published = json.loads(done.stdout)
        assert set(published) == {"id", "destinations", "dropped"}
        assert (published["destinations"], published["dropped"]) == (1, 0)
        first = json.loads(events.line())
        run(*pub, input=b"\xff\x00", text=False)
        second = json.loads(events.line())
        assert events.wait() == 0
    assert ID.fullmatch(first["node"]) and TIME.fullmatch(first["time"])
    assert first["id"] == published["id"]
    assert first["topic"] == "weather.us"
    assert first["payload"] == "mild"
    assert first["params"] == {
        "text": "a=b",
        "more": {"list": [1, -2, 2.5, True, None], "large": 18446744073709551615},
    }
    assert first["headers"] == {"trace": "t=1", "kind": "x"} and second["headers"] == {}
    assert set(first) == {"topic", "params", "payload", "headers", "node", "id", "time", "seq"}
    assert base64.b64decode(second["payload_base64"]) == b"\xff\x00"
    assert "payload" not in second
    assert second["seq"] > first["seq"]


def test_a_subscription_prints_one_line_an_event_and_ends_on_ctrl_c(daemon: Daemon) -> None:
    with Program("sub", "lines", *at(daemon)) as events:
        assert events.stderr.line() == "subscribed"
        text = run("pub", "lines", "-p", "k=v", "--payload", "-", *at(daemon), input="a\nb").stdout
        assert re.fullmatch(rf"published {ID.pattern} to 1 node\n", text)
        assert re.fullmatch(rf'{TIME.pattern} lines {{"k":"v"}} a\\x0[Aa]b', events.line())
        assert events.stop(signal.SIGINT) == 0


def test_a_node_keeps_the_last_event_for_later_subscriptions(daemon: Daemon) -> None:
    for payload in ("1", "2"):
        run("pub", "last.a", "--retain", "--payload", "-", *at(daemon), input=payload)
    run("pub", "last.b", "-p", "k=v", *at(daemon))
    with Program("sub", "last.*", "--latest", "--json", "--count", "2", *at(daemon)) as events:
        assert events.stderr.line() == "subscribed"
        assert json.loads(events.line())["payload"] == "2"
        run("pub", "last.a", "--payload", "-", *at(daemon), input="3")
        assert json.loads(events.line())["payload"] == "3"
        assert events.wait() == 0


def test_a_request_prints_its_answers(daemon: Daemon) -> None:
    leave = threading.Event()
    with headrace.Node(join=[daemon.endpoint]) as node:
        node.register("double", lambda event: event.reply({"n": 2 * event.params["n"]}, b"ok"))
        node.register("never", lambda event: leave.wait(DEADLINE))
        with headrace.Node(join=[daemon.endpoint]) as other:
            other.register("double", lambda event: event.reply(payload=b"\xff" * 300_000))
            ask = ["request", "double", "-p", "n:=21", "--timeout", str(DEADLINE), *at(daemon)]
            answers: List[Any] = []
            end = time.monotonic() + DEADLINE
            while len(answers) < 2 and time.monotonic() < end:  # until the daemon knows of both
                done = subprocess.run([PROGRAM, *ask, "--all", "--json"], capture_output=True)
                answers = [json.loads(line) for line in done.stdout.splitlines()]
        by_node = {answer.pop("node"): answer for answer in answers}
        assert by_node[node.id] == {"params": {"n": 42}, "payload": "ok", "error": None}
        assert len(base64.b64decode(by_node[other.id]["payload_base64"])) == 300_000
        assert run(*ask).stdout == f'{node.id} {{"n":42}} ok\n'
        line = complaint("request", "never", "--timeout", "0.1", *at(daemon), code=3)
        assert "'never'" in line
        leave.set()
    assert "'nobody.at.all'" in complaint("request", "nobody.at.all", *at(daemon), code=1)


def test_topics_lists_what_a_node_holds_registered(daemon: Daemon) -> None:
    wanted = ["--overflow", "latest", "--queue", "3", "--where", "n>1"]
    with Program("sub", "lines.*", *wanted, *at(daemon)) as events:
        assert events.stderr.line() == "subscribed"
        for number in ("1", "2"):
            run("pub", "lines.a", "-p", f"n:={number}", *at(daemon))
        assert events.line().endswith('lines.a {"n":2}')
        (row,) = json.loads(run("topics", "--json", *at(daemon)).stdout)
        assert (row["topic"], row["where"]) == ("lines.*", "n > 1")
        assert (row["overflow"], row["queue"], row["left"]) == ("latest", 3, None)
        assert (row["acted"], row["dropped"]) == (1, 0)
        heading, line = run("topics", *at(daemon)).stdout.splitlines()
        assert heading.split()[:2] == ["ID", "TOPIC"]
        assert line.endswith("overflow=latest queue=3 where=n > 1")
    assert "invalid overflow 'some': use newest" in complaint("sub", "lines", "--overflow", "some", code=2)


def test_publishing_to_nobody_is_no_failure(daemon: Daemon) -> None:
    assert run("pub", "nobody.listens", *at(daemon)).stdout.endswith(" to 0 nodes\n")


def test_a_job_is_added_listed_and_shown(daemon: Daemon, tmp_path: pathlib.Path) -> None:
    payload = tmp_path / "payload"
    payload.write_bytes(os.urandom(5 << 20))
    add = ["job", "add", "mill.grind", "--priority", "7", "-p", "k=v", "--payload", str(payload)]
    job_id = run(*add, *at(daemon)).stdout.strip()
    assert ID.fullmatch(job_id)
    again = json.loads(run(*add, "--id", job_id, "--json", *at(daemon)).stdout)
    assert again == {"id": job_id, "level": "disk"}

    shown = json.loads(run("job", "show", job_id, "--json", *at(daemon)).stdout)
    assert shown["id"] == job_id
    assert (shown["topic"], shown["state"], shown["priority"]) == ("mill.grind", "QUEUED", 7)
    assert shown["owner"] == daemon.ready["id"]
    assert TIME.fullmatch(shown["added"])
    assert (shown["started"], shown["finished"], shown["result"]) == (None, None, None)
    documented = """id topic queue state priority attempt deliveries owner consumer added
                    started finished result error errors traceback"""
    assert set(documented.split()) <= set(shown)

    listing = ["job", "list", "--topic", "mill.*", *at(daemon)]
    assert json.loads(run(*listing, "--json", "--state", "QUEUED").stdout) == [shown]
    assert json.loads(run(*listing, "--json", "--state", "SUCCEEDED").stdout) == []
    heading, row = run(*listing).stdout.splitlines()
    assert heading.split()[:2] == ["ID", "STATE"]
    assert row.split()[:2] == [job_id, "QUEUED"]
    block = run("job", "show", job_id, *at(daemon)).stdout
    assert re.search(r"^state +QUEUED$", block, re.MULTILINE)


def test_a_failed_job_is_shown_with_its_traceback(daemon: Daemon) -> None:
    with headrace.Node(join=daemon.ready["listen"]) as worker:
        worker.consume("broken", lambda job: json.loads("{"))
        job = worker.jobs.add("broken", max_attempts=1)
        with pytest.raises(headrace.JobFailed):
            job.result(30)
    block = run("job", "show", job.id, *at(daemon)).stdout
    assert re.search(
        r"^error +json\.decoder\.JSONDecodeError: .*, in <lambda>\)$", block, re.MULTILINE
    )
    assert "\nTraceback (most recent call last):\n  File " in block
    assert "in raw_decode\n" in block


def test_a_list_that_leaves_out_jobs_says_so(daemon: Daemon) -> None:
    ids = [run("job", "add", "many", *at(daemon)).stdout.strip() for _ in range(3)]
    listing = ["job", "list", "--topic", "many", "--json", *at(daemon)]
    some = run(*listing, "--limit", "2")
    assert [job["id"] for job in json.loads(some.stdout)] == ids[:2]
    assert "more jobs match than the 2 shown" in some.stderr
    newest = run(*listing, "--limit", "2", "--newest")
    assert [job["id"] for job in json.loads(newest.stdout)] == [ids[2], ids[1]]
    all_of_them = run(*listing, "--limit", "3")
    assert [job["id"] for job in json.loads(all_of_them.stdout)] == ids
    assert "more jobs match" not in all_of_them.stderr


def test_the_newest_jobs_are_those_that_were_added_last(daemon: Daemon) -> None:
    levels = ("memory", "disk", "memory", "disk", "os")
    ids = [
        run("job", "add", "mixed", "--level", level, *at(daemon)).stdout.strip() for level in levels
    ]
    listing = ["job", "list", "--topic", "mixed", "--json", *at(daemon)]
    for arguments, listed in (
        (["--limit", "2", "--newest"], [ids[4], ids[3]]),
        (["--newest"], ids[::-1]),
        ([], ids),
        (["--limit", "2"], ids[:2]),
    ):
        assert [job["id"] for job in json.loads(run(*listing, *arguments).stdout)] == listed


def test_the_newest_of_very_many_jobs_are_listed(tmp_path: pathlib.Path) -> None:
    with Daemon("--data", str(tmp_path)) as node:
        with headrace.Node(join=[node.endpoint]) as bare:
            last = bare.jobs.add_many([{"topic": "n", "level": "os"}] * 11_000)[-1]
        done = run("job", "list", "--newest", "--limit", "1", "--json", *at(node))
        assert [job["id"] for job in json.loads(done.stdout)] == [last.id]


def test_an_unknown_job_is_a_failure_that_names_it(daemon: Daemon) -> None:
    nobody = "0" * 31 + "1"
    assert nobody in complaint("job", "show", nobody, *at(daemon), code=1)


def test_waiting_for_a_job_that_nobody_runs_ends_in_time_with_its_own_code(daemon: Daemon) -> None:
    add = ["job", "add", "nobody.runs", *at(daemon)]
    for wait in (["--wait", "0.2"], ["--wait=0"]):
        done = run(*add, *wait, code=3)
        assert ID.fullmatch(done.stdout.strip())
        assert "QUEUED" in done.stderr
    assert ID.fullmatch(json.loads(run(*add, "--json", "--wait=0", code=3).stdout)["id"])


def until_handled(pid: int, signum: int) -> None:
    def caught() -> int:
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
        return int(re.search(r"^SigCgt:\s*(\w+)$", status, re.MULTILINE)[1], 16)

    wait_for(lambda: caught() & 1 << (signum - 1), DEADLINE)


def test_a_wait_that_is_broken_off_tells_the_id(daemon: Daemon) -> None:
    with Program("job", "add", "nobody.runs", "--wait", *at(daemon)) as waits:
        until_handled(waits.pid, signal.SIGTERM)  # once the job is stored
        waits.send_signal(signal.SIGINT)
        run("job", "show", waits.line(), *at(daemon))
        assert waits.wait() == -signal.SIGINT


def test_a_wait_in_the_background_of_a_script_goes_on_after_an_interrupt(daemon: Daemon) -> None:
    def ignore() -> None:  # as a shell does for `&`
        signal.signal(signal.SIGINT, signal.SIG_IGN)

    with Program("job", "add", "x", "--wait", *at(daemon), preexec_fn=ignore) as waits:
        until_handled(waits.pid, signal.SIGTERM)
        waits.send_signal(signal.SIGINT)  # goes before the next, if it counts
        waits.send_signal(signal.SIGTERM)
        assert waits.wait() == -signal.SIGTERM


def test_waiting_for_a_job_tells_how_it_ended(daemon: Daemon) -> None:
    def halve(job: "headrace.RunningJob") -> Any:
        number = job.params["number"]
        if number % 2:
            raise ValueError(f"{number} is odd")
        return {"half": number // 2}

    with headrace.Node(join=[daemon.endpoint]) as worker:
        worker.consume("mill.halve", halve)
        add = ["job", "add", "mill.halve", "--max-attempts", "1", "--wait", *at(daemon)]
        good = run(*add, "-p", "number:=8").stdout
        assert re.fullmatch(rf'{ID.pattern} SUCCEEDED {{"half":4}}\n', good)
        bad = json.loads(run(*add, "-p", "number:=7", "--json", code=1).stdout)
        assert bad["state"] == "GIVEN_UP"
        assert "7 is odd" in bad["error"]
        assert bad["consumer"] == str(worker.id)


def test_a_node_that_comes_back_still_has_its_jobs(tmp_path: pathlib.Path) -> None:
    endpoint = reserved_endpoint()
    with Daemon("--data", str(tmp_path), listen=endpoint) as first:
        job_id = run("job", "add", "kept", *at(first)).stdout.strip()
        first.kill()
    with Daemon("--data", str(tmp_path), listen=endpoint) as second:
        shown = json.loads(run("job", "show", job_id, "--json", *at(second)).stdout)
        assert shown["state"] == "QUEUED"


def test_settings_are_set_listed_shown_and_removed(daemon: Daemon) -> None:
    assert run("settings", "set", "a=text", *at(daemon)).stdout == "a is text\n"
    run("settings", "set", 'b:={"hwm": 5}', *at(daemon))
    assert run("settings", "get", "a", *at(daemon)).stdout == "text\n"
    shown = json.loads(run("settings", "get", "b", "--json", *at(daemon)).stdout)
    assert shown["name"] == "b" and shown["value"] == {"hwm": 5}
    assert shown["version"] > 0 and shown["node"] == daemon.ready["id"]
    listed = json.loads(run("settings", "list", "--json", *at(daemon)).stdout)
    assert [row["name"] for row in listed] == ["a", "b"]
    lines = run("settings", "list", "--prefix", "a", *at(daemon)).stdout.splitlines()
    assert len(lines) == 2 and lines[1].split()[0::2] == ["a", "text"]
    assert run("settings", "remove", "a", *at(daemon)).stdout == "removed a\n"
    assert "no setting a" in complaint("settings", "get", "a", *at(daemon), code=1)
    assert "no setting a" in complaint("settings", "remove", "a", *at(daemon), code=1)
    assert "NAME" in run("settings", "set", "--help").stdout
    assert "white space" in complaint("settings", "set", "a b=1", *at(daemon), code=2)
    run("settings", "remove", "b", *at(daemon))
