"""The hosts of a replica set under load lose power, or disagree about the time."""

import pytest


def test_a_power_loss_of_all_hosts_loses_nothing(cluster, load, chance):
    for host in cluster.hosts:
        host.set_disk(sync_ms=200)  # An acknowledgement before the sync would now be far too early.
    load.goes_on()
    load.burst(chance)
    for host in cluster.hosts:
        host.wait_unsynced()
    for host in cluster.hosts:
        host.freeze()
    load.wait_client_blocked()
    for host in cluster.hosts:
        host.lose_power()
    for host in cluster.hosts:
        host.start()
    load.verify()


def test_a_backup_that_lost_power_has_all_that_it_acknowledged(cluster, load, chance):
    primary = cluster.wait_healthy()
    witness, behind = cluster.others(primary)
    behind.kill()  # A frozen host would find the missing entries in its socket.
    witness.set_disk(sync_ms=200)
    load.goes_on()
    load.burst(chance)
    witness.wait_unsynced()
    primary.freeze()
    witness.freeze()  # Its unsynced bytes stay unsynced.
    load.wait_client_blocked()
    witness.lose_power()
    witness.start()
    behind.start()
    cluster.wait_primary([witness, behind])
    primary.thaw()
    load.verify()


@pytest.mark.regular
def test_hosts_whose_clocks_are_an_hour_apart_take_over_from_each_other(cluster, load, chance):
    primary = cluster.wait_healthy()
    ahead, behind = cluster.others(primary)
    ahead.set_clock(3600)
    behind.set_clock(-3600)
    cluster.wait_until("the set warns", lambda info: "clock" in " ".join(info.warnings))
    stored = cluster.node.publish("probe", durable=True, require=0)
    for host in (behind, ahead):
        cluster.promote(host)
        # The load repeats a call only if a change of the primary happens to cut off the answer.
        assert cluster.node.publish("probe", durable=True, require=0, id=stored.id).repeated, (
            host.name
        )
        load.goes_on()
    load.burst(chance)
    ahead.kill()
    ahead.start()
    load.verify(every_tick=False)  # Only the last 1,000 missed times fire.
    cluster.spent = True  # Its schedule now waits for an hour.
