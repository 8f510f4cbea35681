"""The authority's passphrase and its place, and the rights of its files.

Each use of a passphrase takes about a second, so the tests share one protected authority.
"""

import json
import os
import re
import shutil
import sys
import unicodedata

import headrace
import pytest
from commands import complaint
from credentials import config_folder, keygen
from key_support import ON_LOOPBACK, Invitation, inside, listed, mode, revoke_offline
from processes import ANY_PORT, PROGRAM, Daemon, Program, Terminal, run, run_command
from sandbox import needs_root

PASSPHRASE = "größe 8é"  # It has exactly the least number of characters, and more bytes.
STRICT = {"HEADRACE_ALLOW_PLAIN_AUTHORITY": ""}
STRANGER = 61003


def show(home, *arguments):
    return json.loads(run("authority", "show", "--json", *arguments, **inside(home)).stdout)


def secret_file(home, text, encoding="utf-8"):
    file = home / "passphrase"
    file.write_bytes(text.encode(encoding))
    file.chmod(0o600)
    return file


@pytest.fixture(scope="module")
def first_protected(tmp_path_factory):
    home = tmp_path_factory.mktemp("protected")
    piped = "--protect", "--passphrase-file", "/dev/stdin"
    done = run("keygen", "a", *piped, input=PASSPHRASE + "\n", **inside(home))
    assert "authority protect" not in done.stderr
    return home


@pytest.fixture
def protected(first_protected, tmp_path):
    """A home whose authority has PASSPHRASE and has issued a.cred."""
    return shutil.copytree(first_protected, tmp_path / "home")


def test_a_protected_authority_signs_nothing_without_its_passphrase(protected):
    assert show(protected)["protected"] is True
    assert mode(config_folder(protected) / "authority") == 0o600
    before = listed(protected)
    # A new session has no terminal on which the command could ask.
    options = inside(protected) | {"start_new_session": True}
    for command in ["keygen", "b"], ["revoke", "a"], ["authority", "protect", "--remove"]:
        assert "--passphrase-file" in complaint(*command, code=1, **options)
    wrong = "--passphrase-file", secret_file(protected, "another passphrase")
    assert "passphrase" in complaint("keygen", "b", *wrong, code=1, **options)
    assert listed(protected) == before and not (protected / "b.cred").exists()
    with Daemon("--data", "data", "--credential", "a.cred", **inside(protected)) as node:
        run("revoke", "--resend", "--node", node.endpoint, **options)


@pytest.mark.slow
def test_a_passphrase_may_have_decomposed_accents_and_a_space_at_its_end(protected):
    file = secret_file(protected, unicodedata.normalize("NFD", PASSPHRASE) + " \n")
    run("keygen", "b", "--passphrase-file", file, **inside(protected))


@pytest.mark.ci
def test_a_passphrase_that_was_set_in_an_unusual_spelling_opens_with_the_usual_one(tmp_path):
    piped, first = ("--passphrase-file", "/dev/stdin"), "cafe\u0301 au lait \n"
    run("keygen", "a", "--protect", *piped, input=first, **inside(tmp_path))
    run("keygen", "b", *piped, input=first, **inside(tmp_path))
    run("keygen", "c", *piped, input="caf\u00e9 au lait\n", **inside(tmp_path))


@pytest.mark.ci
def test_revoke_and_pair_read_a_passphrase_that_was_saved_on_windows(protected, tmp_path):
    file = secret_file(protected, f"\r\n{PASSPHRASE}\r\n \r\n", "utf-16")
    with Invitation(protected, "--name", "b", "--passphrase-file", file) as invitation:
        invitation.join(tmp_path / "b")
    file = secret_file(protected, PASSPHRASE, "utf-8-sig")
    file.chmod(0o644)
    with Daemon("--data", "data", "--credential", "a.cred", **inside(protected)) as node:
        flags = "--passphrase-file", file, "--node", node.endpoint
        assert f"chmod 600 {file}" in complaint("revoke", "b", *flags, code=1, **inside(protected))
        file.chmod(0o600)
        run("revoke", "b", *flags, **inside(protected))
        refused = run("members", "--node", node.endpoint, code=1, **inside(tmp_path / "b"))
        assert "revoked" in refused.stderr


@pytest.mark.parametrize(
    ("text", "encoding", "cause"),
    [
        (PASSPHRASE[:-1], "utf-8", "at least 8 characters"),
        ("", "utf-8", "empty"),
        ("first line\nsecond line\n", "utf-8", "several lines"),
        (PASSPHRASE, "cp1252", "UTF-8"),
    ],
)
def test_an_unusable_passphrase_creates_no_authority(tmp_path, text, encoding, cause):
    flags = "--protect", "--passphrase-file", secret_file(tmp_path, text, encoding)
    assert cause in complaint("keygen", "a", *flags, code=1, **inside(tmp_path))
    assert not (config_folder(tmp_path) / "authority").exists()


