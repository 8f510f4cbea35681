"""`headrace reload` and `headrace node --check`."""

# ruff: noqa: F811 - the tests take the imported fixture `machine`

import json
import signal
import socket
from pathlib import Path

import pytest
from sandbox import LOOPBACK, Machine, machine, needs_root  # noqa: F401
from waiting import wait_for

FIRST = """
[queue.render]
concurrency = 2

[[register]]
topic = "goes"
action = "null"

[[consume]]
topic = "work"
action = "exec"
command = "printf one"

[[schedule]]
name = "yearly"
when = "0 0 1 1 *"
job = "work"
"""
SECOND = (
    'log-level = "debug"\nparallel = 3\n'
    + FIRST.replace("goes", "comes").replace("printf one", "printf two").replace("1 1 *", "2 1 *")
    + "[queue.new]\nconcurrency = 5\n"
).replace("concurrency = 2", "concurrency = 4")
CHANGES = {
    ("changed", "option", "log-level"),
    ("needs_restart", "option", "parallel"),
    ("added", "queue", "new"),
    ("kept", "queue", "render"),
    ("changed", "consumer", "work (exec)"),
    ("changed", "schedule", "yearly"),
    ("added", "registration", "comes (null)"),
    ("removed", "registration", "goes (null)"),
}


class Site:
    """A daemon with a configuration file."""

    def __init__(self, host, text, *options, **how):
        self.host = host
        self.file = host.folder / "node.toml"
        self.file.write_text(text)
        self.file.chmod(0o644)
        self.daemon = host.daemon("hall", "--config", self.file, *LOOPBACK, *options, **how)

    def run(self, *arguments, **how):
        return self.host.run(*arguments, "--node", self.daemon.endpoint, **how)

    def reload(self):
        return json.loads(self.run("reload", "--json").stdout)

    def check(self, *options, file=None, **how):
        where = "--listen", self.daemon.endpoint, "--data", "hall"
        return self.host.run(
            "node", "--check", "--config", file or self.file, *where, *options, **how
        )

    def result(self):
        return self.run("job", "add", "work", "--wait=50").stdout.split()[-1]


def effects(report):
    return {(one["effect"], one["part"], one["name"]) for one in report["changes"]}


@pytest.mark.slow
def test_a_check_predicts_what_a_reload_does(machine):
    site = Site(machine, FIRST)
    assert "would change nothing" in site.check().stdout
    assert "nothing has changed" in site.run("reload").stdout

    site.file.write_text(SECOND)
    predicted = json.loads(site.check("--json").stdout)["reload"]
    assert effects(predicted) == CHANGES
    assert "  changed consumer work (exec): command\n" in site.check().stdout
    assert site.result() == '"one"'

    assert site.reload() == predicted
    assert site.result() == '"two"'
    assert "comes" in site.run("register", "list").stdout
    assert {effect for effect, _, _ in effects(site.reload())} == {"needs_restart", "kept"}

    site.file.write_text("set = true\n" + SECOND)
    assert "changed queue render: concurrency=4" in site.run("reload").stdout
    assert "concurrency=4" in site.run("queue", "show", "render").stdout


def test_sighup_logs_the_changes_at_the_new_level(machine):
    site = Site(machine, 'log-level = "error"\n' + FIRST)
    site.file.write_text(SECOND)
    site.daemon.send_signal(signal.SIGHUP)
    site.daemon.wait_for_log("removed registration goes (null)")
    site.daemon.wait_for_log("node.toml:2: parallel has changed; restart")


def test_a_key_that_the_command_line_overrides_is_no_change(machine):
    site = Site(machine, "", "--log-level", "info")
    site.file.write_text('log-level = "error"\nname = "other"\n')
    assert site.reload()["changes"] == []


def test_an_invalid_file_changes_nothing(machine):
    site = Site(machine, FIRST)
    for wrong in (
        '[[register]]\ntopic = "x"\naction = "fly"\n',
        '[[consume]]\ntopic = "x..y"\naction = "exec"\ncommand = "true"\n',
        "name = ",
    ):
        site.file.write_text(SECOND + wrong)
        refusal = site.run("reload", code=1).stderr
        assert f"{site.file}:" in refusal and "the configuration is unchanged" in refusal
        assert f"{site.file}:" in site.check(code=2).stderr
    assert site.result() == '"one"'
    site.file.write_text(FIRST)
    assert site.reload()["changes"] == []


def test_a_running_job_outlives_the_removal_of_its_consumer(machine):
    command = "touch began; until test -e go; do sleep 0.02; done; printf done"
    site = Site(machine, FIRST.replace("printf one", command))
    job = site.run("job", "add", "work").stdout.strip()
    wait_for((machine.home() / "began").exists)
    site.file.write_text("")
    assert ("removed", "consumer", "work (exec)") in effects(site.reload())
    (machine.home() / "go").touch()
    assert "SUCCEEDED" in site.run("job", "wait", job).stdout


