"""The functions that MkDocs calls while it builds the site."""

import re
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from mkdocs.structure.files import File, InclusionLevel
from mkdocs.utils import get_relative_url
from site_markdown import GitHubMarkdown
from site_pages import UNCHANGED_FILES, Site

ROOT = Path(__file__).resolve().parents[3]
DOXYGEN = ROOT / "build/doxygen"
MERMAID = ROOT / "build/site-tools/node_modules/@mermaid-js/tiny"
SEARCH_ORDER = ROOT / "tools/packaging/website/search_order.js"
ASSETS = {
    "assets/site.css": ROOT / "tools/packaging/website/site.css",
    "assets/mermaid.js": MERMAID / "dist/mermaid.tiny.js",
    "assets/mermaid-license.txt": MERMAID / "LICENSE",
}


def header_pages() -> dict[str, str]:
    """The page that Doxygen has made for each public header."""
    pages = {}
    for file in ElementTree.parse(DOXYGEN / "tags.xml").iterfind("compound[@kind='file']"):
        # The path is absolute or starts at the include folder, depending on Doxygen's version.
        name = (file.findtext("path", "") + file.findtext("name", "")).rpartition("/include/")[2]
        for folder in ("core/include", "nodes/include"):
            if (ROOT / folder / name).exists():
                pages[f"{folder}/{name}"] = f"cpp/{file.findtext('filename')}"
    return pages


def version_line() -> str:
    """Names the version that the site describes, and links to the changelog."""
    version = re.findall(r"project\(headrace VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
    is_released = "\n## Unreleased" not in (ROOT / "CHANGELOG.md").read_text()
    state = "" if is_released else ", not released yet"
    return f"**Version {version[0]}**{state} ([changelog](repository/CHANGELOG.md))"


def on_config(config: Any) -> None:
    config.markdown_extensions.append(GitHubMarkdown())


def on_files(files: Any, config: Any) -> None:
    site = Site(ROOT, header_pages())
    config.nav = site.navigation()
    for file in list(files):
        if file.src_dir == config.docs_dir:
            files.remove(file)
        elif re.fullmatch(r"assets/javascripts/workers/search\..*\.js", file.src_uri):
            file.content_string = SEARCH_ORDER.read_text() + file.content_string
    for page in site.pages:
        listed = page.source.startswith("docs/")
        inclusion = InclusionLevel.INCLUDED if listed else InclusionLevel.NOT_IN_NAV
        files.append(File.generated(config, page.path, content=page.text, inclusion=inclusion))
    unchanged = {
        path: ROOT / name for name, path in site.paths.items() if path.endswith(UNCHANGED_FILES)
    }
    cpp = {str(file.relative_to(DOXYGEN)): file for file in DOXYGEN.glob("cpp/**/*.*")}
    for path, file in (ASSETS | unchanged | cpp).items():
        files.append(File.generated(config, path, abs_src_path=str(file)))


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    """Ranks users' pages first, widens a page without sections, and adds the version."""
    if "\n## " not in markdown:
        page.meta["hide"] = ["toc"]
    if page.url.startswith(("internals/", "repository/")):
        page.meta["search"] = {"boost": 0.3}
    if page.file.src_uri == "index.md":
        title, _newline, rest = markdown.partition("\n")
        return f"{title}\n\n{version_line()}\n{rest}"
    return markdown


def on_page_content(html: str, page: Any, **_: Any) -> str:
    """Loads Mermaid before the theme does, which would fetch Mermaid from another host."""
    if '<pre class="mermaid">' in html:
        html += f'<script src="{get_relative_url("assets/mermaid.js", page.url)}"></script>'
    return html
