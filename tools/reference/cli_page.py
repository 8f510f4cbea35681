"""Prints docs/reference/cli.md, made from the help texts of the program headrace."""

import argparse
import importlib.util
import re
import subprocess
import sys
from pathlib import Path

BUILD = Path(__file__).resolve().parents[2] / "build"
PROGRAM = BUILD / "release/bin/headrace"
# The help text of `worker` comes from the Python package in this virtual environment.
VIRTUAL_ENV = sys.prefix if importlib.util.find_spec("headrace") else str(BUILD / "venv")
# An option that the page explains once, with the continuation lines of its description.
SHARED_NAMES = "json|help|version|node|credential|migrate|insecure"
SHARED_OPTION = re.compile(rf"^  (?:-h \[ )?--(?:{SHARED_NAMES}) .*\n(?: {{4,}}.*\n)*", re.M)

Command = tuple[str, ...]

INTRODUCTION = """\
<!-- Do not edit. Regenerate with: python3 tools/reference/cli_page.py > docs/reference/cli.md -->
# Command line reference

The program `headrace` runs a daemon, publishes events, adds jobs and inspects a cluster. This page
lists every command with its help text. For the result of a command, see the
[exit codes](errors.md#exit-codes).

{contents}

## Shared options

The help texts on this page leave out these options.

| Option | Meaning |
|---|---|
| `--json` | Print the result as JSON. Errors are still plain text on standard error. |
| `-h`, `--help` | Print the help text. |
| `--version` | Print the version. |
| `--node ENDPOINT` | Connect to the node at this address. |
| `--credential FILE` | Use the credential in this file. The default is `HEADRACE_CREDENTIAL`, or \
else the credential that `headrace pair` has stored. |
| `--migrate` | Also connect to nodes that listen in plain text, during a rolling upgrade. |
| `--insecure` | Allow plain text on the network, without authentication. A node then listens in \
plain text, and a client with a credential accepts such a node. |

`headrace node` and the commands with `--node` accept `--credential`, `--migrate` and `--insecure`.
The [security](../operations/security.md) page explains when you need them.

Write options after the command, for example `headrace job list --json`. In a help text, `(=VALUE)`
shows the default.

## How a command finds its node

Most commands connect to one running node as a client. They use the address in `--node`, then the
one in `HEADRACE_NODE`, and otherwise `tcp://127.0.0.1:7420`. They do not use discovery. If no node
answers, the command fails within 5 s. If you name no node and the default address belongs to
another ordinary user (ID 1000 and above), the command prints a warning.

These commands take no `--node`: {without_node}.

## Parameters

`-p name=text` gives an event or a job a string parameter. `-p name:=json` gives it any JSON value.
For example, `-p width=640` is the string `"640"`, and `-p width:=640` is the number 640. Repeat
`-p` for each parameter. Quote JSON for the shell, as in `-p 'sizes:=[64, 128]'`.

## Durations and times

| Placeholder | Format | Examples |
|---|---|---|
| `SECONDS` | A number of seconds, without a unit. | `5`, `0.25` |
| `DURATION` | Seconds, or numbers with the units `us`, `ms`, `s`, `m`, `h`, `d` and `w`. | `90`, \
`250ms`, `1h30m` |
| `AGE` | A duration, counted back from now. | `2h` |
| `TIME` | RFC 3339, with `Z` or an offset. | `2026-11-30T12:00:00Z`, `2026-11-30T13:00:00+01:00` |

The options `--first` and `--last` of a schedule also accept `2027-01-01` and `'2027-01-01 09:00'`,
in the schedule's time zone.

## Abbreviated IDs

An ID has 32 hex digits. To name an existing job, you can give only the first or the last digits, at
least four. The command fails if several jobs match. Event IDs and the option `--id` need all 32.

## Environment variables

"All" means the program and the Python and C++ libraries.

| Variable | Read by | Effect |
|---|---|---|
| `HEADRACE_NODE` | The program | The default for `--node`. |
| `HEADRACE_CREDENTIAL` | All | The path or the text of a credential. The option `credential` \
takes precedence. |
| `HEADRACE_MIGRATE` | All | The value `1` has the effect of the option `migrate`. |
| `HEADRACE_BEACON` | All | The UDP port of the [discovery beacon](../operations/network.md), or \
`off`. The default is 7420. A port given in the node's options takes precedence. |
| `HEADRACE_LOG` | The C++ library, `headrace job run` | If it is set, a node without a log \
callback prints informational messages as well as warnings on standard error. |
| `XDG_CONFIG_HOME` | All | The default credential is in `$XDG_CONFIG_HOME/headrace`, or in \
`$HOME/.config/headrace` without this variable. |
| `XDG_STATE_HOME` | The program | The default for `--data` is `$XDG_STATE_HOME/headrace`. A \
relative path is ignored. |
| `HOME` | All | Replaces `~` or `$HOME` at the start of a data directory. Without \
`XDG_STATE_HOME`, the default for `--data` is `$HOME/.local/state/headrace`. |
| `TZ` | All | The time zone that `local` means in a schedule. The default is the machine's zone. |
| `TZDIR` | All | The time zone database. The default is `/usr/share/zoneinfo`. |
| `http_proxy`, `https_proxy`, `all_proxy`, `no_proxy` | The program | The proxy for webhooks to \
other machines. The upper-case names work too, except `HTTP_PROXY`. |
| `PATH` | The program | Where `headrace job run` looks for its command. |
| `VIRTUAL_ENV` | The program | `headrace worker` runs the first Python interpreter that has the \
package. It looks beside the program, in this virtual environment, and in `PATH`. |
| `SUDO_USER`, `USER`, `LOGNAME` | The program | The first one that is set names the user in the \
source of a schedule. |

The commands that Headrace starts for events and jobs receive further variables. See
[the daemon](../operations/daemon.md).
"""