@pytest.mark.ci
def test_the_passphrase_is_changed_and_removed_and_the_key_stays(protected):
    before = show(protected)
    old = "--passphrase-file", secret_file(protected, PASSPHRASE)
    protect = "authority", "protect"
    new = {"input": "a new passphrase", **inside(protected)}
    run(*protect, *old, "--new-passphrase-file=/dev/stdin", **new)
    assert show(protected) == before
    run(*protect, "--remove", "--passphrase-file=/dev/stdin", **new)
    assert show(protected) == before | {"protected": False}
    keygen(protected, "b")
    assert len({key["authority"] for key in listed(protected)}) == 1


def protect_in_terminal(home):
    """Runs `authority protect`, and then prints its exit code and the terminal's settings."""
    script = 'trap : INT; "$@"; echo "code=$?"; stty -a'
    return Terminal(["sh", "-c", script, "sh", PROGRAM, "authority", "protect"], **inside(home))


@pytest.mark.parametrize(
    ("typed", "code"),
    [
        pytest.param([f"{PASSPHRASE}\n"] * 2, 0, id="twice", marks=pytest.mark.ci),
        pytest.param([f"{PASSPHRASE}\n", "a typing error\n"], 1, id="differently"),
        pytest.param([f"{PASSPHRASE}\x03"], 130, id="Ctrl-C"),
        pytest.param(["\x04"], 1, id="Ctrl-D"),
    ],
)
def test_a_terminal_hides_the_passphrase_and_gets_its_echo_back(tmp_path, typed, code):
    keygen(tmp_path, "a")
    before = show(tmp_path)
    with protect_in_terminal(tmp_path) as terminal:
        for prompt, keys in zip(["New passphrase", "again: "], typed, strict=False):
            terminal.stdout.wait_for_match(prompt)
            terminal.type(keys)
        terminal.wait()
    screen = terminal.stdout.text()
    assert f"code={code}" in screen and "echo" in screen.split()
    assert PASSPHRASE not in screen
    assert show(tmp_path) == before | {"protected": code == 0}
    if code == 0:
        piped = {"input": PASSPHRASE, **inside(tmp_path)}
        run("keygen", "b", "--passphrase-file=/dev/stdin", **piped)


def test_a_moved_authority_works_from_its_new_folder(tmp_path):
    home, stick = tmp_path / "home", tmp_path / "a stick"
    keygen(home, "a")
    keygen(home, "old")
    revoke_offline(home, "old")
    keys, key = listed(home), show(home)["key"]
    assert f"--authority '{stick}'" in run("authority", "move", stick, **inside(home)).stdout
    assert sorted(file.name for file in config_folder(home).iterdir()) == ["credential", "revoked"]
    assert (mode(stick), mode(stick / "authority")) == (0o700, 0o600)
    for command in ["keygen", "b"], ["revoke", "a"], ["authority", "show"]:
        assert "--authority" in complaint(*command, code=1, **inside(home))
    complaint("keygen", "b", "--authority", tmp_path / "typo", code=1, **inside(home))
    assert not (tmp_path / "typo").exists()
    assert show(home, "--authority", stick)["key"] == key
    assert listed(home, HEADRACE_AUTHORITY=str(stick)) == keys
    run("keygen", "b", "--authority", stick, **inside(home))
    with Daemon("--data", "data", "--credential", "b.cred", **inside(home)) as node:
        run("revoke", "a", "--node", node.endpoint, **inside(home, HEADRACE_AUTHORITY=str(stick)))
        members = "members", "--node", node.endpoint, "--credential", home / "a.cred"
        assert "revoked" in run(*members, code=1, **inside(tmp_path / "other")).stderr


def test_move_overwrites_no_authority(tmp_path):
    homes = tmp_path / "first", tmp_path / "second"
    for home in homes:
        keygen(home, "a")
    before = [(show(home), listed(home)) for home in homes]
    for target in *map(config_folder, homes), homes[0] / "a.cred":
        complaint("authority", "move", target, code=1, **inside(homes[0]))
    assert [(show(home), listed(home)) for home in homes] == before


@pytest.mark.slow
@pytest.mark.parametrize("command", [["keygen", "a"], ["pair", *ON_LOOPBACK]])
def test_the_first_command_at_a_terminal_asks_for_a_passphrase(tmp_path, command):
    with Terminal([PROGRAM, *command], **inside(tmp_path, **STRICT)) as terminal:
        for prompt in "New passphrase", "again: ":
            terminal.stdout.wait_for_match(prompt)
            terminal.type(PASSPHRASE + "\n")
        terminal.stdout.wait_for_match("this machine's credential")
    assert show(tmp_path)["protected"] is True


def test_a_script_or_the_variable_gets_an_authority_without_a_passphrase(tmp_path):
    homes = tmp_path / "script", tmp_path / "terminal"
    done = run("keygen", "a", input="", **inside(homes[0], **STRICT))
    assert "headrace authority protect" in done.stderr
    with Terminal([PROGRAM, "keygen", "a"], **inside(homes[1])) as terminal:
        assert terminal.wait() == 0
    assert [show(home)["protected"] for home in homes] == [False, False]


