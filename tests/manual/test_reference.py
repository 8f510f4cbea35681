"""The reference pages agree with the product, and no page uses a flag that does not exist."""

import functools
import os
import re
import subprocess
import sys

import headrace
import pytest
from lookup import find, read, rows, run
from page import ROOT, blocks, pages, prose
from processes import run_command

GENERATOR = "tools/reference/cli_page.py"
SHARED_FLAGS = {"json", "wide", "help", "version", "node", "credential", "migrate", "insecure"}
JOB_OPTIONS = headrace._headrace._JOB_OPTIONS
UNITS = {"KiB": 1 << 10, "MiB": 1 << 20}


@pytest.fixture
def node(tmp_path):
    with headrace.Node(data=tmp_path, listen="tcp://127.0.0.1:0", beacon=False) as node:
        yield node


# The command line


def help_texts(programs, command=()):
    """The help of a command and of all commands below it, by their words."""
    result = run(programs, *command, "--help")
    assert result.returncode == 0, command
    texts = {command: result.stdout}
    is_group = result.stdout.startswith(" ".join(("usage: headrace", *command, "COMMAND ")))
    if is_group or "\nCommands:\n" in result.stdout:
        for name in find(r"^  ([a-z][\w-]*)  ", result.stdout):
            texts |= help_texts(programs, (*command, name))
    return texts


def flags_in_help(text):
    return set(re.findall(r"^  (?:-\w\W+)?--([\w-]+)", text, re.MULTILINE))


@pytest.fixture(scope="module")
def flags(programs):
    """The flags that the program accepts, by command."""
    return {
        command: flags_in_help(text) | {"help", "version"}
        for command, text in help_texts(programs).items()
        if command and "\nNot installed: " not in text
    }


def comparable(page, programs):
    """Removes the benchmarks from the page if this build lacks them, as the quick build does."""
    if (programs / "headrace-bench").exists():
        return page
    return re.sub(
        r"(?m)^\| \[bench\].*\n|^#+ headrace bench.*\n\n```text\n[^\0]*?^```\n\n", "", page
    )


@pytest.mark.ci
def test_the_optimized_build_has_the_benchmarks(flags):
    assert "count" in flags["bench", "jobs"]


def test_the_cli_page_is_current_in_any_environment(programs):
    unusual = {"HEADRACE_NODE": "tcp://127.0.0.1:1", "COLUMNS": "40", "LC_ALL": "C"}
    generate = [sys.executable, ROOT / GENERATOR, programs / "headrace"]
    fresh = subprocess.check_output(generate, env=os.environ | unusual, encoding="utf-8")
    is_current = comparable(read("docs/reference/cli.md"), programs) == comparable(fresh, programs)
    assert is_current, f"run: python3 {GENERATOR} > docs/reference/cli.md"


def test_the_cli_page_has_every_command_with_its_flags(flags, programs):
    page = comparable(read("docs/reference/cli.md"), programs)
    sections = find(r"^#+ headrace (.+)\n\n```text\n([^\0]*?)^```", page)
    shown = {tuple(title.split()): flags_in_help(text) for title, text in sections}
    # A daemon and a worker describe their own --owner.
    shared = {name: SHARED_FLAGS | {"owner"} for name in flags}
    shared["node",] = shared["worker",] = SHARED_FLAGS
    assert shown == {command: own - shared[command] for command, own in flags.items()}


def unknown_flags(markdown, flags):
    """The flags that commands in code blocks and code spans use, but do not accept."""
    code = [block.text.replace("\\\n", " ") for block in blocks(markdown)]
    code += [span.replace("\n", " ") for span in re.findall(r"`([^`]+)`", prose(markdown))]
    # Quoted strings and substitutions are single arguments. Other punctuation ends the command.
    opaque = r"""'[^'\n]*'|"[^"\n]*"|\$\([^)\n]*\)"""
    command_line = rf"""(?<![\w.-])headrace(?= ((?:{opaque}|[^\n|;&#`()'"])*))"""
    unknown = []
    for line in re.findall(command_line, "\n".join(code)):
        words = re.sub(opaque, "X", line).partition(" -- ")[0].split()
        command = tuple(words[:2]) if tuple(words[:2]) in flags else tuple(words[:1])
        if command in flags:
            used = re.findall(r"(?<![\w-])--(\w[\w-]*)", " ".join(words))
            unknown += [f"{' '.join(command)} --{one}" for one in used if one not in flags[command]]
    return unknown


