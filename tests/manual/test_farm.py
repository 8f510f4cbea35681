"""A farm of three hosts lives through each bad day of the operator's guide, in the page's order.

The test causes each trouble. The page's own command lines deal with it. After each day, every
acknowledged job must have succeeded, except the jobs that the guide says are lost.
"""

import json

import pytest
from farm import HOSTS, Farm
from guide import Guide
from terminal import PATIENCE
from waiting import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

SLOTS = 6  # Three workers run two frames each.


def start_work(farm, count=12):
    """Adds frames, and waits until the home has them all and every worker is busy."""
    farm.hold_frames()
    frames = farm.add("birch", count)
    wait_for(
        lambda: (
            any(
                host["name"] == "anvil" and host["owns"] == count for host in farm.status()["hosts"]
            )
            and len(farm.frames("--state active")) == SLOTS
        ),
        PATIENCE,
        lambda: f"{SLOTS} frames run, and anvil owns {count}: {farm.status()}",
        interval=0.2,
    )
    return frames


def wait_for_report(farm, count):
    """Waits until birch knows that anvil owns this many jobs. Owners report every few seconds."""
    (anvil,) = (host["id"] for host in farm.status()["hosts"] if host["name"] == "anvil")

    def report(host):
        return farm.attempt(host, f"headrace settings get --json '$owner.{anvil}'").stdout

    def has_arrived():
        sent = report("anvil")
        return f'"queues":{{"render":{count}}}' in sent and sent == report("birch")

    wait_for(
        has_arrived,
        PATIENCE,
        lambda: f"anvil reports {count} jobs: {report('birch')}",
        interval=0.2,
    )


def set_up(farm, guide):
    common, head = guide.take("[queue.render]").split("\n\n")
    farm.install(common + "\n", head)
    wait_for(
        lambda: all(
            sum(host["workers"] for host in status["hosts"]) == 3
            and status["queues"][-1]["home"] == "anvil"
            for status in map(farm.status, ("anvil", "birch", "cedar"))
        ),
        PATIENCE,
        lambda: f"each host knows all workers and the home of render: {farm.status()}",
        interval=0.2,
    )
    members = json.loads(farm.run("birch", "headrace members --json"))
    assert [member["security"] for member in members] == ["secure"] * 6
    start_work(farm)
    guide.follow("farm: OK")
    farm.finish()


def reboot(farm, guide):
    frames = start_work(farm, 30)
    farm.release_frames()
    guide.follow("host drain anvil")
    farm.finish()
    farm.shut_down("anvil")
    guide.follow("anvil shut down")
    frames |= farm.add("cedar", 6)
    farm.finish()
    farm.boot("anvil")
    guide.follow("host resume anvil")
    assert {farm.renderings()[frame] for frame in frames} == {1}


def full_disk(farm, guide):
    farm.run("anvil", "headrace job remove --state succeeded --yes")
    farm.add("anvil", 12)
    farm.finish()
    start_work(farm)
    # The size is fixed first, or the file could also take the reserve that the daemon releases.
    free = int(farm.run("anvil", "df --output=avail -B1 /var/lib").split()[1])
    farm.run("anvil", f"fallocate --length {free - 2**20} /var/lib/filler")
    guide.follow("The disk of anvil is full")
    assert "is full" in farm.attempt("anvil", "headrace job add render.frame frame:=0").stderr
    farm.add("birch", 3)
    guide.follow("job remove")
    farm.run("anvil", "rm /var/lib/filler")
    farm.finish()
    farm.add("anvil", 3)
    farm.finish()
    assert 0 not in farm.renderings()


def stuck_jobs(farm, guide):
    farm.run("cedar", "headrace job add rendr.frame frame:=0")
    guide.follow("rendr.frame")
    (farm.folder / "hang").touch()
    farm.add("cedar", 1)
    guide.follow("job stop")
    farm.finish()
    farm.run("anvil", "cat >> /etc/headrace/node.toml", guide.take("time_limit"))
    guide.follow("headrace reload")


