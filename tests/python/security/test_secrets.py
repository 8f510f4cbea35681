"""Secrets stay out of all output, come from files, and reach no other user and no command."""

from __future__ import annotations

import base64
import json
import os
import signal
import socket
import subprocess
from pathlib import Path

import credentials
import headrace
import postgres
import pytest
from commands import at, complaint
from credentials import private_file
from headrace import outbox
from processes import ANY_PORT, PROGRAM, Daemon, Program, closed_port, run, run_command
from receiving_servers import Hook
from receiving_servers import server as tcp_server
from registrations import kept, publish, register, restarted, row
from waiting import wait_for

SECRET = "zq7sesame"
OTHER_USER = 54321


@pytest.fixture
def env(tmp_path: Path) -> dict[str, str]:
    return credentials.environment(tmp_path / "home")


@pytest.fixture
def data(tmp_path: Path) -> tuple[str, str]:
    return "--data", str(tmp_path / "data")


def whole_output(program: Program) -> str:
    program.stop()
    return program.stdout.text() + program.log()


def redirect_to_same_path(connection: socket.socket) -> None:
    path = connection.recv(65536).split()[1]
    connection.sendall(b"HTTP/1.1 301 Moved\r\nContent-Length: 0\r\nLocation: %s\r\n\r\n" % path)


def mail_with_login(connection: socket.socket) -> None:
    login = base64.b64encode(f"\0me\0{SECRET}".encode())
    replies = {b"EHLO": b"250-here\r\n250 AUTH PLAIN", b"AUTH": b"334 ", login: b"235 welcome"}
    replies |= {b"MAIL": b"250 ok", b"RCPT": b"250 ok", b"DATA": b"354 go on"}
    connection.sendall(b"220 ready\r\n")
    lines = connection.makefile("rb")
    for line in lines:
        connection.sendall(replies.get(line.split()[0], b"535 no") + b"\r\n")
        if line == b"DATA\r\n" and b".\r\n" in lines:
            connection.sendall(b"250 taken\r\n")


def test_no_output_of_a_daemon_shows_a_secret(tmp_path, data, env):
    closed = f"127.0.0.1:{closed_port()}"
    env |= {"http_proxy": f"http://me:{SECRET}/x@{closed}", "no_proxy": "", "NO_PROXY": ""}
    config = private_file(tmp_path / "node.toml")
    with tcp_server(redirect_to_same_path) as (moved, _):
        config.write_text(f"""
            database = ["postgresql://me:{SECRET}@{closed}/shop"]
            [[relay]]
            database = "postgresql://{closed}/stock?password={SECRET}"
            [[register]]
            topic = "t"
            action = "webhook"
            name = "chat"
            url = "http://{moved}/{SECRET}"
            [[consume]]
            topic = "work"
            action = "webhook"
            url = "http://{moved}/{SECRET}?key={SECRET}"
            """)
        with (
            Daemon(*data, "--config", str(config), "--allow-exec", env=env) as node,
            headrace.Node(join=[node.endpoint]) as watcher,
        ):
            seen: list[object] = []
            watcher.subscribe("$sys", lambda event: seen.append((event.params, event.payload)))
            watcher.wait_ready(20)
            for url in (
                f"http://{moved}/services/{SECRET}",
                f"http://{closed}/#{SECRET}",
                f"http://{SECRET}@{closed}?{SECRET}",
                f"http://me:a'{SECRET}@{closed}/a@{SECRET}",
                f"http:/me:{SECRET}@{closed}",
                f"http://behind-the-proxy.test/{SECRET}",
            ):
                register(node, "t", "webhook", f"url={url}")
            register(node, "t", "email", "to=a@b", f"smtp={closed}", "user=a", f"password={SECRET}")
            register(node, "t", "exec", f"command=false 'http://{closed}/a {SECRET}'")
            publish(node, "t")
            wait_for(lambda: all(entry["error"] for entry in kept(node)))
            job = run("job", "add", "work", *at(node)).stdout.split()[0]
            wait_for(lambda: "redirects" in run("job", "show", job, *at(node)).stdout)
            assert row(node, 1)["settings"] == {"url": f"http://{moved}/***"}
            assert row(node, 1)["error"].endswith(f"it redirects to http://{moved}/***")
            for command in "register list", "metrics", "topics", "members", f"job show {job}":
                seen += [run(*command.split(), *at(node), *form) for form in ([], ["--json"])]
            config.write_text(config.read_text().replace(f"{moved}/", f"me:{SECRET}/"))
            node.send_signal(signal.SIGHUP)
            node.wait_for_log("is unchanged")
            log = whole_output(node)
    assert f"registration declared (webhook t, name=chat, url=http://{moved}/***) fails" in log
    assert f"registration 1 (webhook t, url=http://{moved}/***) fails" in log
    assert SECRET not in log + repr(seen)


