"""Each link of the manual, and each page that a source file names, leads somewhere."""

import re
from collections import Counter

import pytest
from page import ROOT, pages, prose

SOURCE_FOLDERS = ["bindings", "core", "examples", "nodes", "tools", "transport"]


def anchors(page):
    """The anchors that GitHub gives to the headings of a page."""
    seen = Counter()
    for heading in re.findall(r"^#+ (.*)$", prose(page.read_text()), re.MULTILINE):
        anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def leads_somewhere(link, page):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or anchor in anchors(target))


def links(page):
    text = re.sub(r"`[^`\n]*`", "code", prose(page.read_text()))
    return [link for link in re.findall(r"\]\(([^)\s]+)\)", text) if "://" not in link]


def broken_links(page):
    return [link for link in links(page) if not leads_somewhere(link, page)]


@pytest.mark.parametrize("page", pages(), ids=lambda page: str(page.relative_to(ROOT)))
def test_a_page_has_no_broken_link(page):
    assert broken_links(page) == []


def test_a_missing_file_and_a_missing_heading_are_found(tmp_path):
    (tmp_path / "b.md").write_text("# The `$sys` topics\n\n```sh\n# A comment\n```\n")
    page = tmp_path / "a.md"
    page.write_text("# Top\n[1](b.md#the-sys-topics) [2](#top) [3](c.md) [4](b.md#a-comment)\n")
    assert broken_links(page) == ["c.md", "b.md#a-comment"]


def test_every_page_can_be_reached_from_the_readme():
    reached, waiting = set(), [ROOT / "README.md"]
    while waiting:
        page = waiting.pop()
        page = page / "README.md" if page.is_dir() else page
        if page.suffix == ".md" and page.exists() and page not in reached:
            reached.add(page)
            waiting += [(page.parent / link.partition("#")[0]).resolve() for link in links(page)]
    assert set(pages()) - reached == set()


def text_of(file):
    return file.read_text(errors="replace")


def test_the_pages_that_sources_name_exist():
    files = [path for folder in SOURCE_FOLDERS for path in (ROOT / folder).rglob("*")]
    missing = [
        f"{file.relative_to(ROOT)}: {name}"
        for file in [*files, *ROOT.glob("docs/**/*")]
        if file.is_file() and file.suffix != ".pyc"
        for name in re.findall(r"\bdocs/[\w/-]+\.(?:md|toml)(?:#[\w-]+)?", text_of(file))
        if not leads_somewhere(name, ROOT / "README.md")
    ]
    assert missing == []
