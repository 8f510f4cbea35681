"""Checks of `headrace bench`: bench.py PROGRAM CHECK.

No figure is judged: only that every promised one is there and above zero, that the parameters are
echoed, that nothing was lost, and that nothing is left behind.
"""

import json
import math
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "python" / "support"))

from processes import Process  # noqa: E402
from waiting import wait_for  # noqa: E402

PROGRAM = sys.argv[1]


def run(*arguments, prefix=()):
    return subprocess.run([*prefix, PROGRAM, "bench", *arguments], capture_output=True, text=True, timeout=100)


def measure(name, *arguments, kills=0):
    """`kills`: how many nodes the benchmark kills. Only their deaths may be reported."""
    done = run(name, *arguments, "--json")
    assert done.returncode == 0, done.stderr
    death = re.compile(r"^.* \((\w{32})\) at \S+ is dead: .*\n", re.MULTILINE)
    assert len(set(death.findall(done.stderr))) <= kills, done.stderr
    assert death.sub("", done.stderr) == "", done.stderr
    lines = done.stdout.splitlines()
    assert len(lines) == 1, done.stdout
    return json.loads(lines[0])


def expect(report, parameters, figures):
    for name, value in parameters.items():
        assert report[name] == value, f"{name}: {report[name]}, not {value}"
    for name in figures:
        assert report[name] > 0, f"{name}: {report[name]}"


def in_scratch(check):
    with tempfile.TemporaryDirectory() as folder:
        check(folder)
        assert os.listdir(folder) == [], "something was left behind"


def processes_of(folder):
    """Those whose command line names the folder: a role has that of the whole measurement."""
    found = []
    for place in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        try:
            if folder.encode() in place.read_bytes().split(b"\0"):
                found.append(int(place.parent.name))
        except OSError:
            pass  # it has ended
    return found


def limits():
    def check(folder):
        report = measure("limits", "--size", "64", "--count", "1000", "--round-trips", "50",
                         "--disk-seconds", "0.05", "--dir", folder)
        expect(report, {"size": 64, "directory": folder, "pin": False},
               ["zmq_push_pull_per_s", "zmq_pub_sub_8_per_s", "zmq_rtt_p50_us", "fdatasync_per_s",
                "leveldb_sync_1_per_s", "leveldb_sync_100_per_s", "leveldb_sync_1000_per_s"])
    in_scratch(check)


def events():
    report = measure("events", "--size", "50", "--count", "2000", "--subscribers", "2", "--pin", "--tcp")
    expect(report, {"size": 50, "count": 2000, "subscribers": 2, "pin": True, "tcp": True, "lost": 0},
           ["delivered_per_s"])
    assert len(report["per_subscriber"]) == 2
    assert all(rate > 0 for rate in report["per_subscriber"])
    report = measure("events", "--count", "2000", "--where", "a > 3 AND b = 'x'", "--topics", "20",
                     "--registrations", "100")
    expect(report, {"topics": 20, "registrations": 100, "params": True, "lost": 0},
           ["delivered_per_s", "publisher_ns"])


def stall():
    report = measure("events", "--stall", "--rate", "1000", "--seconds", "0.3", "--size", "50")
    expect(report, {"rate": 1000, "seconds": 0.3, "size": 50, "wait": False, "stopped_left_out": 0},
           ["p99_ratio", "lane_limit_mb"])
    for phase in "without_stop", "with_stop", "after_stop":
        assert 0 < report[phase]["p50_us"] <= report[phase]["p99_us"], report


def stall_in_the_background():
    """The shell that began it ends while one is stopped."""
    script = """"$0" bench events --stall --rate 1000 --seconds 1 --size 50 >"$1/out" 2>"$1/err" &
        while ! grep -q stopped "$1/err"; do sleep 0.02; done"""
    with tempfile.TemporaryDirectory() as folder:
        out, err = pathlib.Path(folder, "out"), pathlib.Path(folder, "err")
        err.touch()
        subprocess.run(["sh", "-c", script, PROGRAM, folder], preexec_fn=os.setpgrp, check=True)
        wait_for(lambda: "p99_ratio" in out.read_text() or "headrace:" in err.read_text(), 30)
        assert "headrace:" not in err.read_text(), err.read_text()