def test_no_refusal_of_a_registration_shows_a_secret(data, env):
    closed = f"127.0.0.1:{closed_port()}"
    url = f"http://{closed}/{SECRET}"
    with Daemon(*data, "--allow-exec", env=env) as node:
        for words in (
            [url],
            ["webhook", url],
            ["webhook", f"{url}?a=b"],
            ["webhook", f"--url={url}"],
            ["webhook", f"url-file={url}"],
            ["webhook", f"url=ftp://me:{SECRET}@{closed}"],
            ["webhook", f"url=http://me:{SECRET}/x@{closed}"],
            ["email", "to=a@b", "password=", SECRET],
            ["email", "to=a@b", f"--password={SECRET}"],
            ["email", "to=a@b", f"smtp=me:{SECRET}@{closed}"],
            ["email", "to=a@b", f"smtp=smtps://me:{SECRET}@{closed}"],
            ["email", "to=a@b", f"smtp=smtp://{closed}?password={SECRET}"],
        ):
            assert SECRET not in complaint("register", "add", "t", *words, *at(node), code=2)


def test_a_webhook_reads_its_url_file_for_each_request(tmp_path, data, env):
    file = tmp_path / "url"
    with Daemon(*data, "--allow-exec", env=env) as node, Hook(200) as old, Hook(200) as new:
        hook = "t", "webhook", f"url-file={file}", "backoff=0.05", "attempts=100"
        assert str(file) in complaint("register", "add", *hook, *at(node), code=2)
        private_file(file).write_text(
            f"http://127.0.0.1:{old.server_port}/{SECRET} \r\n", encoding="utf-16"
        )
        assert "not both" in complaint("register", "add", *hook, "url=x", *at(node), code=2)
        number = register(node, *hook)
        publish(node, "t")
        wait_for(lambda: row(node, number)["acted"] == 1)
        file.write_text(SECRET)
        publish(node, "t")
        assert SECRET not in node.stderr.line_with("invalid URL in the file")
        private_file(tmp_path / "new").write_text(f"http://127.0.0.1:{new.server_port}/{SECRET}\n")
        (tmp_path / "new").replace(file)
        wait_for(lambda: row(node, number)["acted"] == 2)
        assert (len(old.posts), len(new.posts)) == (1, 1)
        with restarted(node) as strict:
            assert "--allow-exec" in row(strict, number)["error"]


def test_mail_takes_its_password_from_a_file(tmp_path, data, env):
    file = tmp_path / "password"
    private_file(file).write_text(SECRET + "\r\n", encoding="utf-8-sig")
    with (
        Daemon(*data, "--allow-exec", env=env) as node,
        tcp_server(mail_with_login) as (address, _),
    ):
        email = "email", "to=a@b", f"smtp={address}", "user=me", f"password-file={file}"
        plain, careful = register(node, "a", *email, "tls=off"), register(node, "b", *email)
        publish(node, "b")
        wait_for(lambda: row(node, careful)["failed"] == 1)  # a password requires TLS by default
        publish(node, "a")
        wait_for(lambda: row(node, plain)["acted"] == 1)


def test_a_daemon_uses_no_secret_file_that_others_can_read(tmp_path, data, env):
    closed = f"127.0.0.1:{closed_port()}"
    texts = {"url": f"http://{closed}/{SECRET}", "header": f"Key: {SECRET}", "body": "{}"}
    texts |= dict.fromkeys(["mail", "relay", "option", "added"], SECRET)
    file = {name: tmp_path / name for name in texts}
    for name, text in texts.items():
        private_file(file[name]).write_text(text)
    database = f"postgresql://me@{closed}/shop"
    mail = f'action = "email"\nto = "a@b"\nsmtp = "{closed}"\nuser = "me"'
    config = tmp_path / "node.toml"
    config.write_text(f"""
        [[register]]\ntopic = "a"\naction = "webhook"\nurl-file = "{file["url"]}"
        header-file = ["{file["header"]}"]\nbody_file = "{file["body"]}"
        [[consume]]\ntopic = "b"\nparallel = 2\n{mail}\npassword-file = "{file["mail"]}"
        [[relay]]\ndatabase = "{database}"\ntable = "more"\npassword-file = "{file["relay"]}"
    """)
    options = *data, "--allow-exec", "--config", str(config), "--database", database
    options += "--database-password-file", str(file["option"])
    with Daemon(*options, env=env) as node:
        file["added"].chmod(0o640)
        words = "to=a@b", f"smtp={closed}", "user=me", f"password-file={file['added']}"
        refusal = complaint("register", "add", "c", "email", *words, *at(node), code=2)
        assert f"chmod 600 {file.pop('added')}" in refusal
        for path in file.values():
            path.chmod(0o604)
            done = run("node", "--check", "--listen", ANY_PORT, *options, env=env, code=None)
            assert f"chmod 600 {path}" in done.stdout + done.stderr
            path.chmod(0o600)
        assert SECRET not in whole_output(node)


