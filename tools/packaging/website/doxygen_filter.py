"""Prints a header with its plain comments marked as documentation, for Doxygen."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

COMMENTED_LINE = re.compile(r'((?:"(?:\\.|[^"\\])*"|[^"])*?)//(.*)')
# Doxygen would attach these comments to the wrong declaration.
NO_DOCUMENTATION = re.compile(r"// (namespace|NOLINT|clang-format)|^ *(class \w+;|struct \w+;|#)")
# Doxygen reports an error for a specialization in a namespace that it has not read.
FOREIGN_SPECIALIZATION = re.compile(
    r"^(//.*\n)*template <.*\nstruct (std|tl)::[^{]*\{(\};|(?s:.*?)^\};)", re.MULTILINE
)
# Doxygen would link to the friends and the nested classes of a private section, but not show them.
PRIVATE_SECTION = re.compile(r"^ private:\n((  .*)?\n)*", re.MULTILINE)
FRIEND_OR_CLASS = re.compile(r"^  (friend .*;|struct \w+ \{\n(?s:.*?)^  \};)", re.MULTILINE)
# Doxygen ignores a comment that follows the opening brace of a class.
COMMENTED_CLASS = re.compile(r"^((?:template <.*\n)?(?:class|struct) .*\{) +(//.*)", re.MULTILINE)


def escaped(comment: str) -> str:
    """Keeps Doxygen from reading text as its commands, and links the pages of the manual."""
    comment = re.sub(r"""(`[^`]*`)|[\\@<>&#%"]|--""", lambda m: m[1] or "\\" + m[0], comment)
    return re.sub(r"\bdocs/([\w/-]+)\.md", r'<a href="../\1.html">\g<0></a>', comment)


def with_class_comment(header: str, stem: str) -> str:
    """The class that has the name of its file gets the file's comment, unless it has its own."""
    comment = re.match(r"(//.*\n)+", header)
    if not comment:
        return header
    name = stem.title().replace("_", "")
    start = r"(// NOLINT.*\n)?(template <.*\n)?(class|struct) (\[\[\w+\]\] )?"
    definition = rf"(?<=\n\n)(?={start}{name}\b[^;\n]*{{)"
    return re.sub(definition, lambda _: comment[0], header, count=1)


def documented(header: str) -> Iterator[str]:
    """The first comment describes the file. Indented lines outside a list are example code."""
    trailing_column = None
    in_example = in_list = False
    header = PRIVATE_SECTION.sub(lambda section: FRIEND_OR_CLASS.sub("", section[0]), header)
    header = COMMENTED_CLASS.sub(r"\2\n\1", FOREIGN_SPECIALIZATION.sub("", header))
    for number, line in enumerate(header.splitlines()):
        match = COMMENTED_LINE.fullmatch(line)
        if not match or NO_DOCUMENTATION.search(line):
            trailing_column, in_example, in_list = None, False, False
            yield line
            continue
        code, comment = match.groups()
        indented = comment.startswith("   ")
        list_ends = in_list and not indented and not comment.startswith(" - ")
        in_list = comment.startswith(" - ") or (in_list and indented)
        example_starts = indented and not in_list and not in_example
        in_example = indented and not in_list
        if code.strip() or len(code) == trailing_column:
            trailing_column = len(code)
            yield f"{code}///<{escaped(comment)}"
        else:
            if number == 0:
                yield "/// @file"
            if example_starts or list_ends:
                yield f"{code}///"
            yield f"{code}///{'    ' + comment if in_example else escaped(comment)}"


if __name__ == "__main__":
    path = Path(sys.argv[1])
    print("\n".join(documented(with_class_comment(path.read_text(encoding="utf-8"), path.stem))))