@pytest.mark.parametrize("page", pages(), ids=lambda page: str(page.relative_to(ROOT)))
def test_a_page_uses_only_flags_that_exist(page, flags):
    assert unknown_flags(page.read_text(), flags) == []


@pytest.mark.parametrize(
    ("markdown", "unknown"),
    [
        ("Run `headrace job\nlist --lan`.", ["job list --lan"]),
        ("```console\n$ bin/headrace pub a -p 'b=|' \\\n  --bad=1\n```", ["pub --bad"]),
        (
            "`headrace job wait $(headrace job add a --one) --two`",
            ["job wait --two", "job add --one"],
        ),
        ("`headrace job run a --lan -- ls --all`", []),
        ("`headrace members --json | jq --raw-output`", []),
        ("`journalctl -u headrace --follow`", []),
    ],
)
def test_unknown_flags_are_found(markdown, unknown, flags):
    assert unknown_flags(markdown, flags) == unknown


# Metrics


def test_the_metrics_page_is_current():
    generator, page = "tools/reference/metrics_page.py", "docs/reference/metrics.md"
    is_current = read(page) == run_command([sys.executable, ROOT / generator]).stdout
    assert is_current, f"run: python3 {generator} > {page}"


# Errors


def exit_codes_in_source():
    codes = find(r"^  (k\w+) = (\d+),", read("tools/cli/command.h"))
    return {name: int(number) for name, number in codes}


def documented_errors():
    """The number, Python class and exit codes of each error, by its C++ name."""
    table = [row for row in rows(read("docs/reference/errors.md")) if row[1].startswith("`k")]
    return {
        name.strip("`"): (int(number), python.strip("`"), {int(one) for one in exits.split(" or ")})
        for number, name, python, exits, *_ in table
    }


def test_the_errors_page_has_every_error_code():
    exits = exit_codes_in_source()
    exits["options.wrong"] = exits["kUsage"]
    # Any error can give kFailure. The commands single out some errors for another exit code.
    special = find(r"== Code::(k\w+) \? (options\.wrong|kNotInTime)", read("tools/cli/**/*.cc"))
    classes = {one.code: name for name, one in vars(headrace).items() if is_error_class(one)}
    expected = {
        name: (
            int(number),
            classes[int(number)],
            {exits["kFailure"], *(exits[how] for code, how in special if code == name)},
        )
        for name, number in find(r"^  (k\w+) = (\d+),", read("core/include/headrace/error.h"))
    }
    assert documented_errors() == expected


def is_error_class(value):
    return isinstance(value, type) and headrace.Error in value.__bases__


def test_the_errors_page_has_every_exit_code():
    table = rows(read("docs/reference/errors.md").partition("## Exit codes")[2])
    assert [int(row[0]) for row in table] == sorted(exit_codes_in_source().values())


@pytest.mark.parametrize(
    ("error", "command"),
    [
        ("kInvalid", "queue set images no_such_option=1"),
        ("kTimeout", "job add nobody.consumes --wait 0.1"),
        ("kNotFound", "queue show missing"),
        ("kForbidden", "pub $sys.mine"),
    ],
)
def test_a_command_exits_as_the_errors_page_says(error, command, node, programs):
    _, _, exits = documented_errors()[error]
    assert run(programs, *command.split(), "--node", node.endpoint).returncode == max(exits)


# Limits


@functools.cache
def constant(name):
    """The value of a constant in limits.h, whose arithmetic is also valid in Python."""
    headers = "".join(one.read_text() for one in ROOT.glob("core/include/headrace/limits/*.h"))
    (expression,) = find(rf" {name} = (.*?);", headers)
    expression = re.sub(r"\bk\w+", lambda other: str(constant(other[0])), expression)
    return eval(expression.replace("'", ""), {"__builtins__": {}})


def amount(text):
    """The number that a text such as "1,024 bytes" or "16 MiB + 1 KiB" stands for."""
    terms = find(r"(\d[\d,]*) ?(\w*)", text)
    return sum(int(number.replace(",", "")) * UNITS.get(unit, 1) for number, unit in terms)


def test_the_limits_page_has_the_values_of_the_constants():
    table = [row for row in rows(read("docs/reference/limits.md")) if row[-1]]
    assert table
    wrong = [
        f"{subject}: {limit}"
        for subject, limit, _, names in table
        if [amount(part) for part in re.split(r" and |, ", limit)]
        != [constant(name) for name in find(r"`(\w+)`", names)]
    ]
    assert wrong == []


