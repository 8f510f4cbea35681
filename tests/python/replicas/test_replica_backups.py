"""`headrace store backup` at a host never passes a stale replica off as a fresh one."""

import json

import pytest
from replica_sets import cluster  # noqa: F401

pytestmark = pytest.mark.ci


def test_the_backup_of_a_replica_with_a_mark_of_damage_needs_yes(cluster):  # noqa: F811
    cluster.create()
    cluster["c"].stop()
    (cluster["c"].data / "replica/damaged").write_text("a table has a wrong checksum")
    refused = cluster.run("store", "backup", "first", "--data", "c", code=1)
    assert "replica is damaged" in refused.stderr
    cluster.run("store", "backup", "second", "--data", "c", "--yes")


def test_a_backup_waits_for_its_host_to_catch_up_or_says_that_it_is_stale(cluster):  # noqa: F811
    def back_up(target, *options, code=0):
        return cluster.run("store", "backup", target, "--data", "c", "--json", *options, code=code)

    cluster.create()
    cluster.run("replicas", "promote", "main", "a")
    first = json.loads(back_up("first").stdout)
    assert first["stale"] is False

    cluster["c"].stop()
    missed = cluster.json("job", "add", "idle")["id"]
    done = back_up("stopped")
    assert json.loads(done.stdout)["stale"] is True and "stale" in done.stderr

    # The host returns, but reaches no other host.
    for name in "ab":
        cluster[name].process.pause()
    cluster["c"].start()
    error = json.loads(back_up("refused", "--timeout=1.5s", code=1).stderr)
    assert error["error"]["code"] == "Unreachable"
    assert not list(cluster.folder.glob("refused*"))
    done = back_up("stale", "--timeout", "0s", "--yes")
    stale = json.loads(done.stdout)
    assert "stale" in done.stderr
    assert stale["stale"] is True and stale["fresh_at"] >= first["fresh_at"]

    for name in "ab":
        cluster[name].process.resume()
    assert json.loads(back_up("fresh", "--timeout", "60s").stdout)["stale"] is False
    assert missed in cluster.run("job", "list", "--data", "fresh/replica", "--json").stdout
    assert missed not in cluster.run("job", "list", "--data", "stale/replica", "--json").stdout
