"""Counts the methods that each class declares in its body, without those of nested classes.

C++ is read with a scanner instead of a compiler, so methods that a macro declares are not counted.
Constructors, destructors, operators and each overload count as one method.
"""

import ast
import dataclasses
import itertools
import re
from collections.abc import Iterator

NOT_CODE = re.compile(
    r"""//[^\n]* | /\*.*?\*/                  # comments
      | \bR"(\w*)\(.*?\)\1"                   # raw strings
      | "(?:\\.|[^"\\\n])*"                   # strings
      | (?<!\w)'(?:\\.|[^'\\\n])+'            # characters, but not the separators in 1'000'000
      | ^[ \t]*\#(?:\\\n|[^\n])*              # directives
      | \[\[[\w:]+\]\]                        # attributes
      | \bHEADRACE_[A-Z_]+(?:\([^()]*\))?     # annotations for the thread-safety analysis
    """,
    re.DOTALL | re.MULTILINE | re.VERBOSE,
)
CLASS_HEAD = re.compile(
    r"(?<!enum )\b(?:class|struct) (\w+(?: :: \w+)*)(?: < .* >)?(?: final)?(?: : [^()]*)?$"
)


@dataclasses.dataclass
class Scope:
    """The text between two braces, and its unfinished statement."""

    class_name: str | None
    methods: int = 0
    statement: list[str] = dataclasses.field(default_factory=list)

    def end_statement(self) -> None:
        self.methods += declares_function(self.statement)
        self.statement = []


def declares_function(statement: list[str]) -> bool:
    angles = 0
    for at, token in enumerate(statement):
        angles += (token == "<") - (token == ">")
        if angles > 0:
            continue
        if token in ("=", "{}", "friend", "using", "typedef", "static_assert"):
            return False
        if token == "operator":
            return True
        if token == "(" and statement[at - 1 : at] not in (["decltype"], ["alignas"]):
            return statement[at + 1 : at + 2] != ["*"] and statement[at + 2 : at + 4] != ["::", "*"]
    return False


def cpp_classes(text: str) -> Iterator[tuple[str, int]]:
    """The name and the number of methods of each class and struct."""
    tokens = re.findall(r"\w+|::|->|\S", NOT_CODE.sub(" ", text))
    scopes = [Scope(None)]
    for token, following in itertools.pairwise([*tokens, ""]):
        statement = scopes[-1].statement
        if token == "{":
            head = CLASS_HEAD.search(" ".join(statement))
            scopes.append(Scope(head[1].replace(" ", "") if head else None))
        elif token == "}":
            closed = scopes.pop()
            if closed.class_name:
                yield closed.class_name, closed.methods
            outer = scopes[-1].statement
            outer.append("{}")
            # Braces also stand in default arguments and in a constructor's initializers.
            if outer.count("(") == outer.count(")") and following not in (",", "{"):
                scopes[-1].end_statement()
        elif token == ";":
            scopes[-1].end_statement()
        else:
            statement.append(token)


def python_methods(node: ast.AST) -> int:
    """Also counts the methods below an `if`."""
    return sum(
        1 if isinstance(child, (ast.FunctionDef, ast.AsyncFunctionDef)) else python_methods(child)
        for child in ast.iter_child_nodes(node)
        if not isinstance(child, ast.ClassDef)
    )


def python_classes(text: str) -> Iterator[tuple[str, int]]:
    """The name and the number of methods of each class."""
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.ClassDef):
            yield node.name, python_methods(node)