# Options and headers


def accepted_keys(flags):
    """The keys of the daemon's file, by table. Those of [queue.NAME] are the queue options."""
    taken = r'settings\.(?:take|text|required|flag|number|size|seconds)\(\s*"([\w-]+)"'
    compared = r'\b(?:key|name|name\)) == "([\w-]+)"'
    actions = [
        "*_action.cc",
        "webhook_request.cc",
        "ca_file.cc",
        "retry.cc",
        "registration_options.*",
    ]
    register = "".join(read(f"nodes/daemon/**/{files}") for files in actions)
    (event,) = find(r"^Result<void> set_option[^\0]*?^}", read("nodes/database/item.cc"))
    # For the job options of schedules and registrations, the file refers to the job reference.
    (own,) = find(r"^Result<void> set_schedule_key[^\0]*?^}", read("nodes/daemon/schedule_keys.cc"))
    schedule = {"name", "params", "payload", *find(compared, own + event)}
    command_line_only = find(compared, read("tools/cli/daemon/node_options.cc"))
    named = find(r'\bk\w+Key = "([\w-]+)"', register)
    return {
        "": flags[("node",)] - set(command_line_only),
        "register": {"topic", "action", *named, *find(taken, register)},
        "consume": {"topic", "action", *find(taken, read("nodes/daemon/job_consumers.cc"))},
        "relay": set(find(taken, read("nodes/daemon/relays.cc"))),
        "schedule": {key.replace("_", "-") for key in schedule},
        "queue": set(),
    }


def test_the_sample_file_has_every_key_of_the_daemon(flags):
    table, shown = "", {"": set()}
    for line in read("docs/reference/node.toml").splitlines():
        if heading := re.match(r"#?\[+(\w+)", line):
            table = heading[1]
            shown.setdefault(table, set())
        elif key := re.match(r"#?([\w-]+) = ", line):
            shown[table].add(key[1])
    accepted = accepted_keys(flags)
    tables = find(r'(?<![.\w])name == "(\w+)"', read("nodes/daemon/node_file.cc"))
    assert set(shown) == set(accepted) == {"", *tables}
    missing = [f"{table} {key}" for table, keys in accepted.items() for key in keys - shown[table]]
    assert sorted(missing) == []


def missing_from_tables(options, page):
    """The options that the first column of no table names."""
    first_cells = " ".join(row[0] for row in rows(read(page)))
    return [option for option in options if f"`{option}`" not in first_cells]


def test_the_queue_reference_has_every_option(node):
    with pytest.raises(headrace.Invalid) as refusal:
        node.queues["images"].set(no_such_option=1)
    (options,) = find(r"the options are (.*)", str(refusal.value))
    assert missing_from_tables(options.split(", "), "docs/reference/queues.md") == []


def test_the_job_reference_has_every_option():
    section = read("docs/reference/jobs.md").partition("## Options")[2].partition("\n#")[0]
    named = find(r"`(\w+)`", " ".join(row[0] for row in rows(section)))
    assert sorted(named) == sorted(JOB_OPTIONS)


def test_the_cpp_guide_names_every_header_that_users_include():
    headers = {file.name: file.read_text() for file in ROOT.glob("*/include/headrace/*.h")}

    def included_by(name):
        direct = re.findall(r'#include "headrace/(\S+)"', headers.pop(name, ""))
        return {*direct, *(other for one in direct for other in included_by(one))}

    public = set(headers)
    # A user need not know a header that comes with one of the two entry points.
    entry_points = {"node.h", "client.h"}
    exempt = {name for entry in entry_points for name in included_by(entry)} - entry_points
    guide = read("docs/guides/cpp.md")
    assert [name for name in sorted(public - exempt) if not re.search(rf"\b{name}\b", guide)] == []


def test_each_exemption_of_the_simulator_has_its_sentence():
    source = re.sub(r'"\s+"', "", (ROOT / "tools/sim/checks/exemptions.h").read_text())
    sentences = re.findall(r'\{"[^"]+",\s+"([^"]+)"\}', source)
    assert len(sentences) == len(re.findall(r"(?m)^  k\w+,$", source)) > 0
    names = ["guarantees.md", "reference/owners.md", "reference/status.md"]
    page = " ".join(word for name in names for word in read(f"docs/{name}").split())
    assert [sentence for sentence in sentences if sentence not in page] == []
