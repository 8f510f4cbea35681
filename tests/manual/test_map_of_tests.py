"""tests/README.md names every folder that has tests, and no path that is missing."""

import re
from pathlib import Path

TESTS = Path(__file__).parents[1]
# A folder that only has scripts as its tests registers them in a CMakeLists.txt.
SIGNS_OF_TESTS = ("test_*.py", "*_test.cc", "CMakeLists.txt")


def named_paths(tests: Path) -> set[str]:
    return set(re.findall(r"`([^`\n]+)`", (tests / "README.md").read_text()))


def missing_paths(tests: Path) -> set[str]:
    return {path for path in named_paths(tests) if not (tests / path).exists()}


def omitted_folders(tests: Path) -> set[str]:
    parents = [tests, tests / "unit", tests / "python"]
    folders = {path for parent in parents for path in parent.glob("*") if path.is_dir()}
    with_tests = {
        folder.relative_to(tests).as_posix()
        for folder in folders.difference(parents)
        if any(any(folder.rglob(sign)) for sign in SIGNS_OF_TESTS)
    }
    return with_tests - named_paths(tests)


def test_the_map_names_only_paths_that_exist() -> None:
    assert missing_paths(TESTS) == set()


def test_the_map_names_every_folder_that_has_tests() -> None:
    assert omitted_folders(TESTS) == set()


def test_a_missing_path_and_an_omitted_folder_are_found(tmp_path: Path) -> None:
    with_tests = [
        "unit/a/a_test.cc",
        "unit/b/c/c_test.cc",
        "python/d/test_d.py",
        "e/CMakeLists.txt",
    ]
    for file in [*with_tests, "python/support/waiting.py"]:
        (tmp_path / file).parent.mkdir(parents=True)
        (tmp_path / file).touch()
    (tmp_path / "README.md").write_text("| Subject | `unit/a` `unit/gone` |\n")
    assert missing_paths(tmp_path) == {"unit/gone"}
    assert omitted_folders(tmp_path) == {"unit/b", "python/d", "e"}
