"""Backups by --config and --node, `job list --data`, `store restore`, and lost jobs."""

import json
import shlex
import shutil
import tarfile
from pathlib import Path

import headrace
import pytest
from commands import complaint, reply_at_terminal
from durable_site import Site
from processes import Daemon, run
from sandbox import LOOPBACK, machine, needs_root  # noqa: F401
from travel_site import agree, holds
from waiting import wait_for

RELEASED = Path(__file__).parents[2] / "golden" / "released"
NOBODY = 65534


@pytest.fixture
def host(machine):  # noqa: F811
    return machine


def ask(host, *arguments, **options):
    return json.loads(host.run(*arguments, "--json", **options).stdout)


def topics_in(host, directory, *options):
    return [job["topic"] for job in ask(host, "job", "list", "--data", directory, *options)]


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def test_a_backup_finds_the_data_directory_by_the_file_or_by_the_daemon(host):
    daemon = host.daemon("hall", *LOOPBACK)
    at = "--node", daemon.endpoint
    host.run("job", "add", "work", *at)
    (host.home() / "node.toml").write_text('data = "hall"\n')
    host.run("store", "backup", "by-file", "--config", "node.toml")
    host.run("store", "backup", "by-node", *at)
    assert topics_in(host, "by-file") == topics_in(host, "by-node") == ["work"]
    assert "is sound" in host.run("store", "check", "by-node").stdout
    host.run("store", "check", "by-node", "--data", "by-file", code=2)
    host.run("store", "backup", "both", "--data", "hall", *at, code=2)
    assert "leave out --data" in host.run("job", "list", "--data", "hall", code=1).stderr
    assert (
        "in use" in host.run("store", "restore", "by-node", "--data", "hall", "-y", code=1).stderr
    )


def test_the_store_commands_never_take_the_default_directory_for_the_named_node(host):
    headrace.Node(data=host.home() / ".local/state/headrace").close()
    daemon = host.daemon("hall", *LOOPBACK)
    named = {"env": {"HEADRACE_NODE": daemon.endpoint}}
    host.run("job", "add", "work", **named)
    assert f"copied from {host.home() / 'hall'}" in host.run("store", "backup", "a", **named).stdout
    assert topics_in(host, "a") == ["work"]
    for command in ("restore", "a", "--yes"), ("check",), ("dump",), ("repair", "b"):
        assert "HEADRACE_NODE" in host.run("store", *command, code=2, **named).stderr
    daemon.stop()
    assert "--data" in host.run("store", "backup", "b", code=1, **named).stderr
    made = ask(host, "store", "backup", "b", "--data", "hall", **named)
    assert made["source"] == str(host.home() / "hall")


def test_a_start_on_a_backup_needs_an_answer_or_an_option(tmp_path: Path) -> None:
    data, backup, moved, forced, restored = (
        tmp_path / name for name in ("data", "backup", "moved", "forced", "restored")
    )
    headrace.Node(data=data).close()
    for target in (backup, moved, forced):
        run("store", "backup", target, "--data", data)
    before = contents(backup)
    for command in (["node", *LOOPBACK], ["worker", "shop:app"]):
        screen = reply_at_terminal("n", *command, "--data", backup, code=1)
        assert f"job list --data {backup}" in screen
        reply_at_terminal("n", *command, "--data", backup, code=1, streams=["stdin", "stdout"])
    refused = complaint("node", *LOOPBACK, "--data", backup, code=2)
    assert "is a backup" in refused and "--yes" in refused
    assert "is a backup" in complaint("node", "--check", *LOOPBACK, "--data", backup, code=2)
    with pytest.raises(headrace.Invalid, match="is a backup.*force"):
        headrace.Node(data=backup)
    assert contents(backup) == before

    run("store", "restore", backup, "--data", restored)
    headrace.Node(data=restored).close()
    headrace.Node(data=moved, moved=True).close()
    headrace.Node(data=forced, force=True).close()
    for options in (["--yes"], []):  # After its first start, the directory is no backup any more.
        with Daemon("--data", backup, *options):
            pass


def test_the_jobs_of_a_backup_are_listed_as_a_node_lists_them(host):
    data = host.home() / "data"
    with headrace.Node(data=data) as node:
        node.queues["render"].set(topics="render")
        node.jobs.add_many([{"topic": "render", "params": {"frame": n}} for n in range(300)])
        node.jobs.stop(node.jobs.add("mail").id)
        removed = node.jobs.add("gone")
        node.jobs.stop(removed.id)
        node.jobs.remove(removed.id)
        live = ask(host, "job", "list", "--limit", "1000", "--node", node.endpoint)
        host.run("store", "backup", "backup", "--data", data)
    before = contents(host.home() / "backup")
    stored = ask(host, "job", "list", "--limit", "1000", "--data", "backup")
    assert [job | {"why": ""} for job in stored] == [job | {"why": ""} for job in live]
    assert topics_in(host, "backup", "--state", "stopped") == ["mail"]
    assert (
        topics_in(host, "backup", "--queue", "render", "--where", "frame > 297") == ["render"] * 2
    )
    page = "job", "list", "--data", "backup", "--page", "--newest", "--limit", "200"
    first = ask(host, *page)
    second = ask(host, *page, "--after", first["cursor"])
    assert (first["jobs"] + second["jobs"], second["more"]) == (stored[::-1], False)
    host.run(*page, "--json", "--after", "x", code=2)
    assert contents(host.home() / "backup") == before