def killed():
    """Neither its folder nor its processes stay."""
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGKILL:
        with (tempfile.TemporaryDirectory() as folder,
              Process([PROGRAM, "bench", "idle", "--dir", folder]) as begun):
            wait_for(lambda: list(pathlib.Path(folder).glob("*/node/*")), 30)
            assert len(processes_of(folder)) > 2
            assert begun.stop(number, 30) == -number
            wait_for(lambda: not os.listdir(folder) and not processes_of(folder), 30)


def latency():
    report = measure("latency", "--size", "50", "--count", "100", "--tcp")
    expect(report, {"size": 50, "count": 100, "tcp": True}, ["p50_us", "p99_us", "p999_us"])
    assert report["p50_us"] <= report["p99_us"] <= report["p999_us"]


def check_jobs(client):
    def check(folder):
        report = measure("jobs", "--size", "50", "--count", "500", "--workers", "2", "--level", "os",
                         "--starts", "10", "--dir", folder, *(["--client"] if client else []))
        expect(report,
               {"size": 50, "count": 500, "workers": 2, "level": "os", "starts": 10, "lost": 0,
                "client": client, "directory": folder},
               ["adds_per_s", "runs_per_s", "both_per_s", "start_p50_us", "start_p99_us", "rss_mb"])
    in_scratch(check)


def jobs():
    check_jobs(client=False)


def jobs_by_client():
    check_jobs(client=True)


def jobs_standing():
    def check(folder):
        report = measure("jobs", "--standing", "1000", "--standing-seconds", "0.5", "--dir", folder)
        expect(report, {"standing": 1000, "standing_seconds": 0.5, "level": "disk"},
               ["adds_per_s", "both_per_s", "rss_mb", "rss_standing_mb"])
    in_scratch(check)


def jobs_in_queues():
    def check(folder):
        for flags, echoed in [
            (["--keys", "7", "--batch", "30"], {"queue": {"type": "keyed"}, "keys": 7, "batch": 30}),
            (["--type", "ordered", "--client"], {"queue": {"type": "ordered"}, "client": True}),
            (["--concurrency", "4", "--time-limit", "60", "--unique"],
             {"queue": {"concurrency": "4", "time_limit": "60"}, "unique": True}),
        ]:
            report = measure("jobs", "--count", "100", "--seconds", "60", "--dir", folder, *flags)
            expect(report, {"workers": 1, "parallel": 4, "ran": 100, "repeated": 0, **echoed}, ["both_per_s"])
        # The rate applies, so the time runs out before the jobs do.
        report = measure("jobs", "--rate", "10/s", "--count", "1000", "--seconds", "1", "--dir", folder)
        assert 0 < report["ran"] < 1000, report
    in_scratch(check)


def backlog():
    def check(folder):
        report = measure("backlog", "--count", "3000", "--topics", "500", "--status", "--dir", folder)
        expect(report, {"count": 3000, "topics": 500}, ["adds_per_s", "open_s", "rss_mb", "runs_per_s", "status_ms"])
    in_scratch(check)


def backlog_kinds():
    def check(folder):
        for kind in "delayed", "unique", "keyed", "finished", "tagged":
            status = ["--status"] if kind in ("delayed", "finished") else []
            report = measure("backlog", "--kind", kind, "--count", "500", "--runs", "50", *status, "--dir", folder)
            expect(report, {"kind": kind, "count": 500, "runs": 50}, ["open_s", "rss_mb", "runs_per_s"])
        expect(report, {}, ["count_unused_tag_ms", "count_rare_tag_ms"])
        expect(measure("jobs", "--tag", "--count", "100", "--dir", folder), {"tag": True, "ran": 100}, [])
    in_scratch(check)
    assert "unknown kind" in run("backlog", "--kind", "other").stderr
    assert "runs 2" in run("backlog", "--count", "1", "--runs", "2").stderr


