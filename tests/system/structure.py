#!/usr/bin/env python3
"""Checks what the compiler does not: includes, sizes, and what the README promises.

structure.py CHECK [ROOT]     one of the checks below; prints each violation
structure.py --self-check     plants a violation of each check and sees that it is caught
"""

import ast
import collections
import pathlib
import re
import sys
import tempfile
from typing import Callable, Dict, Iterator, List, Set, Tuple

from class_methods import cpp_classes, python_classes

# Each may include itself and what stands before it.
LAYERS = ["core", "transport", "nodes", "tools"]
LINES, TEST_LINES = 600, 800
METHODS, FILES_IN_FOLDER = 90, 50
FOLDERS_OF_ANY_SIZE = ("tests/fuzz/corpus/", "tests/golden/released/")
SOURCE_SUFFIXES = {".h", ".cc", ".py", ".pyi", ".sh", ".cmake", ".in", ".toml", ".txt"}
SOURCE_SUFFIXES |= {".go", ".java", ".mjs", ".ts"}
PROGRAMS = {"headrace", "headrace-sim"}

PACKAGE = "bindings/python/headrace"
HARNESS = "tests/python/support"
WITHOUT_HARNESS = (
    f"{HARNESS}/processes.py",
    f"{HARNESS}/waiting.py",
    "tests/golden/released/",
    "tests/manual/systemctl.py",  # A program whose services outlive it.
    "tests/manual/terminal.py",  # Its shell takes the terminal inside a namespace.
)

NETWORK = (
    r"zmq\w*\.hpp|zmq\.h|sys/(socket|un|epoll|select)\.h|poll\.h|net\w*/.*|arpa/.*"
    r"|netdb\.h|ifaddrs\.h"
)
THREADS = (
    r"thread|mutex|shared_mutex|condition_variable|future|semaphore|latch|barrier"
    r"|stop_token|pthread\.h"
)
CLOCKS = r"ctime|time\.h|sys/time\.h"
FILES = (
    r"fstream|iostream|filesystem|fcntl\.h|unistd\.h|dirent\.h|sys/(stat|mman|file|statvfs)\.h"
    r"|leveldb/.*"
)
LOGS = r"spdlog/.*|syslog\.h"
BANNED = re.compile(rf"^({'|'.join([NETWORK, THREADS, CLOCKS, FILES, LOGS])})$")
BANNED_IN_STORE = re.compile(rf"^({'|'.join([NETWORK, LOGS])})$")
BANNED_CALLS = re.compile(
    r"::now\s*\(|\b(?:clock_gettime|gettimeofday|random_device|fopen|sleep_for)\b"
)

INCLUDE = re.compile(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.MULTILINE)
Root = pathlib.Path
Violations = Iterator[str]


def sources(root: Root, *folders: str) -> Iterator[Tuple[str, str]]:
    """(path from the root, text) of each C++ file under the folders."""
    for folder in folders:
        for path in sorted((root / folder).rglob("*")):
            if path.suffix in (".h", ".cc"):
                yield path.relative_to(root).as_posix(), path.read_text()


def without_comments(text: str) -> str:
    return re.sub(r"//[^\n]*|/\*.*?\*/", "", text, flags=re.DOTALL)


def core_is_pure(root: Root) -> Violations:
    for name, text in sources(root, "core"):
        in_store = name.startswith("core/store/")
        for included in INCLUDE.findall(text):
            if (BANNED_IN_STORE if in_store else BANNED).match(included):
                yield f"{name}: includes <{included}>, which core must not"
        if not in_store:
            for call in BANNED_CALLS.findall(without_comments(text)):
                yield f"{name}: calls {call.strip()}, which core must not"


def includes_point_down(root: Root) -> Violations:
    public = {path.name: path for path in (root / "nodes/include/headrace").glob("*.h")}
    for level, layer in enumerate(LAYERS):
        above = tuple(f"{other}/" for other in LAYERS[level + 1 :] + ["bindings", "tests"])
        for name, text in sources(root, layer):
            for included in INCLUDE.findall(text):
                is_public = included.startswith("headrace/") and included[9:] in public
                if included.startswith(above) or (is_public and "nodes/" in above):
                    yield f'{name}: includes "{included}" from above'


def folder_of(path: str) -> str:
    """core/job for each file in or below core/job, and nodes for the files directly in nodes."""
    return "/".join(path.split("/")[:-1][:2])


