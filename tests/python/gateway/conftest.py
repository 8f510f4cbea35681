"""The tests of one file share a store and a gateway, so each test needs topics of its own."""

import pytest
from faulty_link import FaultyLink
from foreign_workers import Crew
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


@pytest.fixture
def crew(shop, tmp_path):
    with Crew(shop, tmp_path) as made:
        yield made


@pytest.fixture
def link(shop):
    with FaultyLink(shop.url) as made:
        yield made