def neighbours():
    def check(folder):
        tiny = ["neighbours", "--shrink", "1000", "--dir", folder]
        report = measure(*tiny)
        done = {"owner": {}, "replicas": {}, "redis": {}}
        for row in report["rows"]:
            expect(row, {"failed_adds": 0}, ["adds", "add_p50_ms", "add_p99_ms", "add_max_ms", "start_p99_ms"])
            done[row["store"]][row["name"]] = row["work_count"]
        common = {"quiet": 0, "flood_of_adds": 500, "large_payloads": 1, "backup": 1}
        has_redis = "redis" in report["versions"]
        assert done.pop("redis") == (common | {"purge": 501} if has_redis else {}), report
        (note,) = report["skipped"]
        assert ("add_workflow" in note) == has_redis and "purge" not in note, note
        for counts in done.values():
            expect(counts, common | {"add_workflow": 100, "count_by_tag": 2, "stop_by_tag": 100, "large_results": 1},
                   ["purge", "flood_of_events"])

        # A single row gets the backlog that it needs.
        rows = measure(*tiny, "--store", "owner", "--only", "purge", "--rounds", "2")["rows"]
        assert [row["every_round"]["work_count"] for row in rows] == [[0, 0], [500, 500]], rows
        assert "jobs/s" in run(*tiny, "--store", "owner", "--only", "purge").stdout
    in_scratch(check)
    assert "unknown row" in run("neighbours", "--only", "other").stderr
    assert "unknown store" in run("neighbours", "--store", "other").stderr


def gateway():
    def check(folder):
        tiny = ["gateway", "--shrink", "160", "--rounds", "1", "--dir", folder]
        rows = measure(*tiny)["rows"]
        jobs = {"single_adds": 187, "batched_adds": 1250, "empty_jobs": 625, "start": 3}
        assert {row["name"]: row["jobs"] for row in rows} == jobs, rows
        for row in rows:
            expect(row, {"ratio": row["gateway"] / row["native"]}, ["gateway", "native"])
        text = run(*tiny, "--only", "empty_jobs", "--confirm").stdout
        assert "jobs/s" in text and "single_adds" not in text, text
    in_scratch(check)
    assert "unknown row" in run("gateway", "--only", "other").stderr


def console():
    def check(folder):
        report = measure("console", "--waiting", "1000", "--rounds", "1", "--dir", folder)
        expect(report, {"waiting": 1000, "pages": 10, "requests": 23},
               ["first_page_ms", "jobs_per_s", "jobs_with_pages_per_s"])
    in_scratch(check)


def turns():
    def check(folder):
        report = measure("turns", "--topics", "20", "--patterns", "2", "--consumers", "3", "--dir", folder)
        expect(report, {"topics": 20, "consumers": 3}, ["one_job_turn_p99_us", "handed_out_us", "trip_p50_us"])
    in_scratch(check)


def outbox():
    def check(folder):
        report = measure("outbox", "--count", "50", "--destinations", "2", "--dir", folder)
        expect(report, {"count": 50, "destinations": 2, "lost": 0, "repeated": 0, "out_of_order": 0},
               ["publishes_per_s", "publish_p50_us", "stored_per_s", "handled_per_s"])
    in_scratch(check)


def schedules():
    def check(folder):
        report = measure("schedules", "--count", "21", "--firings", "5", "--dir", folder)
        expect(report, {"count": 21, "firings": 5}, ["set_per_s", "next_us", "rss_mb", "all_added_s", "started_p99_ms"])
    in_scratch(check)


