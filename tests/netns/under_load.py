"""The security of a cluster changes while its jobs flow: under_load.py CHECK.

HEADRACE_ROUNDS repeats a check.
"""

import json
import sys

from machines import JOBS, PATIENCE, end, now, on_machines, say

# isort: split
from harness import main
from waiting import wait_for

SHARED = f"{JOBS}.shared"


class Revocation:
    """m1 owns the jobs, m2 and m3 run them, m4 is offline for a while, and m5 adds them.

    m2 has no data directory, so it must keep the revocation in its configuration folder.
    """

    def __init__(self, site):
        self.site = site
        self.owner, self.honest, self.revoked, self.absent, self.adding = site.machines
        self.seed = {"join": self.owner.endpoint}
        self.copies = 0

    def worker(self, machine, **variables):
        options = {**self.seed, "listen": "tcp://*:7420"}
        return machine.resident(options, work=[SHARED], events=True, **variables)

    def forgetful(self):
        """Variables with which the revoked machine has its key but knows of no revocation."""
        self.copies += 1
        folder = self.revoked.home / f"empty-{self.copies}"
        return {"XDG_CONFIG_HOME": folder, "HEADRACE_CREDENTIAL": self.revoked.credential}

    def is_refused_at(self, machine):
        done = self.revoked.attempt("members", "--node", machine.endpoint, **self.forgetful())
        return done.returncode != 0 and "revoked" in done.stderr

    def wait_refused_at(self, machine):
        what = f"{machine.name} refuses the revoked key"
        wait_for(lambda: self.is_refused_at(machine), PATIENCE, what, interval=0.2)

    def check_confirmations(self, output, expected):
        """`expected` has the state that `revoke --json` must report for each of these programs."""
        states = {member["id"]: member["state"] for member in json.loads(output)["members"]}
        assert {program: states.get(program.id) for program in expected} == expected, output

    def wait_exit(self, revoked):
        """A revoked program learns of its revocation from the member that refuses it."""
        assert revoked.wait(PATIENCE) == 1, revoked.report()
        assert "security.own_credential_revoked" in revoked.log(), revoked.report()

    def cut(self):
        """Revokes a worker while it runs a job, and while another node is offline."""
        daemon, absent = self.owner.daemon(), self.absent.daemon()
        worker, victim = self.worker(self.honest), self.worker(self.revoked)
        producer = self.adding.resident(self.seed, add=[SHARED])
        self.absent.wait_members([daemon, absent, worker, victim, producer])
        producer.wait_results([worker.name, victim.name], 0)
        victim.wait_events([worker.name], 0)
        assert not self.is_refused_at(self.absent)
        absent.kill()

        victim.tell("hold")
        held = victim.wait_event("held", PATIENCE)["job"]
        # The command waits for the members, so the cut is earlier than the command's end.
        revoke = self.owner.start("revoke", "revoke", self.revoked.name, "--json")
        daemon.wait_for_log("security.revoked")
        cut = now()
        victim.tell("release")
        worker.wait_log("security.revoked")
        told = now()
        producer.wait_results([worker.name], cut)
        self.wait_exit(victim)
        assert revoke.wait(PATIENCE) == 1, revoke.report()
        confirmed = dict.fromkeys((daemon, worker, producer), "confirmed")
        self.check_confirmations(revoke.stdout.text(), confirmed | {absent: "offline"})
        self.owner.wait_members([daemon, worker, producer])
        for machine in (self.owner, self.honest):
            assert self.is_refused_at(machine), machine.name

        absent = self.absent.daemon()
        self.wait_refused_at(self.absent)
        self.absent.wait_members([daemon, absent, worker, producer])
        resent = self.owner.run("revoke", "--resend", "--json")
        self.check_confirmations(resent, confirmed | {absent: "confirmed"})
        assert not [e for e in victim.events["received"] if e["at"] > told and e["sender"] == "m2"]
        return held, cut, (daemon, absent, worker, victim), producer

    def restart_alone(self):
        """With no other node running, a node can have the revocation only from its own files."""
        for machine in (self.owner, self.absent, self.honest):
            node = self.worker(machine) if machine is self.honest else machine.daemon()
            assert self.is_refused_at(machine), f"{machine.name} has forgotten the revocation"
            node.kill()

    def check(self):
        self.site.pair_all()
        held, cut, nodes, producer = self.cut()
        self.site.check_jobs([self.owner])
        for node in (producer, *nodes):
            node.kill()
        self.restart_alone()

        # This worker starts first, because a running member would stop it before it is ready.
        returned = self.worker(self.revoked, **self.forgetful())
        nodes = [self.owner.daemon(), self.absent.daemon(), self.worker(self.honest)]
        producer = self.adding.resident(self.seed, add=[SHARED])
        self.wait_exit(returned)
        say(returned.wait_log("security.dial_refused", "revoked"))
        for command in (
            ("node", "--lan", "--join", self.owner.endpoint),
            ("job", "run", SHARED, "--node", self.owner.endpoint, "--", "false"),
        ):
            done = self.revoked.attempt(*command, **self.forgetful())
            assert done.returncode == 1 and "revoked" in done.stderr, done
        producer.wait_results([self.honest.name], now())
        self.owner.wait_members([*nodes, producer])

        jobs = self.site.check_jobs([self.owner])
        assert jobs[held]["result"]["worker"] == self.honest.name, "a revoked result has counted"
        residents = self.site.residents()
        later = {e["job"] for each in residents for e in each.events["acked"] if e["at"] > cut}
        victims = [each for each in residents if each.name == self.revoked.name]
        begun = {e["job"] for victim in victims for e in victim.events["begin"]}
        assert later and not later & begun, f"the revoked machine ran {later & begun}"
        say(f"the revoked machine ran none of the {len(later)} jobs that were added after the cut")


