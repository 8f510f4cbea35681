"""The functions that MkDocs calls while it builds the site."""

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


def on_config(config: Any) -> None:
    config.markdown_extensions.append(GitHubMarkdown())


def on_files(files: Any, config: Any) -> None:
    site = Site(ROOT, header_pages())
    config.nav = site.navigation()
    for file in list(files):
        if file.src_dir == config.docs_dir:
            files.remove(file)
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


def on_page_markdown(markdown: str, page: Any, **_: Any) -> None:
    """Ranks the pages for users first in the search, and widens a page without sections."""
    if "\n## " not in markdown:
        page.meta["hide"] = ["toc"]
    if page.url.startswith(("internals/", "repository/")):
        page.meta["search"] = {"boost": 0.3}


def on_page_content(html: str, page: Any, **_: Any) -> str:
    """Loads Mermaid before the theme does, which would fetch Mermaid from another host."""
    if '<pre class="mermaid">' in html:
        html += f'<script src="{get_relative_url("assets/mermaid.js", page.url)}"></script>'
    return html