def travel():
    def check(folder):
        report = measure("travel", "--count", "300", "--dir", folder)
        expect(report, {"count": 300}, ["at_home_per_s", "elsewhere_per_s", "move_s", "retire_s"])
    in_scratch(check)


def relay():
    def check(folder):
        report = measure("relay", "--count", "50", "--batch", "20", "--rounds", "1", "--singles", "3", "--dir", folder)
        expect(report, {"count": 50, "batch": 20}, ["publish_per_s", "sqlite_per_s", "sqlite_ratio", "sqlite_p99_ms"])
    in_scratch(check)


def idle():
    def check(folder):
        report = measure("idle", "--seconds", "0.5", "--dir", folder)
        expect(report, {"seconds": 0.5}, ["rss_mb"])
        assert report["cpu_percent"] >= 0
    in_scratch(check)


def mesh():
    report = measure("mesh", "--nodes", "4", "--seconds", "0.5")
    expect(report, {"nodes": 4, "seconds": 0.5, "false_deaths": 0}, ["formed_ms"])
    for name in "fds", "rss_mb", "idle_bytes_per_s", "idle_messages_per_s", "cpu_percent":
        assert 0 <= report[name]["mean"] <= report[name]["most"] + 1e-9, report
    for name in "registered_ms", "unregistered_ms":
        assert 0 < report[name]["p50"] <= report[name]["most"], report
    # Two sockets that listen and their threads, and a connection each way to three others at least.
    assert 2 + 3 * 2 < report["fds"]["mean"] < 100
    assert report["rss_mb"]["mean"] > 1


def mesh_restart():
    def check(folder):
        report = measure("mesh", "--nodes", "6", "--seconds", "0.1", "--restart", "--away", "0.5",
                         "--dir", folder, kills=1)
        expect(report, {"nodes": 6, "restart": True, "away_seconds": 0.5, "directory": folder,
                        "false_deaths": 0, "restart_false_deaths": 0},
               ["restart_gone_ms", "restart_back_ms", "jobs_added", "slowest_job_ms"])
        # Those that were under way at the first node, and those of no other.
        assert 0 <= report["jobs_repeated"] < report["jobs_added"] / 2, report
    in_scratch(check)


def compare():
    def check(folder):
        for what, count in (("events", 2000), ("typed", 2000), ("fanout", 1000), ("latency", 50), ("jobs", 500),
                            ("outbox", 500)):
            report = measure("compare", what, "--rounds", "2", "--count", str(count), "--dir", folder)
            expect(report, {"what": what, "rounds": 2, "size": 100, "count": count, "secure": False},
                   ["ratio", "headrace", "limit"])
            assert "plain" not in report
            assert what != "jobs" or report["headrace_figure"] == "adds_per_s"
            assert abs(report["ratio"] - report["headrace"] / report["limit"]) < 1e-9
            rounds = report["every_round"]
            assert len(rounds) == 2
            sides = ["headrace", "limit"]
            if what == "latency":
                assert abs(report["p99_ratio"] - report["p99_headrace"] / report["p99_limit"]) < 1e-9
                sides += ["p99_headrace", "p99_limit"]
            for side in sides:
                middle = sum(each[side] for each in rounds) / 2
                assert abs(report[side] - middle) <= 1e-9 * middle
    in_scratch(check)


def join():
    for secure in False, True:
        report = measure("join", "--count", "2", *(["--secure"] if secure else []))
        expect(report, {"count": 2, "secure": secure}, ["p50_ms"])
        assert report["p50_ms"] <= report["most_ms"]