def read_help(program: Path, command: Command = ()) -> dict[Command, str]:
    """Returns the help texts of a command and of all commands below it."""
    # No variable is inherited, because a help text shows HEADRACE_NODE as a default.
    env = {"VIRTUAL_ENV": VIRTUAL_ENV}
    text = subprocess.check_output([program, *command, "--help"], env=env, encoding="utf-8")
    texts = {command: text}
    if text.startswith(f"usage: {title(command)} COMMAND "):
        for name in re.findall(r"^  ([a-z][\w-]*)  ", text, re.M):
            texts |= read_help(program, (*command, name))
    return texts


def title(command: Command) -> str:
    return " ".join(("headrace", *command))


def link(command: Command) -> str:
    return f"[{command[-1]}](#{title(command).replace(' ', '-')})"


def contents(texts: dict[Command, str]) -> str:
    rows = ["| Command | Subcommands |", "|---|---|"]
    for command in texts:
        if len(command) == 1:
            below = ", ".join(link(other) for other in texts if other[:-1] == command)
            rows.append(f"| {link(command)} | {below} |")
    return "\n".join(rows)


def without_node(texts: dict[Command, str]) -> str:
    """Names the commands that lack --node. A group stands for all of its subcommands."""
    users = [command for command, text in texts.items() if "\n  --node " in text]
    with_node = {command[:length] for command in users for length in range(len(command) + 1)}
    return ", ".join(
        f"`{' '.join(command)}`"
        for command in texts
        if command not in with_node and command[:-1] in with_node
    )


def section(command: Command, text: str) -> str:
    text = SHARED_OPTION.sub("", text).removesuffix("options:\n")
    text = "\n".join(line.rstrip() for line in text.strip().splitlines())
    heading = "###" if len(command) > 1 else "##"
    return f"\n{heading} {title(command)}\n\n```text\n{text}\n```\n"


def page(program: Path) -> str:
    texts = read_help(program)
    introduction = INTRODUCTION.format(contents=contents(texts), without_node=without_node(texts))
    return introduction + "".join(section(command, text) for command, text in texts.items())


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", nargs="?", type=Path, default=PROGRAM, help="path of headrace")
    sys.stdout.buffer.write(page(parser.parse_args().program.resolve()).encode())
