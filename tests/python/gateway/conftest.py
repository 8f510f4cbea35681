"""The tests of one file share a store and a gateway, so each test needs topics of its own."""

import pytest
from gateways import Gateway, add_token
from processes import Daemon


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with Daemon("--data", tmp_path_factory.mktemp("store")) as daemon:
        yield daemon


@pytest.fixture(scope="module")
def shop(store, tmp_path_factory):
    """A caller with the token "shop", in a cluster without credentials."""
    tokens = tmp_path_factory.mktemp("gateway") / "tokens.toml"
    secret = add_token(tokens, "shop")
    with Gateway(tokens, store.endpoint) as gateway:
        yield gateway.caller(secret)