def folder_arrows(root: Root) -> Dict[str, Set[str]]:
    """For each folder of core and nodes, the other folders whose internal headers it includes."""
    arrows: Dict[str, Set[str]] = {}
    for name, text in sources(root, "core", "nodes"):
        folder = folder_of(name)
        internal = [path for path in INCLUDE.findall(text) if path.startswith(("core/", "nodes/"))]
        arrows.setdefault(folder, set()).update({folder_of(path) for path in internal} - {folder})
    return arrows


def cycles(arrows: Dict[str, Set[str]]) -> Iterator[str]:
    """Yields at least one cycle, as "a -> b -> a", from each group that depends on itself."""
    settled: Set[str] = set()

    def walk(name: str, trail: List[str]) -> Iterator[str]:
        if name in trail:
            yield " -> ".join(trail[trail.index(name) :] + [name])
        elif name not in settled:
            for target in sorted(arrows.get(name, set())):
                yield from walk(target, trail + [name])
            settled.add(name)

    for name in sorted(arrows):
        yield from walk(name, [])


def folders_form_no_cycle(root: Root) -> Violations:
    for cycle in cycles(folder_arrows(root)):
        yield f"include cycle: {cycle}"


def python_modules(root: Root) -> Dict[str, pathlib.Path]:
    """Returns the files of the Python package by module name. A stub counts as a module."""
    paths = [*(root / PACKAGE).rglob("*.pyi"), *(root / PACKAGE).rglob("*.py")]
    names = (path.relative_to((root / PACKAGE).parent).with_suffix("").parts for path in paths)
    return {".".join(name).removesuffix(".__init__"): path for name, path in zip(names, paths)}


def imported_names(tree: ast.AST, package: List[str]) -> Iterator[List[str]]:
    """Yields the parts of each absolute name that a module of `package` imports, at any depth."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name.split(".") for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = package[: len(package) + 1 - node.level] if node.level else []
            base += node.module.split(".") if node.module else []
            yield from (base + [alias.name] for alias in node.names)


def python_imports_form_no_cycle(root: Root) -> Violations:
    """Imports inside functions and under TYPE_CHECKING count. The imports of stubs do not."""
    modules = python_modules(root)
    arrows: Dict[str, Set[str]] = {module: set() for module in modules}
    for module, path in modules.items():
        if path.suffix == ".pyi":
            continue
        package = module.split(".")[: None if path.stem == "__init__" else -1]
        for name in imported_names(ast.parse(path.read_text()), package):
            prefixes = [".".join(name[:end]) for end in range(1, len(name) + 1)]
            found = [prefix for prefix in prefixes if prefix in modules]
            # An import also runs each package on its way, unless the importer is inside it.
            entered = [prefix for prefix in found if not f"{module}.".startswith(f"{prefix}.")]
            arrows[module].update(entered, found[-1:])
    for cycle in cycles(arrows):
        yield f"import cycle: {cycle}"


def files_are_short(root: Root) -> Violations:
    for folder in LAYERS + ["bindings", "tests", "cmake", ".ci"]:
        limit = TEST_LINES if folder == "tests" else LINES
        for path in sorted((root / folder).rglob("*")):
            script = path.is_file() and not path.suffix and path.read_bytes().startswith(b"#!")
            is_library = folder == "bindings" and path.suffix == ".js"
            if path.is_file() and (path.suffix in SOURCE_SUFFIXES or script or is_library):
                lines = len(path.read_text().splitlines())
                if lines > limit:
                    yield f"{path.relative_to(root)}: {lines} lines, more than {limit}"


def classes_are_small(root: Root) -> Violations:
    readers = {".h": cpp_classes, ".cc": cpp_classes, ".py": python_classes, ".pyi": python_classes}
    for folder in LAYERS + ["bindings"]:
        for path in sorted((root / folder).rglob("*")):
            if path.suffix not in readers:
                continue
            for name, count in readers[path.suffix](path.read_text()):
                if count > METHODS:
                    yield f"{path.relative_to(root)}: {name} has {count} methods, more than {METHODS}"


def folders_are_small(root: Root) -> Violations:
    files = collections.Counter(
        f"{path.parent.relative_to(root).as_posix()}/"
        for folder in LAYERS + ["bindings", "tests", "cmake"]
        for path in (root / folder).rglob("*")
        if path.is_file()
    )
    for folder, count in sorted(files.items()):
        is_cache = "/__pycache__/" in folder or "/." in folder
        if count > FILES_IN_FOLDER and not is_cache and not folder.startswith(FOLDERS_OF_ANY_SIZE):
            yield f"{folder}: {count} files, more than {FILES_IN_FOLDER}"


def readme_is_true(root: Root) -> Violations:
    text = (root / "README.md").read_text()
    for path in sorted(set(re.findall(r"(?<![\w/.-])(?:tools|docs|\.ci)/[\w./-]*\w", text))):
        if not (root / path).exists():
            yield f"README.md: names {path}, which is not there"
    commands = "\n".join(re.findall(r"^```\w*\n(.*?)^```", text, re.MULTILINE | re.DOTALL))
    for command in re.findall(r"^\s*(?:\$ )?((?:tools|\.ci)/\S+)", commands, re.MULTILINE):
        if (root / command).is_file() and not (root / command).stat().st_mode & 0o111:
            yield f"README.md: {command} cannot be run"
    for program in sorted(set(re.findall(r"build/(?!venv)\w+/bin/([\w-]+)", text)) - PROGRAMS):
        yield f"README.md: names a program {program}, which is not built"


def harness_faults(tree: ast.AST) -> Iterator[Tuple[int, str]]:
    """The line and the fault of each place that does the harness's work or imports a test."""
    for node in ast.walk(tree):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            names = [alias.name for alias in node.names]
            for module in [node.module or ""] if isinstance(node, ast.ImportFrom) else names:
                if module == "conftest" or module.startswith("test_"):
                    yield node.lineno, f"imports {module}; move the helper to a module of its own"
            if "Popen" in names:
                yield node.lineno, f"imports Popen; use {HARNESS}/processes.py"
        elif isinstance(node, ast.Attribute) and node.attr == "Popen":
            yield node.lineno, f"uses Popen; use {HARNESS}/processes.py"
        elif isinstance(node, ast.FunctionDef) and node.name == "wait_for":
            yield node.lineno, f"defines wait_for; use {HARNESS}/waiting.py"


