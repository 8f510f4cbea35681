"""No secret stays in a command's arguments, which every user of the machine can read."""

import socket
from pathlib import Path

import pytest
from commands import at
from credentials import environment
from processes import Daemon, Process, Program, closed_port, run

SECRET = "zq7sesame"


def shown(process: Process) -> str:
    return Path(f"/proc/{process.pid}/cmdline").read_text().replace("\0", " ")


@pytest.mark.parametrize("url", [f"me:{SECRET}@PLACE", f"PLACE?password={SECRET}"])
def test_a_daemon_hides_its_database_and_still_reloads(tmp_path: Path, url: str) -> None:
    url = "postgresql://" + url.replace("PLACE", f"127.0.0.1:{closed_port()}/shop")
    config = tmp_path / "node.toml"
    config.touch()
    with Daemon("--data", tmp_path / "data", "--config", config, "--database", url) as daemon:
        assert SECRET not in shown(daemon)
        assert f"--config {config} --database postgresql://***" in shown(daemon)
        assert "tcp://127.0.0.1" in shown(daemon)
        assert "restart" not in run("reload", *at(daemon)).stdout
        assert SECRET not in daemon.log()


@pytest.mark.parametrize(
    "line",
    [
        f"register add t webhook url=http://127.0.0.1:1/{SECRET} header=Key:{SECRET} --node PLACE",
        f"register add t email to=a@b user=me password={SECRET} --node PLACE",
        f"jobs add pay card={SECRET} -H token={SECRET} --wait 60 --node PLACE",
        f"--node PLACE publish t {SECRET}",
        f"request t {SECRET} --node PLACE",
        f"settings set key={SECRET} --node PLACE",
        f"schedule set s @daily --job t -p key={SECRET} --node PLACE",
        "pair PLACE K7QM-2XHD-9RTB-4WPA",
    ],
)
def test_a_waiting_command_shows_only_its_name(tmp_path: Path, line: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        words = line.replace("PLACE", f"127.0.0.1:{silent.getsockname()[1]}").split()
        with Program(*words, env=environment(tmp_path)) as command, silent.accept()[0]:
            listed = shown(command)
            command.close()
    assert "***" in listed and SECRET not in listed and "K7QM" not in listed
