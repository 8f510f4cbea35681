"""The disk of one host is slow, hung, failing or full, while its replica set is under load."""

import pytest

DISKS = {
    "slow": {"sync_ms": 100},
    "hung": {"sync_ms": 3_600_000},
    "failing": {"failing": True},
    "full": {"full": True},
}


@pytest.mark.parametrize(
    ("disk", "role"),
    [
        ("full", "primary"),
        ("hung", "backup"),
        pytest.param("slow", "primary", marks=pytest.mark.long),
        ("slow", "backup"),
        pytest.param("full", "backup", marks=pytest.mark.long),
        ("failing", "backup"),
        ("failing", "primary"),
        ("hung", "primary"),
    ],
)
def test_the_set_works_around_a_bad_disk_and_needs_no_restart(cluster, load, disk, role):
    primary = cluster.wait_healthy()
    victim = primary if role == "primary" else cluster.others(primary)[0]
    victim.set_disk(**DISKS[disk])
    if role == "primary" and disk != "slow":
        cluster.wait_primary(cluster.others(victim))
    if disk in ("full", "failing"):
        cluster.wait_until("the set reports the disk", lambda info: info.state == "degraded")
    load.goes_on()
    victim.set_disk()
    cluster.wait_healthy()
    cluster.promote(victim)
    load.verify()


def test_a_primary_with_a_slow_disk_reads_what_the_backups_have_acknowledged(cluster, load, chance):
    primary = cluster.wait_healthy()
    primary.set_disk(sync_ms=100)
    for _ in range(3):
        payload = chance.randbytes(200_000)  # Only the store keeps a payload of this size.
        job = cluster.node.jobs.add("idle.read", None, payload)
        assert cluster.node.jobs.payload(job.id) == payload
    primary.set_disk()
    load.verify()