def revocation(site):
    Revocation(site).check()


# The options that are set after each rolling restart, and the mode that `members` then shows.
START = {"insecure"}
STEPS = (
    ({"insecure", "migrate"}, "plain+migrate"),
    ({"migrate"}, "secure+migrate"),
    (set(), "secure"),
)


class Upgrade:
    """m1 and m2 own jobs. m3 and m4 add jobs to one owner each. m3, m4 and m5 run the jobs."""

    def __init__(self, site):
        self.site = site
        self.owners, self.workers = site.machines[:2], site.machines[2:]
        self.owner_of = dict(zip(self.workers, self.owners, strict=False))
        self.nodes = {}

    def start(self, machine, flags):
        if machine in self.workers:
            options = dict.fromkeys(flags, True)
            options["join"] = self.owner_of.get(machine, self.owners[0]).endpoint
            topics = [f"{JOBS}.{worker.name}" for worker in self.workers]
            add = topics if machine in self.owner_of else []
            work = [f"{JOBS}.{machine.name}"]
            node = machine.resident(options, work, add, events=True)
        else:
            node = machine.daemon(*(f"--{flag}" for flag in flags))
        self.nodes[machine] = node

    def wait_traffic(self):
        """Waits until each worker has run a new job of each owner, and gets all new events."""
        since, names = now(), [worker.name for worker in self.workers]
        for producer in self.owner_of:
            self.nodes[producer].wait_results(names, since)
        for worker in self.workers:
            self.nodes[worker].wait_events(names, since)

    def wait_modes(self, mode):
        def modes():
            return {member["security"] for member in self.owners[0].members().values()}

        self.owners[0].wait_members(self.nodes.values())
        wait_for(
            lambda: modes() == {mode}, PATIENCE, lambda: f"the modes are {modes()}", interval=0.1
        )

    def check(self):
        for machine in self.site.machines:
            self.start(machine, START)
        self.wait_traffic()
        notes = self.owners[0].wait_troubles()["notes"]
        assert [note["code"] for note in notes] == ["security.plain_network"], notes
        self.site.pair_all()
        for flags, mode in STEPS:
            # Owners and workers alternate, so that each kind meets both modes of the other kind.
            for machine in (self.site.machines[index] for index in (2, 0, 3, 1, 4)):
                end(self.nodes[machine])
                self.start(machine, flags)
                self.wait_traffic()
            self.wait_modes(mode)
            self.owners[0].wait_troubles(*(["security.upgrade_unfinished"] if flags else []))
            say(f"all nodes are {mode}")
        self.site.check_jobs(self.owners)
        self.site.check_events()

        empty = self.workers[0].home / "empty"
        for owner in self.owners:
            where = "--node", owner.endpoint
            assert "credential" in self.workers[0].refused("members", *where, XDG_CONFIG_HOME=empty)


def upgrade(site):
    Upgrade(site).check()


CHECKS = {check.__name__: on_machines(check) for check in (revocation, upgrade)}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