def secure():
    """A benchmark fails if one of its nodes reports another mode, so a figure proves the mode."""
    def check(folder):
        report = measure("events", "--secure", "--count", "200", "--size", "65536")
        expect(report, {"secure": True, "lost": 0}, ["delivered_per_s"])
        expect(measure("latency", "--secure", "--count", "20"), {"secure": True}, ["p50_us"])
        report = measure("jobs", "--secure", "--client", "--count", "200", "--starts", "5", "--dir", folder)
        expect(report, {"secure": True, "client": True, "lost": 0}, ["both_per_s"])
        report = measure("limits", "--secure", "--count", "1000", "--round-trips", "20",
                         "--disk-seconds", "0.05", "--dir", folder)
        expect(report, {"secure": True}, ["zmq_push_pull_per_s", "zmq_pub_sub_8_per_s", "zmq_rtt_p50_us"])
    in_scratch(check)


def compare_secure():
    def check(folder):
        for what, count, figure in (("events", 2000, "delivered_per_s"), ("latency", 50, "p50_us"),
                                    ("jobs", 500, "both_per_s")):
            report = measure("compare", what, "--secure", "--rounds", "1", "--count", str(count), "--dir", folder)
            expect(report, {"what": what, "secure": True, "headrace_figure": figure}, ["headrace", "plain", "limit"])
            [only_round] = report["every_round"]
            for prefix in ("", "p99_") if what == "latency" else ("",):
                ours, plain, limit = (report[prefix + side] for side in ("headrace", "plain", "limit"))
                assert only_round[prefix + "plain"] == plain
                assert math.isclose(report[prefix + "plain_ratio"], ours / plain)
                assert math.isclose(report[prefix + "ratio"], ours / limit)
    in_scratch(check)


def user_credentials():
    """The user's files are damaged here, so a node or a client that read them would fail."""
    with tempfile.TemporaryDirectory() as home:
        configuration = pathlib.Path(home, "headrace")
        configuration.mkdir()
        (configuration / "credential").write_text("hrc1_damaged")
        (configuration / "revoked").mkdir()
        os.environ.update(HOME=home, XDG_CONFIG_HOME=home, HEADRACE_CREDENTIAL="hrc1_damaged", HEADRACE_MIGRATE="1")
        for secure in False, True:
            report = measure("jobs", "--client", "--count", "100", "--starts", "2", "--dir", home,
                             *(["--secure"] if secure else []))
            expect(report, {"secure": secure, "lost": 0}, ["both_per_s"])
        assert sorted(path.name for path in pathlib.Path(home).rglob("*")) == ["credential", "headrace", "revoked"]


def table():
    done = run("events", "--count", "1000")
    assert done.returncode == 0, done.stderr
    assert "delivered_per_s" in done.stdout
    assert "events" in done.stderr


def replicas():
    def check(folder):
        report = measure("replicas", "--only", "rate", "--only", "failover", "--only", "copy", "--count", "500",
                         "--waiting", "300", "--rounds", "1", "--copy-mb", "1", "--load", "200", "--dir", folder)
        expect(report, {"count": 500, "waiting": 300, "rounds": 1, "copy_mb": 1, "lost": 0},
               ["jobs_per_s", "jobs_per_s_unreplicated", "failover_p50_s", "copy_s"])
        assert "promote_p50_s" not in report

    in_scratch(check)


def leaves():
    def check(folder):
        report = measure("leaves", "--only", "idle", "--only", "failover", "--only", "rate", "--leaves", "6",
                         "--few", "2", "--per-process", "3", "--seconds", "1.2", "--count", "500", "--rounds", "1",
                         "--only", "restart", "--only", "nat", "--dir", folder)
        expect(report, {"leaves": 6, "few": 2, "per_process": 3, "seconds": 1.2, "count": 500, "rounds": 1},
               ["store_cpu_percent", "store_rss_mb", "leaf_cpu_percent", "leaf_cpu_percent_few", "leaf_descriptors",
                "failover_s", "restart_s", "nat_s", "jobs_per_s", "jobs_per_s_members", "jobs_per_s_ratio"])
        # A leaf closes the connection to its seed, with two descriptors, some seconds after its start.
        assert report["leaf_descriptors"] <= report["leaf_descriptors_few"] + 2, report
        assert report["store_descriptors"] > report["store_descriptors_few"], report
        assert "ready_s" not in report

    in_scratch(check)


