"""The commands keygen, keys and revoke, and the files that they keep."""

import json
import os
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from commands import complaint
from credentials import config_folder, environment, keygen
from key_support import inside, listed, mode, quotes_a_secret, revoke_offline
from processes import PROGRAM, Daemon, run


def states(home, name):
    return [key["revoked"] for key in listed(home) if key["name"] == name]


def test_the_first_keygen_creates_private_files_and_prints_no_secret(tmp_path):
    arguments = ["hall", "--role", "client", "--topic", "sensor", "--topic", "door"]
    first = run("keygen", *arguments, umask=0, **inside(tmp_path))
    folder = config_folder(tmp_path)
    assert mode(folder) == 0o700
    modes = {file.name: mode(file) for file in folder.iterdir()}
    assert modes == {"authority": 0o600, "credential": 0o600, "issued": 0o600}
    assert mode(tmp_path / "hall.cred") == 0o600
    assert "'hall' (role client, topics sensor, door)" in first.stdout
    assert "Created the authority" in first.stderr
    own, hall = listed(tmp_path)
    assert (own["role"], own["own"], own["revoked"]) == ("node", True, False)
    assert (hall["name"], hall["topics"], hall["own"]) == ("hall", ["sensor", "door"], False)
    table = run("keys", **inside(tmp_path)).stdout
    assert table.split()[:5] == ["NAME", "ROLE", "TOPICS", "ISSUED", "STATE"]
    output = first.stdout + first.stderr + table + json.dumps([own, hall])
    secrets = [folder / "authority", folder / "credential", tmp_path / "hall.cred"]
    assert not quotes_a_secret(output, *secrets)
    assert run("keygen", "second", **inside(tmp_path)).stderr == ""


def test_keygen_writes_where_it_is_told(tmp_path):
    done = run("keygen", "a", "--output=~/a.secret", "--json", **inside(tmp_path))
    assert json.loads(done.stdout)["path"] == str(tmp_path / "a.secret")
    text = run("keygen", "b", "--output", "-", **inside(tmp_path)).stdout
    (key,) = listed(tmp_path / "other", HEADRACE_CREDENTIAL=text)
    assert (key["name"], key["own"], key["issued"]) == ("b", True, None)


def test_keygen_overwrites_nothing_and_uses_up_no_name_when_it_fails(tmp_path):
    before = keygen(tmp_path, "a").read_text()
    for output, cause in [("a.cred", "exists"), ("missing/b.cred", "No such"), (".", "exists")]:
        assert cause in complaint("keygen", "b", "--output", output, code=1, **inside(tmp_path))
    assert "'a' exists" in complaint("keygen", "a", "--output", "c", code=1, **inside(tmp_path))
    assert (tmp_path / "a.cred").read_text() == before
    assert sorted(file.name for file in tmp_path.iterdir()) == [".config", "a.cred"]
    assert states(tmp_path, "b") == []


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        (["a b"], "'a b'"),
        (["../a"], "'../a'"),
        ([""], "1 to 128 bytes"),
        (["a", "--role", "admin"], "node, client or viewer"),
        (["a", "--topic", "t"], "--role client"),
        (["a", "--role", "worker"], "needs at least one topic"),
        (["a", "--role", "client", "--topic", "t..u"], "'t..u'"),
    ],
)
def test_a_wrong_keygen_creates_nothing(tmp_path, arguments, cause):
    assert cause in complaint("keygen", *arguments, code=2, **inside(tmp_path))
    assert list(tmp_path.iterdir()) == []


def test_the_first_credential_may_have_the_name_of_this_machine(tmp_path):
    name = socket.gethostname()
    keygen(tmp_path, name)
    assert [key["own"] for key in listed(tmp_path) if key["name"] == name] == [False]


def test_concurrent_commands_share_one_authority_and_lose_no_name(tmp_path):
    names = [f"machine{number}" for number in range(6)]
    with ThreadPoolExecutor(len(names)) as pool:
        files = list(pool.map(lambda name: keygen(tmp_path, name), names))
    keys = listed(tmp_path)
    assert sorted(key["name"] for key in keys if not key["own"]) == names
    for file in files:
        (key,) = listed(tmp_path / "other", HEADRACE_CREDENTIAL=str(file))
        assert key["authority"] == keys[0]["authority"]


def test_a_machine_with_a_credential_creates_no_second_authority(tmp_path):
    credential = keygen(tmp_path / "first", "second")
    home = tmp_path / "second"
    assert listed(home) == []
    assert "headrace pair" in run("keys", **inside(home)).stdout
    named = inside(home, HEADRACE_CREDENTIAL=str(credential))
    assert "unset HEADRACE_CREDENTIAL" in complaint("keygen", "a", code=1, **named)
    credential.rename(config_folder(home) / "credential")
    assert "not its cluster's authority" in complaint("keygen", "a", code=1, **inside(home))
    assert "no authority" in complaint("revoke", "a", code=1, **inside(home))
    assert [file.name for file in config_folder(home).iterdir()] == ["credential"]
    assert "valid (this machine)" in run("keys", **inside(home)).stdout


