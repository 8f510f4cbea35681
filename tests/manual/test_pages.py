"""Every block of the user's pages and of the examples runs, and prints what its page shows."""

import shutil

import pytest
from page import ROOT, blocks, pages

GENERATED = [ROOT / "docs/reference/python.md", ROOT / "docs/reference/cli.md"]
PAGES = [
    page
    for page in pages()
    if page.parent.name != "internals" and page not in GENERATED and blocks(page.read_text())
]
EXAMPLES = sorted(folder for folder in (ROOT / "examples").iterdir() if folder.is_dir())
IGNORED = (ROOT / "examples/.gitignore").read_text().splitlines()
LEFT_BY_RUNS = shutil.ignore_patterns(*(line.rstrip("/").rpartition("/")[2] for line in IGNORED))
# These examples need packages that only `tools/test --all` or `tools/test --long cpp` installs.
MARKS = {
    "gateway": pytest.mark.ci,
    "protobuf-events": pytest.mark.long,
    "qt-worker": pytest.mark.long,
}
# Most examples take several seconds, and the guides show the same features.
MARKS = {folder.name: pytest.mark.slow for folder in EXAMPLES} | MARKS


def case(page):
    machines = max(2, *(int(b.directives.get("machine", 1)) for b in blocks(page.read_text())))
    marks = MARKS.get(page.parent.name, ())
    return pytest.param(page, machines, marks=marks, id=str(page.relative_to(ROOT)))


@pytest.mark.timeout(900)  # Each command has a shorter limit, whose error shows the terminal.
@pytest.mark.parametrize(("page", "reader"), [case(page) for page in PAGES], indirect=["reader"])
def test_a_page_does_what_it_shows(page, reader, request):
    text = page.read_text()
    if page.parent in EXAMPLES:
        shutil.copytree(page.parent, reader.folder, ignore=LEFT_BY_RUNS, dirs_exist_ok=True)
    if page.parent == ROOT / "examples/gateway":  # npm makes the same link, but CI has no npm.
        (reader.folder / "node/node_modules").mkdir()
        (reader.folder / "node/node_modules/headrace").symlink_to(ROOT / "bindings/node")
    if "```cpp" in text or list(reader.folder.rglob("*.cc")):
        reader.environment.update(request.getfixturevalue("installed"))
    reader.follow(blocks(text))


@pytest.mark.parametrize("folder", EXAMPLES, ids=lambda folder: folder.name)
def test_an_example_is_listed_and_uses_each_of_its_programs(folder):
    assert f"]({folder.name}" in (ROOT / "examples/README.md").read_text()
    shown = blocks((folder / "README.md").read_text())
    commands = "".join(block.text for block in shown if block.language == "console")
    files = [file for file in folder.iterdir() if file.is_file() and file.name != "README.md"]
    for program in files:
        others = "".join(file.read_text(errors="replace") for file in files if file != program)
        if program.suffix in (".py", ".cc", ".sh"):
            assert program.stem in commands + others, f"nothing runs {program.name}"
