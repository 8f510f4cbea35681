"""The authority is replaced under load, as docs/operations/security.md says: authority.py CHECK.

HEADRACE_ROUNDS repeats a check.
"""

import json
import shutil
import sys

from machines import JOBS, PATIENCE, end, now, on_machines, say

# isort: split
from harness import main
from resident import TOPIC
from waiting import wait_for

SHARED = f"{JOBS}.shared"


class Replacement:
    """m1 to m3 host a replica set. m4 and m5 each run a worker and a client that adds jobs.

    The clients have named credentials, and all nodes have the default credential of their machine.
    """

    def __init__(self, site, keeper, *passphrase):
        """`keeper` gets the new authority. `passphrase` holds the options that unlock it."""
        self.site, self.keeper, self.passphrase = site, keeper, passphrase
        self.hosts, self.others = site.machines[:3], site.machines[3:]
        self.endpoints = [host.endpoint for host in self.hosts]
        self.named = {machine: machine.home / "shop.cred" for machine in self.others}
        self.daemons, self.workers, self.clients = {}, {}, {}

    def start_daemon(self, host):
        self.daemons[host] = host.daemon("--name", host.name)

    def start_worker(self, machine):
        self.workers[machine] = machine.resident({"join": self.endpoints}, work=[SHARED])

    def start_client(self, machine):
        # The clients begin at different hosts.
        endpoints = self.endpoints[:: 1 if machine is self.others[0] else -1]
        credential = self.named[machine]
        self.clients[machine] = machine.producer(endpoints, SHARED, HEADRACE_CREDENTIAL=credential)

    def start(self):
        first = self.hosts[0]
        self.site.pair_all()
        for machine, path in self.named.items():
            rights = "--role=client", f"--topic={TOPIC}"
            first.run("keygen", f"shop-{machine.name}", *rights, f"--output={path}")
        for host in self.hosts:
            self.start_daemon(host)
        first.wait_members(self.daemons.values())
        first.run("replicas", "create", "main", *(host.name for host in self.hosts))
        for machine in self.others:
            self.start_worker(machine)
            self.start_client(machine)
        self.wait_traffic()

    def wait_traffic(self):
        """Waits until each client has the result of a new job, and each worker has run one."""
        since, clients = now(), self.clients.values()

        def flows():
            self.check_calls()
            new = [[e for e in each.events["outcome"] if e["at"] > since] for each in clients]
            workers = {e["worker"] for outcomes in new for e in outcomes}
            return all(new) and len(workers) == len(self.workers)

        wait_for(flows, PATIENCE, "new results at each client, from each worker", interval=0.02)

    def wait_healthy(self, host):
        """Waits until the set can lose a host again, as the host that has restarted sees it."""
        sets = []

        def is_healthy():
            sets[:] = json.loads(host.attempt("replicas", "list", "--json").stdout or "[]")
            return [(each["state"], each["survives"]) for each in sets] == [("healthy", 1)]

        wait_for(is_healthy, PATIENCE, lambda: f"the set is healthy: {sets}", interval=0.2)

    def restart_all(self):
        """Restarts one program at a time, so each kind meets both states of the other kinds."""
        for host, other in zip(self.hosts, [*self.others, None], strict=True):
            end(self.daemons[host])
            self.start_daemon(host)
            self.wait_healthy(host)
            self.wait_traffic()
            if other:
                end(self.workers[other])
                self.start_worker(other)
                self.clients[other].tell("stop")
                assert self.clients[other].wait(PATIENCE) == 0, self.clients[other].report()
                self.start_client(other)
                self.wait_traffic()

    def trust(self, key, *options):
        for machine in self.site.machines:
            machine.run("authority", "trust", key, *options)
        for machine, path in self.named.items():
            machine.run("authority", "trust", key, *options, f"--credential={path}")

    def reissue(self):
        def keygen(name, path):
            options = f"--output={path}", "--replace", "--json", *self.passphrase
            return json.loads(self.keeper.run("keygen", name, *options))

        for machine in self.site.machines:
            if machine is self.keeper:
                keygen(machine.name, machine.credential)
            else:
                self.keeper.pair(machine, offer=self.passphrase, answer=["--replace"])
        for machine, path in self.named.items():
            issued = keygen(f"shop-{machine.name}", path)
            assert (issued["role"], issued["topics"]) == ("client", [TOPIC]), issued

    def copy_of_credential(self, name):
        """Copies the credential of m5, as a thief would have it at this moment."""
        machine = self.others[-1]
        return shutil.copy(machine.credential, machine.home / f"{name}.cred")

    def members_with(self, credential):
        """Runs `members` at each host, with nothing else than this credential."""
        machine = self.others[-1]
        variables = {"HEADRACE_CREDENTIAL": credential, "XDG_CONFIG_HOME": machine.home / "empty"}
        return [machine.attempt("members", "--node", to, **variables) for to in self.endpoints]

    def check_calls(self):
        failed = [(each.name, e) for each in self.site.residents() for e in each.events["failed"]]
        assert not failed, f"{len(failed)} calls have failed: {failed[:5]}"

    def replace(self):
        created = self.keeper.run("authority", "replace", "--json", *self.passphrase)
        key = json.loads(created)["key"]
        untouched = self.copy_of_credential("untouched")

        self.trust(key)
        self.restart_all()
        self.keeper.wait_troubles("security.two_authorities")
        # This copy accepts the new nodes, so only the nodes can refuse it.
        trusting = self.copy_of_credential("trusting")
        say("step 1: all programs trust both authorities")

        self.reissue()
        self.restart_all()
        self.keeper.wait_troubles("security.two_authorities")
        for done in self.members_with(trusting):
            assert done.returncode == 0, done.stderr
        say("step 2: all programs have new credentials")

        self.trust(key, "--only")
        self.restart_all()
        self.keeper.run("authority", "finish")
        say("step 3: all programs trust only the new authority")
        for done in (*self.members_with(untouched), *self.members_with(trusting)):
            assert done.returncode > 0 and "authority" in done.stderr, done
        assert self.keeper.wait_troubles()["status"] == "ok"

    def check_results(self):
        self.wait_traffic()
        self.site.check_jobs(self.hosts[:1])
        self.check_calls()
        calls = [e for each in self.site.residents() for e in each.events["call"]]
        slowest = max(e["seconds"] for e in calls if e["call"] == "add")
        say(f"none of {len(calls)} calls has failed, and the slowest add took {slowest:.1f} s")


def lost_authority(site):
    """The signing key and the list of credentials are gone. Another machine takes over."""
    first, second, *_ = site.machines
    cluster = Replacement(site, second)
    cluster.start()
    for name in ("authority", "issued"):
        first.credential.with_name(name).unlink()
    cluster.replace()
    cluster.check_results()


def kept_authority(site):
    """The old authority is replaced on its own machine, by one with a passphrase, and again."""
    first = site.machines[0]
    passphrase = first.home / "passphrase"
    passphrase.touch(0o600)
    passphrase.write_text("a passphrase for the test\n")
    cluster = Replacement(site, first, f"--passphrase-file={passphrase}")
    cluster.start()
    for _ in range(2):
        cluster.replace()
        assert not first.credential.with_name("authority.old").exists()
    cluster.check_results()


CHECKS = {check.__name__: on_machines(check) for check in (lost_authority, kept_authority)}

if __name__ == "__main__":
    sys.exit(main(CHECKS))