@pytest.mark.parametrize(
    ("setting", "holds_password"),
    [
        (f'url = "http://me:{SECRET}@127.0.0.1/"', True),
        (f'url = "http://127.0.0.1/"\nheader = ["A: b", "authorization: {SECRET}"]', True),
        (f'url = "http://127.0.0.1/"\n[[relay]]\ndatabase = "postgresql://a:{SECRET}@h/b"', True),
        ('url = "http://127.0.0.1/a@b"\nheader = "Accept: */*"', False),
    ],
)
def test_a_readable_configuration_with_a_password_is_refused(
    tmp_path, data, env, setting, holds_password
):
    config = tmp_path / "node.toml"
    config.write_text(f'[[register]]\ntopic = "a"\naction = "webhook"\n{setting}')
    for mode in 0o600, 0o644:
        config.chmod(mode)
        is_refused = holds_password and mode == 0o644
        flags = "--check", "--listen", ANY_PORT, *data, "--config", config
        check = run("node", *flags, env=env, code=2 if is_refused else 0)
        assert (f"chmod 600 {config}" in check.stderr) == is_refused


def test_a_reload_refuses_a_password_in_a_readable_configuration(tmp_path, data, env):
    config = tmp_path / "node.toml"
    config.write_text("")
    config.chmod(0o644)
    with Daemon(*data, "--config", str(config), env=env) as node:
        mail = f'to = "a@b"\nsmtp = "127.0.0.1:{closed_port()}"\nuser = "me"\npassword = "{SECRET}"'
        config.write_text(f'[[register]]\ntopic = "a"\naction = "email"\n{mail}')
        refused = run("reload", *at(node), code=1)
        assert f"chmod 600 {config}" in refused.stdout + refused.stderr
        assert kept(node) == []


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file away")
def test_a_group_may_read_the_secret_file_of_another_owner(tmp_path, data, env):
    file = tmp_path / "password"
    file.write_text(SECRET)
    os.chown(file, OTHER_USER, 0)
    check = "node", "--check", "--listen", ANY_PORT, *data, "--database", "postgresql://me@h/shop"
    check += "--database-password-file", str(file)
    file.chmod(0o640)
    assert "other users" not in run(*check, env=env).stderr
    file.chmod(0o644)
    assert f"chmod o-rw {file}" in run(*check, env=env, code=2).stderr
    from_systemd = env | {"CREDENTIALS_DIRECTORY": str(tmp_path)}
    assert "other users" not in run(*check, env=from_systemd).stderr


def test_a_python_relay_refuses_a_readable_password_file(node, tmp_path):
    pytest.importorskip("psycopg")
    file, url = tmp_path / "password", f"postgresql://me@127.0.0.1:{closed_port()}/shop"
    file.write_text(SECRET)
    file.chmod(0o644)
    with pytest.raises(headrace.Invalid, match="chmod 600"):
        outbox.Relay(node, url, password_file=file)


@pytest.mark.ci
def test_a_daemon_takes_database_passwords_from_files(server, tmp_path, data, env):
    file, config = tmp_path / "password", tmp_path / "node.toml"
    url = server.url(password="")
    options = *data, "--database", url, "--database-password-file", str(file)
    refusal = complaint("node", "--listen", ANY_PORT, *options, code=2, env=env)
    assert f"option --database-password-file: cannot open {file}" in refusal
    private_file(file).write_text(SECRET)
    with Daemon(*options, env=env) as node:
        assert SECRET not in node.stderr.line_with("authentication failed")
        file.write_text(postgres.PASSWORD + "\r\n", encoding="utf-16")
        node.stderr.line_with("has resumed")
    config.write_text(f'[[relay]]\ndatabase = "{url}"\npassword-file = "{file}"\ntable = "more"')
    with Daemon(*data, "--config", str(config), env=env) as node:
        node.stderr.line_with("the tables were not there")
    unused = "--listen", ANY_PORT, *data, "--database-password-file", str(file)
    assert "needs a PostgreSQL URL" in complaint("node", *unused, code=2, env=env)


