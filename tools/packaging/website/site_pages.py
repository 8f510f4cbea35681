"""Decides which pages the site has, and where each link of the repository leads in the site."""

import os.path
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import takewhile
from pathlib import Path

# Each pattern also matches code, so that nothing inside code counts as a heading or a link.
FENCE = r"^ *(?P<fence>```+)(?s:.*?)^ *(?P=fence)$"
HEADING = re.compile(FENCE + r"|^(?P<level>#+) (?P<title>.*)", re.MULTILINE)
LINK = re.compile(FENCE + r"|`[^`\n]*`|\]\((?P<target>[^):\s]+)\)", re.MULTILINE)

# A section of a generated reference gets its own page if the section starts like this.
SPLITS = {
    "docs/reference/python.md": r"## |### (\w+\.)*[A-Z][a-z]\w*\n",
    "docs/reference/cli.md": r"###? headrace ",
}
RENAMED = {"README.md": "index.md", "docs/index.md": "contents.md"}
UNCHANGED_FILES = (".png", ".svg", "/openapi.json")

Navigation = list["str | dict[str, str | Navigation]"]


def slug(title: str) -> str:
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


class Anchors:
    """Gives the headings of one page the anchors that GitHub gives them."""

    def __init__(self) -> None:
        self.seen: Counter[str] = Counter()

    def add(self, title: str) -> str:
        name = slug(title)
        earlier = self.seen[name]
        self.seen[name] += 1
        return f"{name}-{earlier}" if earlier else name


@dataclass
class Page:
    source: str  # The path in the repository.
    path: str  # The path in the site.
    text: str = ""
    title: str = ""
    level: int = 1  # The level of the title in the source.
    children: list["Page"] = field(default_factory=list)
    anchors: Anchors = field(default_factory=Anchors)


def sections(text: str) -> Iterator[tuple[int, str, str]]:
    """The level, title and whole text of each section."""
    headings = [match for match in HEADING.finditer(text) if match["level"]]
    ends = [match.start() for match in headings[1:]] + [len(text)]
    for match, end in zip(headings, ends, strict=True):
        yield len(match["level"]), match["title"], text[match.start() : end]


def relative(path: str, page: Page) -> str:
    return os.path.relpath(path, os.path.dirname(page.path) or ".")


class Site:
    """The pages of docs/, and a page for each file of the repository that a page links to."""

    def __init__(self, root: Path, header_pages: dict[str, str]) -> None:
        self.root = root
        self.pages: list[Page] = []
        self.paths = dict(header_pages)  # From paths in the repository to paths in the site.
        self.moved_anchors: dict[tuple[str, str], tuple[str, str]] = {}
        for file in [root / "README.md", *sorted(root.glob("docs/**/*.md"))]:
            self.include(str(file.relative_to(root)))
        for page in self.pages:  # The list grows while the links lead to more files.
            self.rewrite_links(page)
            self.list_children(page)

    def include(self, source: str) -> str:
        """Adds a file to the site unless the site has that file, and returns its path there."""
        file = self.root / source
        if file.is_dir():
            return self.include(f"{source}/README.md")
        if source in self.paths:
            return self.paths[source]
        path = source[len("docs/") :] if source.startswith("docs/") else f"repository/{source}"
        if not file.exists():
            return path  # MkDocs reports the link.
        if source in SPLITS:
            path = path.removesuffix(".md") + "/index.md"
            self.split(Page(source, path), file.read_text())
        elif file.suffix == ".md":
            path = RENAMED.get(source, path.replace("/README.md", ".md"))
            self.pages.append(Page(source, path, file.read_text()))
        elif not source.endswith(UNCHANGED_FILES):
            path += ".md"
            text = f"# `{source}`\n\n`````{file.suffix[1:]}\n{file.read_text().rstrip()}\n`````\n"
            self.pages.append(Page(source, path, text))
        self.paths[source] = path
        return path

    def split(self, first: Page, text: str) -> None:
        self.pages.append(first)
        parents, source_anchors = [first], Anchors()
        all_sections = list(sections(text))
        for number, (level, title, section) in enumerate(all_sections):
            while len(parents) > 1 and parents[-1].level >= level:
                parents.pop()
            if re.match(SPLITS[first.source], section):
                name = slug(re.sub(r"^headrace[. ]", "", title).replace(".", "-"))
                # The theme opens a page named index.md when you click on its section.
                has_children = level == 2 and any(
                    re.match(SPLITS[first.source], later)
                    for _, _, later in takewhile(lambda s: s[0] > 2, all_sections[number + 1 :])
                )
                name += "/index.md" if has_children else ".md"
                path = f"{os.path.dirname(parents[-1].path)}/{name}"
                child = Page(first.source, path, title=title, level=level)
                self.pages.append(child)
                parents[-1].children.append(child)
                parents.append(child)
            page = parents[-1]
            page.text += section[page.level - 1 :]
            old_anchor, new_anchor = source_anchors.add(title), page.anchors.add(title)
            self.moved_anchors[first.source, old_anchor] = page.path, new_anchor

    def rewrite_links(self, page: Page) -> None:
        def rewritten(match: re.Match[str]) -> str:
            if not match["target"]:
                return match[0]
            name, _, anchor = match["target"].partition("#")
            source = os.path.normpath(Path(page.source).parent / name) if name else page.source
            path, anchor = self.moved_anchors.get((source, anchor), (self.include(source), anchor))
            return f"]({relative(path, page)}{'#' if anchor else ''}{anchor})"

        page.text = LINK.sub(rewritten, page.text)

    def list_children(self, page: Page) -> None:
        if page.level > 1 and page.children:  # The first page of a reference has its own list.
            links = "".join(f"- [{c.title}]({relative(c.path, page)})\n" for c in page.children)
            _, _, opening = next(sections(page.text))
            page.text = f"{opening}\n{links}\n{page.text[len(opening) :]}"

    def navigation(self) -> Navigation:
        """A section for each row in docs/index.md. The rows below a heading form one section."""
        pages = {page.path: page for page in self.pages}

        def entry(title: str, page: Page) -> dict[str, str | Navigation]:
            children = [entry(c.title.removeprefix("headrace."), c) for c in page.children]
            return {title: [page.path, *children] if children else page.path}

        def rows(table: str) -> dict[str, Navigation]:
            return {
                part: [
                    entry(name[0].upper() + name[1:], pages[path])
                    for name, path in re.findall(r"\[(.+?)\]\(([^)#]+)\)", row)
                ]
                for part, row in re.findall(r"^\| (.+?) \| (\[.*)", table, re.MULTILINE)
            }

        def nested(parts: dict[str, Navigation]) -> Navigation:
            return [{title: entries} for title, entries in parts.items()]

        (_, _, guides), *others = sections(pages["contents.md"].text)
        tables = {title: rows(text) for _, title, text in others}
        tables["Reference"]["C++"].insert(0, {"C++ API": "cpp/annotated.html"})
        parts = rows(guides) | {title: nested(table) for title, table in tables.items()}
        return [
            {"Overview": "index.md"},
            {"Contents": "contents.md"},
            *nested(parts),
            {"Changelog": self.paths["CHANGELOG.md"]},
        ]
