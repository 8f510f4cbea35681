"""Credentials that are bound to one cluster, and the warning about an authority of two clusters."""

import contextlib

import headrace
import pytest
from commands import complaint
from credentials import keygen
from key_support import Invitation, inside, listed
from processes import ANY_PORT, Daemon, reserved_udp_port, run

SHARED = "security.shared_authority"


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    """A home with any.cred for all clusters, and staging.cred, production.cred and web.cred."""
    home = tmp_path_factory.mktemp("admin")
    run("keygen", "any", "--all-clusters", **inside(home))
    for name in "staging", "production":
        run("keygen", name, "--cluster", name, **inside(home))
    keygen(home, "web", role="viewer")
    return home


@pytest.fixture
def start(admin, tmp_path):
    with contextlib.ExitStack() as cleanup:

        def start_daemon(cluster, credential, *flags):
            arguments = "--data", cluster, "--cluster", cluster, *flags
            file = admin / f"{credential}.cred"
            return cleanup.enter_context(
                Daemon(*arguments, "--credential", file, **inside(tmp_path))
            )

        yield start_daemon


def opens(node, home, *flags):
    done = run("members", "--node", node.endpoint, *flags, code=None, **inside(home))
    assert done.returncode == 0 or (done.returncode == 1 and "bound to" in done.stderr)
    return done.returncode == 0


@pytest.mark.parametrize("of_node", ["any", "production"])
def test_a_bound_credential_opens_only_its_cluster(admin, start, of_node):
    node = start("production", of_node)
    names = "any", "staging", "production", "web"
    opening = [name for name in names if opens(node, admin, "--credential", f"{name}.cred")]
    assert opening == ["any", "production"]
    assert [key["cluster"] for key in listed(admin)[1:5]] == [
        None,
        "staging",
        "production",
        "default",
    ]


def test_a_node_does_not_start_with_the_credential_of_another_cluster(admin):
    flags = "--data", "data", "--listen", ANY_PORT, "--credential", "staging.cred"
    refusal = complaint("node", *flags, "--cluster", "production", code=2, **inside(admin))
    assert "bound to the cluster 'staging'" in refusal
    with pytest.raises(headrace.Forbidden, match="'staging'"):
        headrace.Node(credential=admin / "staging.cred")


@pytest.mark.ci
def test_a_client_that_names_its_cluster_refuses_a_node_that_is_bound_to_another(admin, start):
    node = start("staging", "staging")
    options = {"cluster": "production", "credential": admin / "any.cred"}
    refused = pytest.raises(headrace.Forbidden, match="bound to the cluster 'staging'")
    with headrace.connect(node.endpoint, **options) as client, refused:
        client.members()


def test_pair_binds_the_credentials_of_both_machines(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    with Invitation(first, "--name", "second", "--cluster", "staging") as invitation:
        assert "give --cluster on" in invitation.join(second, "--cluster=other", code=2).stderr
        assert "headrace node --data DIR --lan --cluster staging" in invitation.join(second).stdout
        assert invitation.wait() == 0
    assert [key["cluster"] for key in listed(first) + listed(second)] == ["staging"] * 3
    assert "CLUSTER" in run("keys", **inside(first)).stdout


def test_credentials_without_options_open_only_the_default_cluster(start, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    with Invitation(first, "--name", "second") as invitation:
        invitation.join(second)
    keygen(first, "web", role="viewer")
    assert [key["cluster"] for key in listed(first) + listed(second)] == ["default"] * 4
    production = start("production", keygen(first, "p", cluster="production").with_suffix(""))
    default = start("default", keygen(first, "d").with_suffix(""))
    for home, flags in (first, ["--credential", "web.cred"]), (first, []), (second, []):
        assert opens(default, home, *flags) and not opens(production, home, *flags)


def test_a_replacement_keeps_its_clusters_unless_the_issuer_names_others(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    with Invitation(first, "--all-clusters", "--name=second") as invitation:
        invitation.join(second)
    for flags, cluster in ([], None), (["--cluster=farm"], "farm"), (["--name=renamed"], "farm"):
        with Invitation(first, *flags) as invitation:
            invitation.join(second, "--replace")
        assert listed(second)[0]["cluster"] == cluster
    both = "--cluster=a", "--all-clusters"
    assert "either" in complaint("keygen", "a", *both, code=2, **inside(first))


def test_an_empty_cluster_name_does_not_give_a_credential_for_all_clusters(tmp_path):
    assert "--cluster" in complaint("keygen", "a", "--cluster", "", code=2, **inside(tmp_path))
    assert list(tmp_path.iterdir()) == []


@pytest.mark.ci
@pytest.mark.parametrize("of_staging", ["any", "staging"])
def test_nodes_warn_when_they_hear_another_cluster_of_their_authority(start, of_staging):
    beacon = "--beacon-port", reserved_udp_port()
    nodes = start("production", "any", *beacon), start("staging", of_staging, *beacon)
    for node in nodes:
        node.wait_for_log(SHARED)
    for node in nodes:
        node.stop()
        assert node.log().count(SHARED) == 1


@pytest.mark.ci
def test_a_node_warns_when_another_cluster_of_its_authority_tries_to_join(start):
    production = start("production", "any")
    start("staging", "any", "--join", production.endpoint)
    production.wait_for_log(SHARED)


@pytest.mark.ci
def test_nodes_do_not_warn_if_both_are_bound_or_the_authorities_differ(start, tmp_path):
    beacon = "--beacon-port", reserved_udp_port()
    run("keygen", "any", "--all-clusters", **inside(tmp_path / "foreign"))
    foreign = tmp_path / "foreign/any"
    nodes = [start("production", "production", *beacon), start("other", foreign, *beacon)]
    nodes.append(start("staging", "staging", *beacon, "--join", nodes[0].endpoint))
    nodes[-1].wait_for_log("bound to")
    # A second node of the other authority shows that beacons have been heard and checked by now.
    start("witness", foreign, *beacon).wait_for_log(SHARED)
    assert SHARED not in nodes[0].log() + nodes[2].log()