def headline():
    """Without a compiler and without Python, the other systems are skipped and the rest is measured."""
    def check(folder):
        os.environ["PATH"] = folder
        report = measure("all", "--shrink", "1000", "--rounds", "3", "--seconds", "0.001",
                         "--python", "no-python", "--dir", folder)
        expect(report, {"rounds": 1, "shrink": 1000, "failed": [], "versions": {}}, ["seconds"])
        for package in "libhiredis-dev", "libnats-dev", "eclipse-zenoh":
            assert any(package in note for note in report["skipped"]), report["skipped"]
        assert any(note.startswith("Core NATS was skipped") for note in report["skipped"]), report["skipped"]
        for row in report["rows"]:
            assert (row["headrace"] is None) == (row["group"] in ("python", "frames")), row
            if row["group"] == "frames" or row["against"] in ("Redis Streams", "Zenoh", "NATS JetStream", "NATS over TCP"):
                assert row["baseline"] is None and row["ratio"] is None, row
            else:
                assert math.isclose(row["ratio"], row["headrace"] / row["baseline"]), row
        [ordered] = [row for row in report["rows"] if row["name"] == "ordered"]
        figures = report["every_round"]
        assert math.isclose(ordered["baseline"], figures["sync_us"][0] + figures["round_trip_unpinned_us"][0])

        done = run("all", "--only", "jobs", "--shrink", "1000", "--rounds", "2", "--dir", folder)
        assert done.returncode == 0, done.stderr
        for words in "Adds through a client", "SPREAD", "Rounds: 2", "Redis was skipped":
            assert words in done.stdout, done.stdout
        assert "Events" not in done.stdout
    in_scratch(check)


def frames():
    """Typed and raw frames arrive whole, on one machine and on the LAN."""
    def check(folder):
        for lan in [[], ["--lan"]] if os.geteuid() == 0 else [[]]:
            report = measure("all", *lan, "--only", "frames_vga_raw", "--shrink", "1000", "--rounds", "1", "--dir", folder)
            [row] = report["rows"]
            assert row["headrace"] > 0 and row["baseline"] > 0 and report["failed"] == [], report
    in_scratch(check)


def lan():
    """The payloads cross a link with the requested delay, and a measurement fails if they do not."""
    if os.geteuid() != 0:
        print("making network namespaces needs root")
        sys.exit(77)
    tiny = ["all", "--lan", "--shrink", "1000", "--rounds", "1"]

    def check(folder):
        report = measure(*tiny, "--only", "events_1mib", "--only", "client_jobs", "--only", "worker_empty",
                         "--round-trip-us", "2000", "--dir", folder)
        assert [row["name"] for row in report["rows"]] == ["events_1mib", "client_jobs", "worker_empty"]
        assert all(row["headrace"] > 0 for row in report["rows"]) and report["failed"] == [], report
        measured, traffic = report["lan"]["measured"], report["lan"]["traffic"]
        assert measured["round_trip_us"] >= 2000 and measured["slow_round_trip_us"] >= 5000, measured
        assert traffic["events_1mib"]["roles"]["receiver"]["received_bytes"] >= 10 << 20, traffic
        assert traffic["client_jobs"]["roles"]["workers"]["received_bytes"] >= 100 * 100, traffic
    in_scratch(check)

    # With a setns() that does nothing, both nodes stay in the namespace that was created last.
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cc", "-shared", "-o", f"{folder}/stay.so", "-x", "c", "-"], check=True, text=True,
                       input="int setns(int descriptor, int type) { return 0; }")
        stay = ["env", f"LD_PRELOAD={folder}/stay.so"]
        done = run(*tiny, "--only", "events_1mib", "--json", prefix=stay)
        assert done.returncode == 1 and "events_1mib: traffic has bypassed the link" in done.stderr, done.stderr
        assert json.loads(done.stdout)["rows"][0]["headrace"] is None

    done = run(*tiny, prefix=["setpriv", "--bounding-set", "-sys_admin"])
    assert (done.returncode, done.stdout) == (1, "") and "CAP_SYS_ADMIN" in done.stderr, done


