"""Settings that all nodes share."""

from __future__ import annotations

import pytest

import headrace
from waiting import wait_for


def test_settings_are_a_mapping_of_names_to_values(node: headrace.Node) -> None:
    settings = node.settings
    assert settings is node.settings
    settings["queue.emails"] = {"hwm": 5, "suspended": False}
    settings.set("a", [1, 2.5, None, b"\x00"])
    assert settings["queue.emails"] == {"hwm": 5, "suspended": False}
    assert [name for name, _ in settings.items()] == ["a", "queue.emails"]
    assert settings.items()[0][1] == [1, 2.5, None, b"\x00"]
    assert list(settings) == ["a", "queue.emails"]
    assert settings.items("queue.")[0][0] == "queue.emails"
    assert "a" in settings and "b" not in settings
    settings.remove("a")
    assert settings.get("a") is None and settings.get("a", 7) == 7
    assert "no name of a setting" not in settings
    with pytest.raises(KeyError):
        settings["a"]
    with pytest.raises(KeyError):
        del settings["a"]
    with pytest.raises(headrace.NotFound):
        settings.remove("a")
    with pytest.raises(headrace.Invalid):
        settings["no spaces"] = 1
    with pytest.raises(headrace.Invalid, match=r"setting large has \d+ bytes, but the limit is"):
        settings["large"] = bytes(2**21)


def test_a_node_without_a_store_uses_the_settings_of_its_owner(
    pair: tuple[headrace.Node, headrace.Node],
) -> None:
    owner, joined = pair
    joined.settings["x"] = 1
    assert owner.settings["x"] == 1
    owner.settings["x"] = 2
    wait_for(lambda: joined.settings["x"] == 2)
    with headrace.Node() as alone, pytest.raises(headrace.NoStore):
        alone.settings["x"] = 1


def test_a_time_out_of_0_is_enough_to_ask(node: headrace.Node) -> None:
    node.settings.set("room.light", "on", timeout=0)
    assert node.settings.get("room.light", timeout=0) == "on"
    assert node.settings.items(timeout=0) == [("room.light", "on")]
    node.settings.remove("room.light", timeout=0)