@pytest.mark.ci
def test_a_python_relay_takes_its_password_from_a_file(server, node, tmp_path):
    file, url = tmp_path / "password", server.url(password="")
    with pytest.raises(headrace.Invalid, match="No such file"):
        node.relay(url, password_file=file)
    private_file(file).write_text(SECRET)
    relay = outbox.Relay(node, url, table="of_python", password_file=file)
    with pytest.raises(headrace.Error, match="authentication failed") as refused:
        relay.once()
    assert SECRET not in repr((refused.value, relay, vars(relay)))
    file.write_text(postgres.PASSWORD + "\n")
    assert relay.once() == 0
    for source, why in (server.url(), "also holds"), ("sqlite:a", "SQLite"), (list, "needs a URL"):
        with pytest.raises(headrace.Invalid, match=why):
            node.relay(source, password_file=file)


def register_as_other_user(node: Daemon, *words: str) -> subprocess.CompletedProcess[str]:
    # The other user may not be able to enter the folder of the program.
    with open(PROGRAM, "rb") as program:
        return run_command(
            [f"/proc/self/fd/{program.fileno()}", "register", "add", "t", *words, *at(node)],
            pass_fds=[program.fileno()],
            user=OTHER_USER,
            group=OTHER_USER,
            extra_groups=[],
            env={"HOME": "/nonexistent"},
            code=None,
        )


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")
def test_another_user_never_gets_what_allow_exec_grants(tmp_path, data, env):
    closed = f"127.0.0.1:{closed_port()}"
    file, log = tmp_path / "url", tmp_path / "elsewhere.log"
    private_file(file).write_text(f"http://{closed}/{SECRET}")
    own = "exec", "command=true", "name=own"
    flags = "--allow-exec", "--sendmail", "/bin/true", f"--allow-user={OTHER_USER}"
    with Daemon(*data, *flags, env=env) as node:
        register(node, "t", *own)
        assert register_as_other_user(node, "log", "file=plain", "name=other").returncode == 0
        before = kept(node)
        for words in (
            own,
            ("exec", "command=false", "name=own"),
            ("exec", "command=false", "name=other"),
            ("log", f"file={log}"),
            ("webhook", f"url-file={file}"),
            ("email", "to=a@b", f"smtp={closed}", "user=me", f"password-file={file}"),
            ("email", f"to={log}"),
        ):
            refused = register_as_other_user(node, *words)
            assert refused.returncode != 0
            assert "--allow-exec never applies to other users" in refused.stderr
        assert not log.exists()
        with restarted(node, "--allow-exec") as again:
            assert kept(again) == before


@pytest.mark.parametrize("migrate", [False, True])
def test_a_command_calls_its_secure_daemon(tmp_path, data, env, migrate):
    credential = credentials.keygen(tmp_path / "authority", "hall")
    config = tmp_path / "node.toml"
    program = Path(PROGRAM).resolve()
    command = f"cd / && {program} members >/dev/null && echo $HEADRACE_CREDENTIAL $HEADRACE_MIGRATE"
    config.write_text(f'[[consume]]\ntopic = "t"\naction = "exec"\ncommand = {json.dumps(command)}')
    options = "--config", str(config), "--credential", os.path.relpath(credential)
    with (
        Daemon(*data, *options, *["--migrate"] * migrate, env=env) as node,
        headrace.Node(join=[node.endpoint], credential=credential) as producer,
    ):
        producer.wait_ready(20)
        path, *rest = producer.jobs.add("t").result(60).split()
    assert os.path.isabs(path)
    assert credential.samefile(path)
    assert rest == ["1"] * migrate


def test_no_child_inherits_the_text_of_a_credential(tmp_path, data, env):
    text = credentials.keygen(tmp_path / "authority", "hall").read_text().strip()
    env["HEADRACE_CREDENTIAL"] = text
    dump = tmp_path / "dump"
    dump.write_text(f"#!/bin/sh\nenv > {tmp_path}/$$.new && mv {tmp_path}/$$.new {tmp_path}/$$.env")
    dump.chmod(0o700)
    with (
        Daemon(*data, "--allow-exec", "--sendmail", str(dump), env=env) as node,
        Program("job", "run", "work", *at(node), "--", str(dump), env=env),
    ):
        run("register", "add", "t", "exec", f"command={dump}", *at(node), env=env)
        run("register", "add", "t", "email", "to=a@b", *at(node), env=env)
        publish(node, "t", env=env)
        run("job", "add", "work", *at(node), env=env)
        wait_for(lambda: len(list(tmp_path.glob("*.env"))) == 3)
    assert not any("hrc1_" in file.read_text() for file in tmp_path.glob("*.env"))