@pytest.mark.parametrize("name", ["authority", "issued"])
def test_a_readable_or_damaged_file_of_the_authority_is_refused(tmp_path, name):
    keygen(tmp_path, "a")
    file = config_folder(tmp_path) / name
    file.chmod(0o640)
    assert f"chmod 600 {file}" in complaint("keygen", "b", code=1, **inside(tmp_path))
    file.chmod(0o600)
    text = file.read_text()
    file.write_text(f" \n{text} \n".replace("\n", "\r\n"), encoding="utf-16")
    assert states(tmp_path, "a") == [False]
    file.write_text(text[:35] + ("A" if text[35] != "A" else "B") + text[36:])
    assert f"{file} is damaged" in complaint("keygen", "b", code=1, **inside(tmp_path))


@pytest.mark.slow
def test_the_list_of_issued_credentials_has_a_limit(tmp_path):
    limit = 16 << 20  # kIssuedFileBytes
    keygen(tmp_path, "a")
    file = config_folder(tmp_path) / "issued"
    full = file.read_text().ljust(limit - 1) + "\n"
    file.write_text(full)
    refusal = complaint("keygen", "b", code=1, **inside(tmp_path))
    assert f"has reached its limit of {limit} bytes" in refusal
    assert file.stat().st_size == limit
    assert not (tmp_path / "b.cred").exists()
    file.write_text(full + "\n")
    assert f"the limit is {limit} bytes" in complaint("keys", code=1, **inside(tmp_path))


def test_a_lost_authority_is_not_replaced(tmp_path):
    keygen(tmp_path, "a")
    (config_folder(tmp_path) / "authority").unlink()
    assert "restore it from a backup" in complaint("keygen", "b", code=1, **inside(tmp_path))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_credential_saved_on_windows_works(tmp_path, encoding):
    file = keygen(tmp_path / "first", "hall")
    file.write_text(file.read_text(), encoding=encoding, newline="\r\n")
    assert listed(tmp_path, HEADRACE_CREDENTIAL=str(file))[0]["name"] == "hall"


def test_a_credential_may_come_from_a_pipe_and_is_never_echoed(tmp_path):
    file = keygen(tmp_path / "first", "hall")
    piped = inside(tmp_path, HEADRACE_CREDENTIAL="/dev/stdin")
    assert "hall" in run("keys", input=file.read_text(), **piped).stdout
    mangled = inside(tmp_path, HEADRACE_CREDENTIAL=file.read_text()[2:])
    line = complaint("keys", code=1, **mangled)
    assert "$HEADRACE_CREDENTIAL" in line
    assert not quotes_a_secret(line, file)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run a program as another user")
def test_a_home_that_the_user_cannot_enter_has_no_default_credential(tmp_path):
    keygen(tmp_path, "a")
    # The other user may be unable to reach the build folder by its path.
    with open(PROGRAM, "rb") as program:
        done = subprocess.run(
            [f"/proc/self/fd/{program.fileno()}", "keys", "--json"],
            pass_fds=[program.fileno()],
            user=54321,
            env=environment(tmp_path),
            capture_output=True,
            timeout=60,
            check=False,
        )
    assert (done.returncode, done.stdout, done.stderr) == (0, b"[]\n", b"")


def test_revoke_without_a_node_records_the_revocation_and_frees_the_name(tmp_path):
    old = keygen(tmp_path, "workers").rename(tmp_path / "old.cred")
    for _ in range(2):
        said = revoke_offline(tmp_path, "workers").stderr
        assert "recorded on this machine, but no node has confirmed it" in said
    assert len((config_folder(tmp_path) / "revoked").read_text().splitlines()) == 1
    new = keygen(tmp_path, "workers")
    assert states(tmp_path, "workers") == [True, False]
    # A node that has nothing but the new credential refuses the old one.
    home = tmp_path / "node"
    with Daemon("--data", str(home / "data"), "--credential", str(new), **inside(home)) as node:
        members = ["members", "--node", node.endpoint, "--credential"]
        assert "revoked" in run(*members, str(old), code=1, **inside(home)).stderr


def test_revoke_tells_a_node_all_revocations_and_can_be_repeated(tmp_path):
    own, *revoked = (keygen(tmp_path, name) for name in ("node", "earlier", "workers"))
    revoke_offline(tmp_path, "earlier")
    home = tmp_path / "node"
    with Daemon("--data", str(home / "data"), "--credential", str(own), **inside(home)) as node:
        members = ["members", "--node", node.endpoint, "--credential"]
        run(*members, str(revoked[0]), **inside(home))
        for _ in range(2):
            done = run("revoke", "workers", "--node", node.endpoint, **inside(tmp_path))
            assert done.stdout.startswith("Revoked 'workers'.")
            assert "--retire" in done.stderr
        for file in revoked:
            assert "revoked" in run(*members, str(file), code=1, **inside(home)).stderr


def test_revoke_refuses_an_unknown_name_and_its_own_credential(tmp_path):
    new = keygen(tmp_path, "new")
    own = listed(tmp_path)[0]["name"]
    assert "headrace keys" in revoke_offline(tmp_path, "nobody").stderr
    assert "this command uses that credential" in revoke_offline(tmp_path, own).stderr
    complaint("revoke", "new", "--node", "udp://127.0.0.1:1", code=2, **inside(tmp_path))
    assert not any(key["revoked"] for key in listed(tmp_path))
    new.replace(config_folder(tmp_path) / "credential")
    revoke_offline(tmp_path, own)
    assert states(tmp_path, own) == [True]
