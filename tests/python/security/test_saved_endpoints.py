"""The endpoints that a pairing with the role worker or client saves."""

import json
import shutil
import socket

import pytest
from credentials import config_folder, environment, keygen
from key_support import Invitation, inside
from processes import Daemon, Program, run, run_script

DEFAULT = "tcp://127.0.0.1:7420"
SAVED = "tcp://127.0.0.1:7999"  # No test connects to these two addresses.
ADD = "job", "add", "shop.mail"
DJANGO = """
    import django
    from django.conf import settings

    settings.configure(TASKS={"default": {"BACKEND": "headrace.django.Backend"}})
    django.setup()
    from headrace.django import Backend

    print(Backend("default", {}).app.client.endpoint)
"""


def pair(home, role, *options, node=None):
    rights = ["--role", role, *(["--topic", "shop"] if role in ("worker", "client") else [])]
    with Invitation(home.with_name("first"), "--name", role, *rights, node=node) as invitation:
        return invitation.join(home, *options).stdout


def save(home, address):
    file = config_folder(home) / "endpoints"
    file.write_text(f"{file.read_text().split()[0]}\n{address}\n")


def output_of(script, home, **variables):
    done = run_script(script, env=environment(home) | variables)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def chosen(home, arguments="", **variables):
    script = f"import headrace; print(headrace.connect({arguments}).endpoint)"
    return output_of(script, home, **variables)


@pytest.fixture
def paired(tmp_path):
    home = tmp_path / "second"
    assert pair(home, "worker").endswith("headrace worker MODULE:APP\n")
    save(home, SAVED)
    return home


def test_commands_and_shell_workers_need_no_node(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    own = str(keygen(first, "store"))
    with Daemon("--data", str(first / "data"), "--credential", own, **inside(first)) as node:
        joined = json.loads(pair(second, "worker", "--json", node=node.endpoint))
        assert joined["endpoints"] == [node.endpoint]
        with Program("job", "run", "shop.mail", "--", "echo", "sent", **inside(second)):
            assert "sent" in run(*ADD, "--wait", "30", **inside(second)).stdout


def test_python_and_django_use_the_endpoints_unless_a_node_is_named(paired):
    assert chosen(paired) == output_of(DJANGO, paired) == SAVED
    assert chosen(paired, repr(DEFAULT + "/")) == chosen(paired, HEADRACE_NODE=DEFAULT) == DEFAULT


def test_the_endpoints_apply_only_to_their_credential(paired, tmp_path):
    own, other = config_folder(paired) / "credential", keygen(tmp_path / "first", "other")
    assert chosen(paired, HEADRACE_CREDENTIAL=own.read_text()) == SAVED
    assert chosen(paired, HEADRACE_CREDENTIAL=str(other)) == DEFAULT
    shutil.copy(other, own)  # An older release pairs again without deleting the endpoints.
    assert chosen(paired) == DEFAULT
    own.unlink()
    assert chosen(paired) == DEFAULT


def test_endpoints_without_their_credential_cause_a_warning(paired, tmp_path):
    def warns(**variables):
        script = "import headrace; headrace.connect()"
        errors = run_script(script, env=environment(paired) | variables).stderr
        return f"warning: the endpoints in {config_folder(paired) / 'endpoints'}" in errors

    own, other = config_folder(paired) / "credential", keygen(tmp_path / "first", "other")
    assert not warns()
    assert not warns(HEADRACE_CREDENTIAL=str(other))
    shutil.copy(other, own)
    assert warns()
    own.unlink()
    assert warns()


def test_the_file_may_have_commas_and_comments(paired):
    save(paired, f"# The stores, by age\r\n{SAVED}, 127.0.0.1:7998 # and no more")
    assert chosen(paired) == f"{SAVED},tcp://127.0.0.1:7998"


def test_a_plain_node_at_a_saved_endpoint_is_used_only_if_it_is_named(paired):
    with Daemon("--data", str(paired / "data"), **inside(paired)) as plain:
        save(paired, plain.endpoint)
        for command in ADD, ("job", "run", "shop.mail", "--", "true"):
            error = run(*command, code=1, **inside(paired)).stderr
            assert "plain text" in error
            assert f"saved in {config_folder(paired) / 'endpoints'}" in error
        for option in "--insecure", "--migrate":
            assert "need a secure link" in run(*ADD, option, code=None, **inside(paired)).stderr
        run(*ADD, "--node", plain.endpoint, **inside(paired))


@pytest.mark.parametrize("count", [1, 2])
def test_a_producers_error_names_the_file(paired, count):
    with socket.socket() as first, socket.socket() as second:
        unused = [first, second][:count]
        for one in unused:
            one.bind(("127.0.0.1", 0))
        save(paired, "\n".join(f"tcp://127.0.0.1:{one.getsockname()[1]}" for one in unused))
        script = "import headrace; headrace.connect().jobs.add('shop.mail')"
        error = run_script(script, env=environment(paired)).stderr
    assert "Unreachable" in error
    assert f"saved in {config_folder(paired) / 'endpoints'}" in error


@pytest.mark.parametrize("address", ["", "tcp://*:7420", f"{SAVED}\n" * 17])
def test_a_damaged_file_is_an_error(paired, address):
    save(paired, address)
    done = run_script("import headrace; headrace.connect()", env=environment(paired))
    assert "Invalid: cannot use the saved endpoints" in done.stderr


@pytest.mark.parametrize(
    ("role", "advice"),
    [
        ("client", "job add TOPIC"),
        ("viewer", "status"),
        ("node", "node --data DIR --lan"),
    ],
)
def test_pairing_again_without_a_node_keeps_the_endpoints(paired, role, advice):
    assert pair(paired, role, "--replace").endswith(f"headrace {advice}\n")
    assert chosen(paired) == SAVED


def test_pairing_with_another_cluster_keeps_no_endpoints(paired, tmp_path):
    with Invitation(tmp_path / "other", "--name", "moved", "--role", "client") as invitation:
        invitation.join(paired, "--replace")
    assert chosen(paired) == DEFAULT


def test_a_pairing_that_cannot_save_the_endpoints_keeps_its_credential_and_fails(paired):
    (file := config_folder(paired) / "endpoints").unlink()
    file.mkdir()
    earlier = (config_folder(paired) / "credential").read_text()
    rights = "--role", "client", "--topic", "shop"
    with Invitation(paired.with_name("first"), "--name", "again", *rights) as invitation:
        assert "give its programs --node" in invitation.join(paired, "--replace", code=1).stderr
        assert invitation.wait() == 0
    assert (config_folder(paired) / "credential").read_text() != earlier