def bad_input():
    for arguments, words in [
        (["evnets"], ["evnets", "did you mean 'events'"]),
        (["all", "--only", "speed"], ["speed", "queues"]),
        (["all", "--lan", "--only", "queues"], ["queues", "worker", "client_jobs"]),
        (["all", "--lan", "--link-mbit", "9"], ["link-mbit 9"]),
        (["all", "--lan", "--round-trip-us", "100001"], ["round-trip-us 100001"]),
        (["all", "--round-trip-us", "500"], ["--round-trip-us", "--lan"]),
        (["all", "--shrink", "0"], ["shrink 0"]),
        (["compare", "jobs", "--tcp"], ["jobs", "--tcp"]),
        (["events", "--view"], ["--view", "--python"]),
        (["compare"], ["WHAT is missing"]),
        (["compare", "speed"], ["speed", "fanout"]),
        (["compare", "outbox", "--secure"], ["outbox", "--secure"]),
        (["events", "--stall", "--secure"], ["--secure", "--stall"]),
        (["events", "--python", "--secure"], ["--python"]),
        (["jobs", "--python", "--secure"], ["--secure", "--python"]),
        (["join", "--count", "0"], ["count 0"]),
        (["events", "--size", "0"], ["size 0"]),
        (["events", "--size", str((64 << 20) + 1)], ["size 67108865"]),
        (["events", "--subscribers", "-1"], ["subscribers -1"]),
        (["events", "--speed", "1"], ["--speed"]),
        (["events", "--stall", "--rate", "-1"], ["rate -1"]),
        (["events", "--stall", "--topics", "1"], ["--topics", "--stall"]),
        (["events", "--rate", "1000"], ["--rate", "--stall"]),
        (["latency", "--count", "0"], ["count 0"]),
        (["jobs", "--level", "paper"], ["paper"]),
        (["jobs", "--type", "sorted"], ["sorted", "keyed"]),
        (["jobs", "--keys", "4", "--standing", "10"], ["--standing", "--keys"]),
        (["jobs", "--batch", "0"], ["batch 0"]),
        (["jobs", "--size", "7"], ["size 7"]),
        (["jobs", "--dir", "/nowhere/at/all"], ["/nowhere/at/all"]),
        (["idle", "--seconds", "soon"], ["soon"]),
        (["replicas", "--only", "speed"], ["speed", "failover"]),
        (["replicas", "--rounds", "0"], ["rounds 0"]),
        (["leaves", "--only", "speed"], ["speed", "failover"]),
        (["leaves", "--leaves", "8001"], ["leaves 8001"]),
        (["mesh", "--nodes", "1"], ["nodes 1"]),
        (["mesh", "--nodes", "501"], ["nodes 501"]),
        (["mesh", "--restart", "--away", "21"], ["away"]),
        (["limits", "--round-trips", "0"], ["0"]),
    ]:
        done = run(*arguments)
        assert done.returncode == 2, (arguments, done.returncode, done.stderr)
        assert done.stdout == "" and done.stderr.count("\n") == 1, (arguments, done.stderr)
        for word in words:
            assert word in done.stderr, (arguments, done.stderr)


CHECKS = {check.__name__: check
          for check in (limits, events, stall, stall_in_the_background, killed, latency, jobs, jobs_by_client,
                        jobs_standing, backlog, turns, outbox, relay, travel, schedules, idle, mesh, mesh_restart,
                        compare, table, bad_input, join, secure, compare_secure, user_credentials, console,
                        replicas, leaves, jobs_in_queues, headline, lan, frames, neighbours, backlog_kinds, gateway)}
CHECKS[sys.argv[2]]()
