"""Pairing with a release on the other side."""

import json

import pytest
from credentials import config_folder, environment, keygen
from processes import Daemon, Program, run
from releases import RELEASES, TODAY, since

pytestmark = [pytest.mark.long, pytest.mark.released]


@pytest.mark.parametrize("release", since("0.3.0"))
@pytest.mark.parametrize("release_invites", [True, False])
def test_a_client_pairs_across_releases(tmp_path, release, release_invites):
    old, new = RELEASES[release].program, TODAY.program
    inviter, newcomer = (old, new) if release_invites else (new, old)
    first, second = environment(tmp_path / "first"), environment(tmp_path / "second")
    own = str(keygen(tmp_path / "first", "store"))
    offer = "pair", "--json", "--address=127.0.0.1", "--port=0", "--role=client", "--name=web"
    with (
        Daemon("--data", str(tmp_path / "data"), "--credential", own, env=first) as node,
        Program(*offer, program=inviter, env=first | {"HEADRACE_NODE": node.endpoint}) as waiting,
    ):
        shown = json.loads(waiting.line())
        run("pair", f"127.0.0.1:{shown['port']}", shown["code"], program=newcomer, env=second)
        assert waiting.wait() == 0
        run("job", "add", "mail", "--node", node.endpoint, program=newcomer, env=second)
    saved = config_folder(tmp_path / "second") / "endpoints"
    if release in since("0.5.0"):
        assert saved.read_text().split()[1:] == [node.endpoint]
    elif release_invites:  # Releases 0.3 and 0.4 send no endpoints.
        assert saved.read_text().split()[1:] == ["tcp://127.0.0.1:7420"]