def broken_worker(farm, guide):
    farm.run("cedar", "touch /etc/headrace/broken")

    def is_paused():
        farm.add("birch", 20)
        return any(trouble["code"] == "worker.paused" for trouble in farm.status()["troubles"])

    wait_for(
        is_paused, PATIENCE, lambda: f"the worker of cedar is paused: {farm.status()}", interval=0.2
    )
    guide.follow("is paused")
    guide.follow("job retry --failed")
    farm.finish()
    farm.run("cedar", "rm /etc/headrace/broken")
    guide.follow("host resume cedar")


def gone_for_a_while(farm, guide):
    # After a forced move, the jobs that were running wait for their lease, by default for 33 s.
    farm.run("birch", "headrace queue set render lease=5s")
    start_work(farm)
    wait_for_report(farm, 12)
    farm.crash("anvil")
    farm.add("cedar", 3)  # cedar does not know of the crash yet, and sends these to anvil.
    guide.follow("anvil has been offline")
    meanwhile = farm.add("cedar", 3)
    farm.release_frames()
    guide.follow("--force")
    farm.wait_for_frames("--state succeeded", meanwhile)
    guide.follow("systemctl start")
    farm.finish()


def restore(farm, guide):
    saved = start_work(farm)
    guide.follow("store backup")
    guide.follow("/mnt/backup/authority")
    farm.finish()
    lost = start_work(farm, 9)
    wait_for_report(farm, 9)
    farm.crash("anvil")
    farm.run("anvil", "rm -r /var/lib/headrace/*")
    farm.boot("anvil")
    guide.follow("Another node named anvil")
    farm.add("cedar", 3)
    guide.follow("store restore")
    farm.release_frames()
    guide.follow("host forget")
    farm.acknowledged |= saved
    farm.finish(lost)
    assert min(farm.renderings()[frame] for frame in saved) >= 2


def gone_for_good(farm, guide):
    lost = start_work(farm)
    wait_for_report(farm, 12)
    farm.crash("anvil")
    farm.add("cedar", 3)
    wait_for(
        lambda: [trouble["code"] for trouble in farm.status()["troubles"]] == ["owner.offline"],
        PATIENCE,
        lambda: f"anvil is dead: {farm.status()}",
        interval=0.2,
    )
    guide.follow("host forget anvil")
    farm.finish(lost)


def stolen_machine(farm, guide):
    def ask_from_anvil(host):
        return farm.attempt("anvil", f"headrace members --node {HOSTS[host]}:7420")

    farm.run("anvil", "rm ~/.config/headrace/authority ~/.config/headrace/issued")
    assert ask_from_anvil("birch").returncode == 0
    guide.follow("revoke anvil")
    for host in ("birch", "cedar"):
        refused = ask_from_anvil(host)
        assert refused.returncode != 0 and "revoked" in refused.stderr, refused
    farm.add("cedar", 3)
    farm.finish()


def retirement(farm, guide):
    for _ in range(3):
        farm.run("cedar", "headrace job add cleanup")
    owned = farm.run("cedar", "headrace job list --topic cleanup --json")
    guide.follow("host retire cedar")
    inherited = farm.run("birch", "headrace job list --topic cleanup --state queued --json")
    assert [job["id"] for job in json.loads(inherited)] == [job["id"] for job in json.loads(owned)]


DAYS = [
    set_up,
    reboot,
    full_disk,
    stuck_jobs,
    broken_worker,
    gone_for_a_while,
    restore,
    gone_for_good,
    stolen_machine,
    retirement,
]


def test_the_guide_gets_a_farm_through_its_bad_days(farm_reader):
    guide = Guide(farm_reader)
    farm = Farm(farm_reader)
    try:
        for day in DAYS:
            day(farm, guide)
    finally:
        farm.gate.close()
        print(farm.logs())  # pytest shows this only after a failure.
    assert guide.blocks == [], "nothing runs these blocks"
