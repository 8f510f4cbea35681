"""Commands as process 1 of a container, and the secrets that containers mount."""

import os
import signal
from pathlib import Path

import headrace
import pytest
from processes import ANY_PORT, PROGRAM, Daemon, Process, children_of
from waiting import wait_for

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with Daemon("--data", tmp_path_factory.mktemp("store")) as daemon:
        yield daemon


def has_socket(pid):
    folder = f"/proc/{pid}/fd"
    try:
        return any("socket" in os.readlink(f"{folder}/{name}") for name in os.listdir(folder))
    except FileNotFoundError:
        return False


@pytest.mark.parametrize("words", ["job wait ID", "job add idle --wait 600"])
def test_sigterm_ends_a_waiting_command(store, words):
    with headrace.connect(store.endpoint) as client:
        arguments = words.replace("ID", client.jobs.add("idle").id).split()
    command = ["unshare", "--pid", "--fork", PROGRAM, *arguments, "--node", store.endpoint]
    with Process(command) as container:
        (pid,) = wait_for(lambda: children_of(container.pid))
        wait_for(lambda: has_socket(pid))
        os.kill(pid, signal.SIGTERM)
        assert container.wait() == 128 + signal.SIGTERM


@pytest.mark.parametrize(
    ("mode", "group", "mount", "name", "starts"),
    [
        (0o440, 4242, "rw", "token", True),
        (0o444, 4242, "ro", "token", True),
        (0o444, 0, "rw", "token", False),
        (0o446, 0, "ro", "token", False),
        (0o444, 0, "ro", "etc/token", False),  # As in the sandbox of a service.
    ],
)
def test_the_console_takes_a_mounted_secret(store, tmp_path, mode, group, mount, name, starts):
    file = tmp_path / name
    file.parent.mkdir(exist_ok=True)
    file.write_text("a" * 16)
    os.chown(file, 0, group)
    file.chmod(mode)
    script = f'mount --bind "$0" "$0"; mount -o remount,bind,{mount} "$0"; exec "$@"'
    console = PROGRAM, "console", "--http", "0", "--token-file", file, "--node", store.endpoint
    with Process(["unshare", "--mount", "sh", "-ec", script, tmp_path, *console]) as process:
        if starts:
            assert process.line().startswith("http://") and "warning" not in process.log()
        else:
            assert process.wait() == 1 and "chmod 600" in process.log()


@pytest.mark.parametrize(
    ("file_system", "variable", "outcome"),
    [
        ("overlay", "", "refused"),
        ("overlay", "TMPDIR=$0/overlay", "warned"),
        ("overlay", "HEADRACE_ALLOW_NO_VOLUME=1", "silent"),
        ("volume", "", "silent"),
    ],
)
def test_a_new_store_needs_a_volume(
    tmp_path: Path, file_system: str, variable: str, outcome: str
) -> None:
    script = f"""
        mount -t tmpfs none "$0"; cd "$0"; mkdir lower upper work overlay volume
        mount -t overlay none -o lowerdir=lower,upperdir=upper,workdir=work overlay
        export TMPDIR="$0/volume" {variable}
        exec "$@"
    """
    daemon = PROGRAM, "node", "--data", f"{file_system}/store", "--listen", ANY_PORT
    container = "unshare", "--mount", "--pid", "--fork", "sh", "-ec", script, tmp_path
    with Process([*container, *daemon]) as process:
        if outcome == "refused":
            assert process.wait() != 0
            assert "HEADRACE_ALLOW_NO_VOLUME=1" in process.log()
            return
        process.wait_for_log("store.created")
        if outcome == "warned":  # Another thread writes the warning.
            process.wait_for_log("store.not_on_volume")
        assert ("store.not_on_volume" in process.log()) == (outcome == "warned")
