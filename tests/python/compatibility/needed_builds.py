"""A pytest plugin for tools/test-released, which selects cases by the builds that they need.

A case with the marker `released` names its builds in its parameter `release`, or in the marker's
arguments, as in `released("0.4.0")`. A function's marker replaces the marker of its file.
"""

import pytest


def pytest_addoption(parser):
    parser.addoption(
        "--only-release",
        metavar="VERSION",
        help="Run only the cases that need the build of this release, and of no other release.",
    )


def needed_builds(case):
    marker = case.get_closest_marker("released")
    if not marker:
        return set()
    versions = set(marker.args)
    if hasattr(case, "callspec") and "release" in case.callspec.params:
        versions.add(case.callspec.params["release"])
    if not versions:
        raise pytest.UsageError(
            f"{case.nodeid} has the marker `released`, but names no release; "
            'give it a parameter `release`, or a marker such as released("0.4.0")'
        )
    return versions


def pytest_collection_modifyitems(config, items):
    needs = {case: needed_builds(case) for case in items}
    if version := config.getoption("--only-release"):
        config.hook.pytest_deselected(items=[case for case in items if needs[case] != {version}])
        items[:] = [case for case in items if needs[case] == {version}]
