"""`headrace gateway token`, the token file, and its reload."""

import hashlib
import json
import os

import pytest
from credentials import environment, keygen
from gateways import Gateway, add_token
from processes import Daemon, run


def entry(name, secret=None):
    digest = hashlib.sha256((name if secret is None else secret).encode()).hexdigest()
    return f'[[token]]\nname = "{name}"\nsha256 = "{digest}"\n'


def test_the_command_prints_an_entry_and_nothing_but_the_secret():
    tomllib = pytest.importorskip("tomllib")
    name, tags = 'a"\\ü😀', {"os.name": "a=b\n\x7f\x85", "empty": ""}
    done = run("gateway", "token", name, *(f"--tag={key}={text}" for key, text in tags.items()))
    digest = hashlib.sha256(done.stderr.removesuffix("\n").encode()).hexdigest()
    appended = tomllib.loads("# A last line without its end" + done.stdout)
    assert appended == {"token": [{"name": name, "sha256": digest, "tags": tags}]}
    assert json.loads(run("gateway", "token", name, "--json").stdout)["secret"] not in done.stderr


@pytest.mark.parametrize(
    "words",
    [
        ["a b"],
        ["a", "--tag=os"],
        ["a", "--tag==x"],
        ["a", "--tag=k=1", "--tag=k=2"],
        ["a", "--credential", ""],
    ],
)
def test_a_wrong_command_appends_nothing(words):
    assert run("gateway", "token", *words, code=2).stdout == ""


INVALID = {
    "1: 'tokens': begin each entry": "[[tokens]]",
    "1: 'token': begin each entry": "[token]",
    "1: a token needs": '[[token]]\nname = "a"',
    "2: the name 'a b'": entry("a b"),
    "2: 'sha256' must be": '[[token]]\nsha256 = "hrg1_hidden"',
    "3: 'sha256' must be": entry("a", ""),
    "4: unknown key 'secret'": entry("a") + 'secret = "hrg1_hidden"',
    "4: Error while parsing": entry("a") + "hrg1_hidden\n",
    "4: 'credential' must be": entry("a") + 'credential = ""',
    "4: cannot use the option credential": entry("a") + 'credential = "hrc1_hidden"',
    "4: cannot read the credential": entry("a") + 'credential = "none.cred"',
    "4: write the tags": entry("a") + 'tags = ["os"]',
    "4: the tag 'a b'": entry("a") + 'tags = { "a b" = "c" }',
    "4: the token 'a' above has the same name": entry("a") + entry("a", "b"),
    "4: the token 'a' above has the same secret": entry("a") + entry("b", "a"),
    "769: too many tokens": "".join(entry(f"t{number}") for number in range(257)),
    "1: the file is in UTF-16": entry("a").encode("utf-16-le").decode(),
}


def test_an_invalid_file_names_its_line_and_changes_nothing(store, tmp_path):
    secret = add_token(tokens := tmp_path / "tokens.toml", "kept")
    with Gateway(tokens, store.endpoint) as gateway:
        check = "gateway", "--tokens", tokens, "--http", gateway.url.split(":")[-1], "--check"
        assert json.loads(run(*check, "--json").stdout) == {"tokens": 1}
        for words, text in INVALID.items():
            tokens.write_text(text)
            assert f"tokens.toml:{words}" in gateway.reload()
        assert "hidden" not in gateway.log()
        assert "tokens.toml:1: " in run(*check, code=2).stderr
        gateway.caller(secret).add("tokens.kept")
    start = run("gateway", "--tokens", tokens, "--http", 0, "--node", store.endpoint, code=2)
    assert "tokens.toml:1: " in start.stderr


def test_a_reload_ends_only_the_streams_of_removed_and_changed_tokens(store, tmp_path):
    (tokens := tmp_path / "tokens.toml").write_text("# No tokens yet.\n")
    with Gateway(tokens, store.endpoint) as gateway:
        a, b, c = map(gateway.caller, "abc")
        a.call("/metrics", status=401)
        tokens.write_text("".join(map(entry, "abc")), encoding="utf-8-sig", newline="\r\n")
        assert "succeeded" in gateway.reload()
        with (
            a.work("tokens.a") as kept,
            b.work("tokens.b") as removed,
            c.work("tokens.c") as changed,
        ):
            tokens.write_text(entry("a") + entry("c") + '[token.tags]\nos = "windows"')
            assert "succeeded" in gateway.reload()
            assert removed.next() is changed.next() is None
            b.call("/metrics", status=401)
            job = c.add("tokens.a")
            line = kept.next()
            a.report(line, outcome="succeeded")
            assert line["id"] == job


def test_each_form_of_a_path_finds_the_credential_and_the_role_node_is_refused(tmp_path):
    home, tokens = tmp_path / "home", tmp_path / "tokens.toml"
    keygen(home, "shop", "client", ["shop"])
    made = run("gateway", "token", "a", "--credential", "shop.cred", cwd=home)
    tokens.write_text(made.stdout + entry("b") + 'credential = "home/shop.cred"')
    service = add_token(tokens, "c", "--credential", "$CREDENTIALS_DIRECTORY/shop.cred")
    node = keygen(home, "all")
    with (
        Daemon("--data", tmp_path / "data", "--credential", node, env=environment(home)) as store,
        Gateway(
            tokens, store.endpoint, env=os.environ | {"CREDENTIALS_DIRECTORY": home}
        ) as gateway,
    ):
        for caller in map(gateway.caller, (made.stderr.strip(), "b", service)):
            caller.add("shop.order")
            caller.call("/v1/jobs", {"topic": "other"}, status=403)
        assert "role node" in run("gateway", "token", "d", "--credential", node, code=1).stderr
        tokens.write_text(entry("d") + f'credential = "{node}"')
        assert "role node" in gateway.reload()
