"""The daemon and the worker under a service manager, and the units of the Debian package."""

# ruff: noqa: F811 - the tests take the imported fixture `machine`

import http.server
import os
import shutil
import signal
import subprocess
import threading
from pathlib import Path

import pytest
from processes import DEADLINE, PROGRAM, run_command
from sandbox import LOOPBACK, machine, needs_root  # noqa: F401
from service_manager import Manager
from waiting import wait_for

PACKAGING = Path(__file__).parents[3] / "tools/packaging/debian"
CONSUMER = '[[consume]]\ntopic = "work"\naction = "exec"\ncommand = "{}"\n'
UNTIL_GO = "touch began; until test -e go; do sleep 0.02; done"


def configured(host, text):
    file = host.home() / "node.toml"
    file.write_text(text)
    return "--config", file, *LOOPBACK


@pytest.mark.parametrize("abstract", [False, True])
def test_a_daemon_reports_its_states(machine, abstract):
    manager = Manager(machine.folder, machine.cleanup, abstract)
    daemon = machine.daemon("hall", *configured(machine, ""), env=manager.env)
    assert manager.next("READY")["STATUS"] == f"hall listens on {daemon.endpoint}"

    configured(machine, "name = ")
    daemon.send_signal(signal.SIGHUP)
    assert int(manager.next("RELOADING")["MONOTONIC_USEC"]) > 0
    assert "the last reload failed" in manager.next("READY")["STATUS"]

    configured(machine, "")
    machine.run("reload", "--node", daemon.endpoint)
    manager.next("RELOADING")
    assert "failed" not in manager.next("READY")["STATUS"]

    daemon.stop()
    manager.next("STOPPING")
    assert daemon.returncode == 0


def test_commands_do_not_inherit_the_socket(machine):
    manager = Manager(machine.folder, machine.cleanup)
    env = manager.env | {"WATCHDOG_USEC": 600_000_000, "INHERITED": "yes"}
    daemon = machine.daemon("hall", *configured(machine, CONSUMER.format("env")), env=env)
    manager.next("READY")
    at = "--node", daemon.endpoint
    machine.worker("shell", *at, command=("env",), env=env)
    assert "shell" in manager.next("READY")["STATUS"]
    for topic in "work", "shell":
        seen = machine.run("job", "add", topic, "--wait=50", "--json", *at).stdout
        assert "INHERITED=yes" in seen
        assert "NOTIFY_SOCKET" not in seen and "WATCHDOG_USEC" not in seen


def test_an_unlimited_drain_feeds_the_watchdog_and_extends_the_time_limit(machine):
    manager = Manager(machine.folder, machine.cleanup)
    options = configured(machine, 'drain = "0s"\n' + CONSUMER.format(UNTIL_GO + "; touch ended"))
    daemon = machine.daemon("hall", *options, env=manager.env | {"WATCHDOG_USEC": 200_000})
    manager.next("READY")
    manager.next("WATCHDOG")
    # A full socket would delay the daemon, so a thread reads the messages until the drain begins.
    reader = threading.Thread(target=manager.next, args=("EXTEND_TIMEOUT_USEC",), daemon=True)
    reader.start()
    configured(machine, 'drain = "unlimited"\n' + CONSUMER.format(UNTIL_GO + "; touch ended"))
    machine.run("reload", "--node", daemon.endpoint)
    machine.run("job", "add", "work", "--node", daemon.endpoint)
    wait_for((machine.home() / "began").exists)
    daemon.terminate()
    reader.join(DEADLINE)
    assert not reader.is_alive()
    for _ in range(5):
        manager.next("EXTEND_TIMEOUT_USEC")
    manager.socket.close()
    (machine.home() / "go").touch()
    assert daemon.wait() == 0
    assert (machine.home() / "ended").exists()


@pytest.fixture
def secrets(machine):
    """A folder as systemd makes it, in which an ACL looks like a permission for the group."""
    folder = machine.folder / "credentials"
    folder.mkdir()
    os.chmod(shutil.copy(machine.keygen("host"), folder / "headrace.credential"), 0o440)
    return folder


def test_the_credential_of_a_service_is_the_default(machine, secrets):
    env = {"CREDENTIALS_DIRECTORY": secrets}
    named = "--credential", "$CREDENTIALS_DIRECTORY/headrace.credential"
    daemon = machine.daemon("hall", *LOOPBACK, *named, env=env)
    at = "--node", daemon.endpoint
    worker = machine.worker("work", *at, command=(PROGRAM, "members"), env=env)
    machine.runs_a_job("work", *at, env=env)
    assert machine.members(*at, env=env)["work"]["credential"] == "host"
    assert "can read" not in daemon.log() + worker.log()
    machine.run("members", *at, code=1)


def test_the_credential_of_a_service_leaves_a_loopback_daemon_plain(machine, secrets):
    daemon = machine.daemon("hall", *LOOPBACK, env={"CREDENTIALS_DIRECTORY": secrets})
    assert machine.members("--node", daemon.endpoint)["hall"]["security"] == "plain"


def test_a_secret_file_may_be_in_the_credentials_directory(machine, tmp_path):
    paths = []

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            paths.append(self.path)
            self.send_response(204)
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Hook) as server:
        server.timeout = DEADLINE
        (tmp_path / "chat").write_text(f"http://127.0.0.1:{server.server_port}/token\n")
        table = '[[register]]\ntopic = "t"\naction = "webhook"\n'
        options = configured(machine, table + 'url-file = "$CREDENTIALS_DIRECTORY/chat"\n')
        daemon = machine.daemon("hall", *options, env={"CREDENTIALS_DIRECTORY": tmp_path})
        machine.run("pub", "t", "--node", daemon.endpoint)
        server.handle_request()
    assert paths == ["/token"]


@pytest.mark.ci
@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="systemd is not installed")
def test_systemd_accepts_the_units(tmp_path):
    units = [tmp_path / unit.name for unit in PACKAGING.glob("*.service")]
    assert len(units) == 4
    for unit in units:
        text = (PACKAGING / unit.name).read_text()
        unit.write_text(text.replace("/usr/bin/headrace", str(PROGRAM)))
    done = subprocess.run(
        ["systemd-analyze", "verify", "--man=no", *units],
        capture_output=True,
        text=True,
        timeout=DEADLINE,
        check=False,
    )
    # An unknown key is only a warning, which names the unit.
    assert done.returncode == 0 and "headrace" not in done.stdout + done.stderr, done.stderr


@pytest.mark.ci
@needs_root
def test_the_units_run_jobs_and_reload_under_a_real_systemd():
    done = run_command([PACKAGING / "try", "--program", PROGRAM], code=None, timeout=110)
    if done.returncode == 77:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stdout + done.stderr