def tests_use_the_harness(root: Root) -> Violations:
    for path in sorted((root / "tests").rglob("*.py")):
        name = path.relative_to(root).as_posix()
        if not name.startswith(WITHOUT_HARNESS):
            for line, fault in harness_faults(ast.parse(path.read_text())):
                yield f"{name}:{line}: {fault}"


READS_WORDING = re.compile(r'message(\.(r?find|starts_with|ends_with)\(| [!=]= )"|" (not )?in str\(error')
READS_FOREIGN_WORDING = {"nodes/database/connection.cc"}  # Python's drivers give only SQLite's text.


def wording_decides_nothing(root: Root) -> Violations:
    files = list(sources(root, "core", "transport", "nodes", "bindings", "tools/cli", "tools/console", "tools/gateway"))
    files += [(module, path.read_text()) for module, path in python_modules(root).items()]
    for name, text in files:
        if name not in READS_FOREIGN_WORDING and READS_WORDING.search(text):
            yield f"{name}: looks for words in an error's message; use core/base/reason.h"


CHECKS: Dict[str, Callable[[Root], Violations]] = {
    check.__name__: check
    for check in (
        core_is_pure,
        includes_point_down,
        folders_form_no_cycle,
        python_imports_form_no_cycle,
        files_are_short,
        classes_are_small,
        folders_are_small,
        readme_is_true,
        tests_use_the_harness,
        wording_decides_nothing,
    )
}

