"""Makes MkDocs read Markdown by GitHub's rules.

Python-Markdown has other rules for lists, tables and nested code. This extension replaces its
parser with a CommonMark parser. MkDocs still checks the links in the resulting tree.
"""

import re
from collections.abc import Sequence
from html import escape
from typing import Any
from xml.etree.ElementTree import ElementTree, TreeBuilder

from markdown import Extension
from markdown_it import MarkdownIt
from pymdownx.highlight import Highlight
from site_pages import Anchors

PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
# A command follows the prompt "$ " or "HOST# ", and continues after a backslash.
COMMAND = re.compile(r"^(?:\$|[a-z]+#) ((?:.*\\\n)*.*)", re.MULTILINE)


def code_block(code: str, language: str, md: Any) -> str:
    if language == "mermaid":
        return f'<div class="diagram"><pre class="mermaid"><code>{escape(code)}</code></pre></div>'
    html = str(Highlight(md).highlight(code, language or "text"))
    if language not in ("console", "text"):
        return html
    # The theme's copy button takes data-copy instead of the block. Mere output gets no button.
    if language == "console" and (commands := "\n".join(COMMAND.findall(code))):
        return html.replace("<div ", f'<div data-copy="{escape(commands)}" ', 1)
    return html.replace('<div class="', '<div class="no-copy ', 1)


def add_tokens(tree: TreeBuilder, tokens: Sequence[Any], md: Any) -> None:
    for token in tokens:
        attributes = {name: str(value) for name, value in token.attrs.items()}
        if token.hidden:
            continue
        if token.type == "inline":
            add_tokens(tree, token.children, md)
        elif token.type in ("fence", "code_block"):
            tree.data(md.htmlStash.store(code_block(token.content, token.info, md)))
        elif token.type in ("html_block", "html_inline"):
            tree.data(md.htmlStash.store(token.content))
        elif token.type == "softbreak":
            tree.data("\n")
        elif token.type == "image":
            tree.start("img", {**attributes, "alt": token.content})
            tree.end("img")
        else:
            if token.tag and token.nesting >= 0:
                tree.start(token.tag, attributes)
            tree.data(token.content.replace("&", "&amp;"))  # The serializer keeps entities.
            if token.tag and token.nesting <= 0:
                tree.end(token.tag)


class GitHubMarkdown(Extension):  # type: ignore[misc]
    def extendMarkdown(self, md: Any) -> None:
        def parse(lines: list[str]) -> ElementTree:
            tree, anchors = TreeBuilder(), Anchors()
            tokens = PARSER.parse("\n".join(lines))
            for token, following in zip(tokens, tokens[1:], strict=False):
                if token.type == "heading_open":
                    token.attrSet("id", anchors.add(following.content))
            tree.start("div", {})
            add_tokens(tree, tokens, md)
            return ElementTree(tree.end("div"))

        md.preprocessors.deregister("fenced_code_block")
        md.preprocessors.deregister("html_block")
        md.treeprocessors.deregister("inline")
        md.parser.parseDocument = parse
