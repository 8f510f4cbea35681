"""What `headrace status` says about an outbox table."""

# ruff: noqa: F811 - a test's argument has the name of the imported fixture

from __future__ import annotations

import json
import shlex

import headrace
import postgres
import pytest
from processes import Daemon, run
from relay_site import POSTGRESQL, SQLITE, each, quiet_server  # noqa: F401 - two fixtures
from waiting import wait_for


def relay_troubles(node):
    done = run("status", "--json", "--timeout", "20s", "--node", node.endpoint, code=None)
    return [one for one in json.loads(done.stdout)["troubles"] if one["code"].startswith("relay.")]


@pytest.mark.ci
def test_dead_rows_outlast_their_relay_and_are_a_trouble_until_they_are_retried(each):
    @each(POSTGRESQL + SQLITE)
    def _(shop):
        shop.create()
        shop.add(1, 2)
        shop.sql("UPDATE headrace_outbox SET state = 'DEAD', error = 'no such queue'")
        node = shop.relay().node
        (trouble,) = wait_for(lambda: relay_troubles(node), interval=0.5)
        assert trouble["code"] == "relay.dead"
        assert "2 DEAD rows" in trouble["message"] and "no such queue" in trouble["message"]
        text = run("status", "--timeout", "20s", "--node", node.endpoint, code=None).stdout
        assert "Outbox tables: 2 DEAD rows." in text
        shop.sql("UPDATE headrace_outbox SET state = 'PENDING'")
        wait_for(lambda: not relay_troubles(node), interval=1)


def test_a_table_without_a_relay_is_a_trouble_until_it_is_dismissed(tmp_path):
    path = tmp_path / "my shop.db"
    path.touch()
    prefix = f"$relay.headrace_outbox@{tmp_path}/my_shop.db:"
    with (
        Daemon("--data", str(tmp_path / "data")) as daemon,
        headrace.connect(daemon.endpoint) as owner,
    ):
        with headrace.Node(name="web", join=[owner.endpoint]) as program:
            program.wait_ready(20)
            program.relay(f"sqlite:{path}")
            ((record, value),) = wait_for(lambda: owner.settings.items(prefix))
        assert relay_troubles(owner) == []
        owner.settings.set(record, value | {"seen": value["seen"] - 75_000_000})
        (trouble,) = relay_troubles(owner)
        assert trouble["code"] == "relay.missing" and "at web" in trouble["message"]
        run(*shlex.split(trouble["remedies"][0]["command"])[1:])
        assert relay_troubles(owner) == []
        daemon.wait_for_log("remove the setting")
        assert "set the setting" not in daemon.log()


@pytest.mark.ci
def test_equal_names_on_two_servers_are_two_tables(quiet_server, tmp_path):
    with postgres.Server("fsync=off") as other, headrace.Node(data=tmp_path) as node:
        for server in quiet_server, other:
            node.relay(server.url(), table="twin")
        wait_for(lambda: len(node.settings.items("$relay.public.twin@postgres:")) == 2)