@pytest.mark.parametrize("release", [".", "0.2.0"])
def test_the_jobs_in_a_store_of_a_release_are_listed(host, release):
    with tarfile.open(RELEASED / release / "data.tar.gz") as archive:
        archive.extraction_filter = lambda entry, _: entry
        archive.extractall(host.home() / "old")
    data = host.home() / "old" / "data"
    listed = ask(host, "job", "list", "--data", data)
    queued = [job["id"] for job in listed if job["state"] == "QUEUED"]
    with headrace.Node(data=data, cluster="alone") as node:
        assert [node.jobs.get(job).id for job in queued] == queued != []


@pytest.mark.parametrize("marked", [True, False])
def test_a_restored_node_knows_its_backup_and_can_list_its_lost_jobs(host, marked):
    with headrace.Node(data=host.home() / "data") as node:
        node.jobs.add("kept")
        host.run("store", "backup", "backup", "--data", "data")
        node.jobs.add("lost", {"frame": 7})
    if not marked:  # As release 0.3 has made it.
        (host.home() / "backup" / "last-backup").unlink()
    (host.home() / "data" / "last-backup").unlink()
    printed = host.run("store", "restore", "backup", "--data", "data", "-y").stdout
    listed = host.run(*shlex.split(printed.splitlines()[-1])[1:]).stdout
    assert [job["params"] for job in json.loads(listed)] == [{"frame": 7}]
    with headrace.Node(data=host.home() / "data", moved=True) as node:
        status = ask(host, "status", "--timeout=20s", "--node", node.endpoint, code=None)
    assert 0 <= status["hosts"][0]["backup_age"] < 600


def test_a_restore_counts_the_lost_jobs_and_keeps_the_replaced_store(host):
    data = host.home() / "data"
    with headrace.Node(data=data) as node:
        identity = node.id
        node.jobs.add("kept")
        repeated = node.jobs.add("repeated")
        host.run("store", "backup", "backup", "--data", data)
        node.jobs.stop(repeated.id)
        lost = [job.id for job in node.jobs.add_many([{"topic": "lost"}] * 3)]
    asked = host.run("store", "restore", "backup", "--data", data, code=2)
    assert "that are lost: 3" in asked.stdout
    assert all(f"{job}  lost  added" in asked.stdout for job in lost)
    assert topics_in(host, data).count("lost") == 3

    done = ask(host, "store", "restore", "backup", "--data", data, "-y")
    assert (done["unfinished"], done["lost"], done["repeated"]) == (2, 3, 1)
    assert done["lost_ids"] == lost
    assert topics_in(host, done["replaced"]).count("lost") == 3
    assert ask(host, "store", "restore", "backup", "--data", "new")["replaced"] is None
    for restored in (data, host.home() / "new"):
        with headrace.Node(data=restored, moved=True) as node:
            assert node.id == identity
            assert [job.topic for job in node.jobs.find(state="queued")] == ["kept", "repeated"]


def test_a_damaged_backup_is_refused_and_a_damaged_store_is_replaced(host):
    home = host.home()
    with headrace.Node(data=home / "data") as node:
        node.jobs.add("work")
    for name in ("good", "bad"):
        host.run("store", "backup", name, "--data", "data")
    for name in ("data", "bad"):
        (home / name / "db" / "CURRENT").write_text("junk")
    restore = "store", "restore", "--data", "data", "-y"
    assert "store repair" in host.run(*restore, "bad", code=1).stderr
    assert "damaged" in host.run("job", "list", "--data", "bad", code=1).stderr
    host.run(*restore, "data", code=2)
    assert ask(host, *restore, "good")["lost"] is None
    host.run("store", "check", "data")


@needs_root
def test_root_restores_for_the_user_of_the_daemon(host):
    host.daemon("hall", *LOOPBACK, user=NOBODY).stop()
    data = host.home(NOBODY) / "hall"
    host.run("store", "backup", "backup", "--data", data)
    shutil.copytree(host.home() / "backup", host.home() / "of-root")
    host.run("store", "restore", "of-root", "--data", data, "-y")
    host.daemon("hall", *LOOPBACK, "--moved", user=NOBODY)


def test_both_ends_report_how_many_transferred_jobs_a_restore_has_lost(host, tmp_path, caplog):
    with Site(tmp_path) as site:
        home = site.open("home")
        sender = site.open("sender", home)
        home.queues["work"].set(topics="work", scope="cluster")
        agree([home, sender], "$home.work")

        def transfer(count, total):
            sender.jobs.add_many([{"topic": "work"}] * count)
            holds(home, total)
            holds(sender, 0)

        transfer(5, 5)
        host.run("store", "backup", tmp_path / "backup", "--data", tmp_path / "home")
        transfer(7, 12)
        transfer(4, 16)
        home.close()
        host.run("store", "restore", tmp_path / "backup", "--data", tmp_path / "home", "-y")
        site.open("home", sender, moved=True)
        wait_for(lambda: f"lacks 11 jobs that node {sender.id}" in caplog.text)
        wait_for(lambda: "lacks 11 jobs that it had been sent" in caplog.text)