DAEMON = PROGRAM, "node", "--data=other", "--listen", ANY_PORT
WORKERS = {
    "shell": (PROGRAM, "job", "run", "work", "--", "true"),
    "consume": (*DAEMON, "--config=consume.toml"),
    "register": (*DAEMON, "--config=register.toml"),
    "allow-exec": (*DAEMON, "--allow-exec"),
    "check": (*DAEMON, "--allow-exec", "--check"),
    "python": (sys.executable, "-m", "headrace", "worker", "shop:app", "--processes=1"),
    "node": (sys.executable, "-c", "import headrace; headrace.Node().consume('a', print)"),
}


def test_no_job_runs_beside_an_unprotected_authority(tmp_path):
    keygen(tmp_path, "a")
    for table in "consume", "register":
        entry = f'[[{table}]]\ntopic = "work"\naction = "exec"\ncommand = "true"\n'
        (tmp_path / f"{table}.toml").write_text(entry)
    (tmp_path / "shop.py").write_text(
        "import headrace\napp = headrace.App('shop')\n@app.task\ndef work(): pass\n"
    )
    config = tmp_path / "node.toml"
    config.touch()
    with Daemon("--data=data", "--config", config, **inside(tmp_path, **STRICT)) as store:
        user = inside(tmp_path, HEADRACE_NODE=store.endpoint, **STRICT)
        refusals = [run_command(words, code=1, **user).stderr for words in WORKERS.values()]
        shutil.copy(tmp_path / "register.toml", config)
        reload = run("reload", code=1, **user)
    for refusal in *refusals, reload.stdout + reload.stderr:
        assert "`headrace authority protect`" in refusal
        assert "HEADRACE_ALLOW_PLAIN_AUTHORITY=1" in refusal


def test_a_worker_starts_if_the_authority_is_protected_moved_or_allowed(protected, tmp_path):
    moved, allowed = tmp_path / "moved", tmp_path / "allowed"
    keygen(moved, "a")
    keygen(allowed, "a")
    run("authority", "move", tmp_path / "stick", **inside(moved))
    with Daemon("--data", tmp_path / "data") as store:
        for user in inside(protected, **STRICT), inside(moved, **STRICT), inside(allowed):
            with Program(
                "job", "run", "work", "--node", store.endpoint, "--", "true", **user
            ) as worker:
                worker.wait_for_log("runs the jobs")
            assert "authority" not in worker.log()


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """A secure daemon, and the home with its authority."""
    home = tmp_path_factory.mktemp("secure")
    keygen(home, "a")
    with Daemon("--data", "data", "--credential", "a.cred", **inside(home)) as node:
        yield node, home


@pytest.mark.parametrize(
    ("name", "change", "remedy"),
    [
        *((name, 0o620, "chmod 600") for name in ("authority", "issued", "credential")),
        ("credential", 0o602, "chmod 600"),
        ("", 0o703, "chmod 700"),
        *(
            pytest.param(name, "owner", "chown 0", marks=needs_root)
            for name in ("authority", "issued", "credential")
        ),
        pytest.param("", "group", "chmod 700", marks=needs_root),
    ],
)
def test_a_file_that_others_can_change_is_refused(secure, tmp_path, name, change, remedy):
    node, home = secure
    path = shutil.copytree(config_folder(home), config_folder(tmp_path)) / name
    if change == "owner":
        os.chown(path, STRANGER, STRANGER)
    elif change == "group":
        os.chown(path, 0, STRANGER)
        path.chmod(0o770)
    else:
        path.chmod(change)
    commands = [] if name == "credential" else [["keygen", "b"]]
    commands += [["members", "--node", node.endpoint]] if name in ("credential", "") else []
    for command in commands:
        assert f"{remedy} {path}" in complaint(*command, code=1, **inside(tmp_path))
    run_command([*remedy.split(), path])
    for command in commands:
        run(*command, **inside(tmp_path))


@pytest.mark.parametrize("change", [0o644, 0o620, pytest.param("owner", marks=needs_root)])
def test_a_named_credential_that_others_can_read_or_change_is_refused(secure, tmp_path, change):
    node, home = secure
    file = shutil.copy(home / "a.cred", tmp_path)
    if change == "owner":
        os.chown(file, STRANGER, STRANGER)
    else:
        os.chmod(file, change)
    for command in ["members", "--node", node.endpoint], ["node", "--data=data", "--check"]:
        done = run(*command, "--credential", file, code=None, **inside(tmp_path))
        assert done.returncode != 0 and re.search(f"run: ch(mod|own) [0-9]+ {file}", done.stderr)
    with pytest.raises(headrace.Forbidden, match="cannot use the credential"):
        headrace.Node(credential=file)
