"""The history of job counts outlasts its owner's process, and the charts show it.

tests/unit/history covers a whole week, the bound and the clocks.
"""

# ruff: noqa: F811 - the tests take the imported fixtures `cluster` and `ui`

import json

import headrace
import pytest
from browsing import MARKUP, NARROW, ui  # noqa: F401
from consoles import PATIENCE, Server, await_report
from processes import run
from replica_sets import Cluster, cluster  # noqa: F401

VALUES = "Object.values(Chart.instances).map(({data}) => [...data.datasets[0].data])"
SHADED = "[...Object.values(Chart.instances)[0].config.options.plugins.shading.at]"


def total(values):
    return sum(filter(None, values))


def run_jobs(host, count):
    """Runs jobs in the queue `mail`."""
    with headrace.connect(host.endpoint) as client:
        client.queues["mail"].set(topics=["mail"])
        jobs = client.jobs.add_many([{"topic": "mail"}] * count)
        options = {"join": [host.endpoint], "cluster": host.cluster.name}
        with headrace.Node(**options) as worker:
            worker.consume("mail", lambda job: None)
            for job in jobs:
                job.result(PATIENCE)


def await_stored(console, count):
    """An owner stores its counts when their interval has ended."""
    console.wait("history", lambda history: total(history["succeeded"][:-1]) == count, step=10)


def await_totals(console, count):
    for query in ({}, {"range": "1d"}, {"range": "7d", "queue": "mail"}):
        console.wait(
            "history", lambda h: total(h["succeeded"]) == count and not h["last_known"], **query
        )


def test_the_route_checks_its_parameters(node):
    node.jobs.add("idle")
    with Server(node) as console:
        for query, message in (
            ("range=2h", "use 1h, 1d or 7d"),
            ("range=7d&step=60", "points of 3600 seconds"),
            (f"queue={'q' * 65}", "at most 64 bytes"),
        ):
            status, text = console.refusal(f"/api/history?{query}")
            assert (status, message in text) == (400, True)
        week = console.get("history", range="7d", queue="default")
        assert (week["step"], week["waiting"]) == (3600, [None] * 167 + [1])
        assert "published" not in week
        assert console.get("history", range="1d", queue="q" * 64)["waiting"] == [None] * 143 + [0]


@pytest.mark.ci
def test_the_charts_outlast_a_crash_a_stop_and_a_repair(ui, tmp_path):
    with Cluster(tmp_path) as cluster:
        cluster.start("anvil", "birch")
        anvil = cluster["anvil"]
        console = ui.console(cluster["birch"].endpoint)
        run_jobs(anvil, 7)
        cluster.run("job", "add", "mail", at=anvil)
        unwatched = ui.console(cluster["birch"].endpoint)  # It gets no request before the crash.
        page = ui.open(console, "/queue?name=mail")
        ui.shows_as_text(page, "7 in total", "1 now")
        with headrace.connect(cluster["birch"].endpoint) as client:
            await_report(client, "anvil", unfinished=1)
        console.wait("history", lambda history: history["waiting"][-2] == 1, step=10)

        anvil.kill()
        unwatched.wait("history", lambda h: h["last_known"] and total(h["succeeded"]) == 7)
        ui.shows_as_text(page, "Last known", "last known counts of anvil", "1 when last known")
        page.get_by_role("link", name="Week").click()
        ui.expect(page).to_have_url(f"{console.address}/#/queue?name=mail&range=7d")
        ui.shows_as_text(page, "Jobs in the last week", "7 in total", "Last known")
        page.wait_for_function(f"() => {SHADED}.length === 84 && {SHADED}.at(-1)")

        anvil.start()
        await_totals(console, 7)
        run_jobs(anvil, 2)
        ui.shows_as_text(page, "10 in total", "0 now")
        ui.expect(page.locator("main")).not_to_contain_text("Last known")

        anvil.stop()
        checked = json.loads(run("store", "check", anvil.data, "--json").stdout)
        assert checked["spaces"]["H"]["rows"] >= 4
        run("store", "backup", tmp_path / "backup", "--data", anvil.data)
        run("store", "repair", tmp_path / "repaired", "--data", tmp_path / "backup")
    with headrace.Node(data=tmp_path / "repaired", moved=True) as node, Server(node) as other:
        await_totals(other, 10)


@pytest.mark.ci
def test_the_history_of_a_replica_set_outlasts_a_failover(cluster):
    cluster.create()
    first = cluster.primary()
    backup = next(host for host in cluster.hosts if host is not first)
    with Server(backup.endpoint, timeout="5s") as console:
        run_jobs(backup, 5)
        await_stored(console, 5)
        first.kill()
        # The dead host's own store has had no jobs, so that host is no reason for a gap.
        console.wait("history", lambda h: total(h["succeeded"]) == 5 and h["last_known"])
        cluster.primary(other_than=first, at=backup)
        run_jobs(backup, 3)
    with Server(backup.endpoint, timeout="5s") as console:
        await_totals(console, 8)
        first.start()
        cluster.wait_healthy()
        await_totals(console, 8)

        cluster.run("replicas", "dissolve", "main", "--heir", backup.name, "--yes", at=backup)
        run_jobs(backup, 1)
        await_totals(console, 1)


@pytest.mark.ci
def test_the_chart_of_a_week_shades_a_gap(ui, node):
    # The week ends in the hour after 06:00 on a Friday, and Monday is missing. The week must lie
    # in the past, because the page omits the date of a time on the current day.
    values = [1] * 65 + [None] * 24 + [1] * 79
    history = {"start": "2021-01-01T07:00:00Z", "step": 3600, "succeeded": values}
    history |= {"failed": values, "waiting": values, "partial": [], "missing": [], "last_known": []}
    history["gaps"] = [
        {"name": MARKUP, "from": "2021-01-04T00:00:00Z", "until": "2021-01-05T00:00:00Z"}
    ]
    page = ui.open(ui.console(node.endpoint), "/nowhere", timezone_id="UTC", viewport=NARROW)
    page.route("**/api/history?range=7d", lambda route: route.fulfill(json=history))
    ui.go(page, "/?range=7d")
    ui.shows_as_text(page, "144 in total", f"lack the counts of {MARKUP} from 2021-01-04 00:00:00")
    page.wait_for_function("() => globalThis.Chart && Object.keys(Chart.instances).length === 3")
    assert page.evaluate(VALUES)[0] == [2] * 32 + [None] * 12 + [2] * 39 + [1]
    assert page.evaluate(SHADED) == [False] * 32 + [True] * 12 + [False] * 40
    ticks = page.evaluate("Object.values(Chart.instances)[0].scales.x.ticks.map((t) => t.label)")
    assert ticks == ["Sat", "Sun", "Mon", "Tue", "Wed", "Thu", "Fri"]
    ui.fits(page)