def test_a_report_shows_no_secret(machine):
    hook = '[[register]]\ntopic = "t"\naction = "webhook"\nurl = "http://127.0.0.1:1/{}"\n'
    site = Site(machine, hook.format("old-secret"))
    site.file.write_text(hook.format("new-secret"))
    report = site.run("reload").stdout
    assert "changed registration t (webhook): url" in report
    assert "-secret" not in report + site.daemon.log()


def test_a_reload_reports_a_registration_that_cannot_start(machine):
    site = Site(machine, "")
    site.file.write_text('[[register]]\ntopic = "t"\naction = "webhook"\nurl-file = "hook"\n')
    report = site.run("reload", code=1).stdout
    assert "not applied: " in report and "receives no events" in report
    (machine.home() / "hook").touch(0o600)
    (machine.home() / "hook").write_text("http://127.0.0.1:1/\n")
    assert site.reload()["changes"] == []


def test_an_error_shows_the_control_characters_of_a_path_as_text(machine):
    refusal = machine.run("node", "--check", "--config", "a\x1b[2J.toml", code=2).stderr
    assert "a\\x1b[2J.toml" in refusal and "\x1b" not in refusal


def test_a_report_counts_the_changes_beyond_its_limit(machine):
    site = Site(machine, "")
    for count, omitted in (1000, 0), (1001, 1):
        table = '[[register]]\ntopic = "t{}"\naction = "null"\n'
        site.file.write_text("".join(map(table.format, range(count))))
        report = json.loads(site.check("--json").stdout)["reload"]
        assert (len(report["changes"]), report["omitted"]) == (1000, omitted)


def test_a_daemon_without_a_file_says_so(machine):
    daemon = machine.daemon("hall", *LOOPBACK)
    assert "--config" in machine.run("reload", "--node", daemon.endpoint, code=1).stderr


def test_a_check_shows_no_changes_of_another_file(machine):
    site = Site(machine, FIRST)
    other = machine.folder / "other.toml"
    other.write_text(SECOND)
    done = site.check(file=other)
    assert done.stdout == f"{other} is valid\n"
    assert f"runs with the file {site.file}" in done.stderr


def test_only_the_role_node_may_reload(machine):
    own = machine.keygen("own")
    site = Site(machine, "", "--credential", own)
    for role in "viewer", "client":
        credential = machine.keygen(role, role=role)
        assert f"role {role}" in site.run("reload", "--credential", credential, code=1).stderr
    site.run("reload", "--credential", own)
    assert "would change nothing" in site.check("--credential", own).stdout


@needs_root
def test_another_user_may_not_reload(machine):
    site = Site(machine, 'allow-user = ["60002"]\n', user=60001)
    site.run("members", user=60002)
    assert "sudo" in site.run("reload", user=60002, code=1).stderr
    site.run("reload", user=60001)
    site.run("reload")


def check(host, text, *options, code):
    (host.home() / "node.toml").write_text(text)
    listen = () if "listen" in text else LOOPBACK
    return host.run("node", "--check", "--config", "node.toml", *listen, *options, code=code)


def test_options_that_are_probably_mistakes_are_named(machine: Machine) -> None:
    secure = "--credential", machine.keygen("hall")
    users = 'allow-user = ["nobody"]\n'
    assert check(machine, users + "moved = false", "--moved", code=0).stderr == ""
    warnings = check(machine, users + "moved = true", *secure, code=0).stderr
    assert "allow-user has no effect" in warnings and "moved = true" in warnings
    daemon = machine.daemon("hall", "--config", "node.toml", *LOOPBACK, *secure)
    daemon.wait_for_log("daemon.allow_user_ignored")
    daemon.wait_for_log("daemon.moved_in_file")


def test_a_check_creates_nothing(machine):
    text = 'data = "data"\n' + FIRST + '[[register]]\ntopic = "t"\naction = "log"\nfile = "t.log"\n'
    text += '[[relay]]\ndatabase = "sqlite:shop.db"\n'
    assert check(machine, text, code=0).stdout == "node.toml is valid\n"
    assert list(machine.home().iterdir()) == [machine.home() / "node.toml"]


@pytest.mark.parametrize(
    "line",
    [
        'join = ["udp://127.0.0.1:1"]',
        'drain = "soon"',
        'keep-results = "long"',
        'log-level = "loud"',
        'cluster = ""',
        "check = true",
    ],
)
def test_a_check_names_the_line_of_a_bad_value(machine, line):
    assert "node.toml:2: " in check(machine, f"parallel = 1\n{line}\n", code=2).stderr


def test_a_check_finds_what_would_fail_on_this_machine(machine):
    assert "not a directory" in check(machine, 'data = "node.toml/data"', code=1).stderr
    assert "headrace pair" in check(machine, 'listen = "tcp://*:*"', code=2).stderr
    foreign = 'insecure = true\nlisten = "tcp://192.0.2.1:*"'  # The check only binds.
    if Path("/proc/sys/net/ipv4/ip_nonlocal_bind").read_text().strip() == "0":
        assert "cannot listen on" in check(machine, foreign, code=2).stderr
    with socket.create_server(("127.0.0.1", 0)) as holder:
        http = f'http = "{holder.getsockname()[1]}"'
        assert "is in use" in check(machine, http, code=0).stderr