# Ten methods in different forms, among declarations that are no methods of this class.
TEN_METHODS = """
 public:
  explicit A(int n = {}) : a_{n}, b_(1'000), c_{} { run("} ("); }
  ~A() override;
  A& operator=(const A&) = delete;
  bool operator<(const A&) const { return '}' < 0; }
  template <typename T, class U = int>
  [[nodiscard]] std::function<void(T)> f(T t = T{1}) const;  // g();
  struct Inner { void h(); void i() {} } inner_;
  enum class Kind : int { kA = f(1) };
  using Done = std::function<void(int)>;
  friend void swap(A&, A&) {}
 private:
  static auto j() -> int { struct Local { void k(); }; return [] { return 1; }(); }
  virtual void l() = 0;
  void m(int);
  void n() HEADRACE_REQUIRES(mutex_);
  explicit operator bool() const;
  std::function<void(int)> done_;
  void (*pointer_)(int);
  int a_ HEADRACE_GUARDED_BY(mutex_) = f(1), b_{f(2)};
"""
FULL_CLASS = "class A final : public B<int> {" + TEN_METHODS * (METHODS // 10)
FULL_PYTHON_CLASS = "class A:\n  class B:\n    def f(): ...\n" + "  def f(): ...\n" * METHODS


def folder_with(folder: str, count: int) -> Dict[str, str]:
    return {f"{folder}/{number}.txt": "" for number in range(count)}


# What each check must catch, as files of a tree, and a neighbour that it must let pass.
PLANTED: List[Tuple[str, Dict[str, str]]] = [
    ("core_is_pure", {"core/base/a.h": "#include <zmq.hpp>\n"}),
    ("core_is_pure", {"core/job/a.h": "#include <sys/socket.h>\n"}),
    ("core_is_pure", {"core/flow/a.cc": "  # include <thread>\n"}),
    ("core_is_pure", {"core/flow/a.cc": "#include <time.h>\n"}),
    ("core_is_pure", {"core/peer/a.cc": "#include <fstream>\n"}),
    ("core_is_pure", {"core/peer/a.cc": "#include <leveldb/db.h>\n"}),
    ("core_is_pure", {"core/store/a.cc": "#include <zmq.h>\n"}),
    ("core_is_pure", {"core/job/a.cc": "auto t = std::chrono::steady_clock::now();\n"}),
    ("includes_point_down", {"core/base/a.h": '#include "transport/lane.h"\n'}),
    (
        "includes_point_down",
        {"core/base/a.h": '#include "headrace/a.h"\n', "nodes/include/headrace/a.h": ""},
    ),
    ("includes_point_down", {"transport/a.h": '#include "nodes/asked.h"\n'}),
    ("includes_point_down", {"nodes/a.cc": '#include "tools/cli/main.h"\n'}),
    (
        "folders_form_no_cycle",
        {"core/a/x.h": '#include "core/b/y.h"\n', "core/b/y.h": '#include "core/a/z.h"\n'},
    ),
    (
        "folders_form_no_cycle",
        {
            "core/a/x.h": '#include "core/b/y.h"\n',
            "core/b/y.h": '#include "core/c/z.h"\n',
            "core/c/z.h": '#include "core/b/w.h"\n',
        },
    ),
    (
        "folders_form_no_cycle",
        {"nodes/a/x.cc": '#include "nodes/b/y.h"\n', "nodes/b/y.h": '#include "nodes/a/z.h"\n'},
    ),
    (
        "folders_form_no_cycle",
        {"nodes/x.cc": '#include "nodes/a/y.h"\n', "nodes/a/y.h": '#include "nodes/z.h"\n'},
    ),
    *(
        (
            "python_imports_form_no_cycle",
            {
                f"{PACKAGE}/__init__.py": "if TYPE_CHECKING:\n    from .a import A\n",
                f"{PACKAGE}/a.py": "from .b import B\n",
                f"{PACKAGE}/b.py": way_back,
                f"{PACKAGE}/c/__init__.py": "from .d import D\n",
                f"{PACKAGE}/c/d.py": "from ..a import A\n",
                f"{PACKAGE}/c/e.py": "",
            },
        )
        for way_back in (
            "from .a import A\n",
            "from . import a\n",
            "import headrace.a\n",
            "def f():\n    from .a import A\n",
            "if TYPE_CHECKING:\n    from .a import A\n",
            "from headrace import A\n",
            "from .c.e import E\n",
        )
    ),
    ("files_are_short", {"core/base/a.cc": "int a;\n" * (LINES + 1)}),
    ("files_are_short", {"tests/unit/a_test.cc": "int a;\n" * (TEST_LINES + 1)}),
    ("files_are_short", {"tools/run": "#!/bin/sh\n" * (LINES + 1)}),
    ("files_are_short", {"bindings/node/a.js": "f();\n" * (LINES + 1)}),
    ("classes_are_small", {"core/job/a.h": FULL_CLASS + "void z(); };"}),
    ("classes_are_small", {"tools/a.cc": "struct B::A {" + "void f() {}" * (METHODS + 1) + "};"}),
    ("classes_are_small", {"bindings/a.py": FULL_PYTHON_CLASS + "  async def z(): ...\n"}),
    ("folders_are_small", folder_with("core/job/owner", FILES_IN_FOLDER + 1)),
    ("folders_are_small", folder_with("tests/unit", FILES_IN_FOLDER + 1)),
    ("readme_is_true", {"README.md": "```\ntools/fly\n```\n"}),
    ("readme_is_true", {"README.md": "```\ntools/setup\n```\n", "tools/setup": "#!/bin/sh\n"}),
    ("readme_is_true", {"README.md": "`build/release/bin/flightrace`\n"}),
    ("readme_is_true", {"README.md": "See [there](docs/THERE.md).\n"}),
    ("tests_use_the_harness", {"tests/python/a/test_a.py": "from test_b import helper\n"}),
    ("tests_use_the_harness", {"tests/python/a/site.py": "import conftest\n"}),
    ("tests_use_the_harness", {"tests/python/a/test_a.py": "def wait_for(holds): ...\n"}),
    ("tests_use_the_harness", {"tests/python/a/test_a.py": "subprocess.Popen(['a'])\n"}),
    ("tests_use_the_harness", {"tests/python/a/test_a.py": "from subprocess import Popen\n"}),
    ("wording_decides_nothing", {"nodes/a.cc": 'error.message.starts_with("full");\n'}),
    ("wording_decides_nothing", {f"{PACKAGE}/a.py": '"full" in str(error)\n'}),
]
CLEAN = {
    "README.md": "Run `build/release/bin/headrace`.\n",
    "core/base/a.h": "#include <chrono>\n// never ::now()\n",
    "core/store/a.cc": '#include <leveldb/db.h>\n#include "core/base/a.h"\n',
    "transport/a.cc": '#include <zmq.hpp>\n#include "core/base/a.h"\n',
    "nodes/a.cc": '#include "nodes/a.h"\n#include "nodes/b/b.h"\n',
    "nodes/b/b.h": '#include "headrace/node.h"\n#include "nodes/b/c.h"\n#include "nodes/c/c.h"\n',
    "tools/a.cc": '#include "headrace/node.h"\n' * LINES,
    f"{PACKAGE}/__init__.py": "from . import a\n",
    f"{PACKAGE}/a.py": "import os\nfrom . import _native\nfrom .b import B\n",
    f"{PACKAGE}/_native.pyi": "from .a import A\n",
    f"{PACKAGE}/b/__init__.py": "from .c import B\n",
    f"{PACKAGE}/b/c.py": "from . import d\n",
    f"{PACKAGE}/b/d.py": "from .._native import Node\n",
    "tests/unit/a_test.cc": "int a;\n" * TEST_LINES,
    "tests/python/a/test_a.py": "from waiting import wait_for\nPROGRAM = 'subprocess.Popen([])'\n",
    "tests/python/support/waiting.py": "def wait_for(holds): ...\n",
    "nodes/full.h": FULL_CLASS + "};",
    "bindings/full.py": FULL_PYTHON_CLASS,
    **folder_with("core/full", FILES_IN_FOLDER),
    **folder_with("core/full/below", 1),
    **folder_with("tests/fuzz/corpus/frame", FILES_IN_FOLDER + 1),
}


def violations_in(check: str, files: Dict[str, str]) -> List[str]:
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, text in {"README.md": "", **files}.items():
            path = root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return list(CHECKS[check](root))


def self_check() -> Violations:
    for check, files in PLANTED:
        if not violations_in(check, files):
            yield f"{check} lets pass {files}"
    for check in CHECKS:
        for violation in violations_in(check, CLEAN):
            yield f"{check} is wrong about a clean tree: {violation}"
    for check in CHECKS.keys() - {check for check, _ in PLANTED}:
        yield f"{check} has no planted violation"


def main(arguments: List[str]) -> int:
    here = pathlib.Path(__file__).resolve().parents[2]
    root = pathlib.Path(arguments[1]) if len(arguments) > 1 else here
    if arguments[:1] == ["--self-check"]:
        found = list(self_check())
    elif arguments and arguments[0] in CHECKS:
        found = list(CHECKS[arguments[0]](root))
    else:
        print(f"{__doc__}\nchecks: {' '.join(CHECKS)}", file=sys.stderr)
        return 2
    print("\n".join(found) or "no violation")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
