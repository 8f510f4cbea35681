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
SHARED_NAMES = "json|wide|help|version|node|credential|migrate|insecure"
SHARED_OPTION = re.compile(rf"^  (?:-h, )?--(?:{SHARED_NAMES})(?: .*)?\n(?: {{4,}}.*\n)*", re.M)
# A daemon and a worker have options of their own with this name.
OWNER_OPTION = re.compile(r"^  --owner NAME +Store new work only.*\n(?: {4,}.*\n)*", re.M)
# The title of a group that has no options left.
EMPTY_GROUP = re.compile(r"^(?:Connection|General options|Security):\n(?:\n|\Z)", re.M)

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
| `--json` | Print the result as JSON. An [error](errors.md#exit-codes) is JSON too, on \
standard error. |
| `--wide` | In a terminal, show all columns of a table in full. A pipe or a file \
always gets them. |
| `-h`, `--help` | Print the help text. |
| `--version` | Print the version. |
| `--node ENDPOINT` | Connect to the node at this address, or to the member with this name. |
| `--owner NAME` | With `--node`: store new jobs, durable events and schedules only in this \
[replica set or node](replication.md#clients), and fail if no endpoint leads there. |
| `--credential FILE` | Use the credential in this file. The default is `HEADRACE_CREDENTIAL`, or \
else the credential that `headrace pair` has stored. |
| `--migrate` | Also connect to nodes that listen in plain text, during a rolling upgrade. |
| `--insecure` | Allow plain text on the network, without authentication. A node then listens in \
plain text, and a client with a credential accepts such a node. |

`headrace node` and the commands with `--node`, except `gateway`, accept
`--credential`, `--migrate` and `--insecure`.
The [security](../operations/security.md) page explains when you need them.

These options may also stand before the command, as in `headrace --json job list`. Write all other
options after the command. `headrace help job add` is the same as `headrace job add --help`.

In every group of commands, `ls` means `list`, `rm` and `delete` mean `remove`, and `get` and `info`
mean `show`. `headrace jobs`, `queues` and `schedules` print a list. `headrace ls` and `headrace rm`
act on jobs.

[`headrace completion`](#headrace-completion) sets up the Tab key in bash and zsh, and
[`headrace manual`](#headrace-manual) writes man pages.

## How a command finds its node

Most commands connect to one running node as a client. They use the address in `--node`, then the
one in `HEADRACE_NODE`, then the [saved endpoints](security.md#saved-endpoints) of a pairing,
and otherwise `tcp://127.0.0.1:7420`. They do not use discovery. If no node
answers, the command fails within 5 s. If you name no node and the default address belongs to
another ordinary user (ID 1000 and above), the command refuses a plain node there.

An [address](formats.md#addresses) can be as short as `anvil` or `7421`.

These commands take no `--node`: {without_node}.

## Parameters

| Form | Gives an event or a job |
|---|---|
| `-p width=640` | The string `"640"`. The value is a string even if it begins with `@`. |
| `-p width:=640` | Any JSON value, here the number 640. Quote it for the shell: \
`-p 'sizes:=[64, 128]'`. |
| `-p note@note.txt` | The text of a file, as a string. |
| `-p scene:=@scene.json` | The JSON value in a file. |
| `--params '{{"width": 640}}'` | Each member of a JSON object. |
| `--params @all.json`, `-p @all.json` | Each member of the JSON object in a file. |

Repeat `-p` for each parameter. The file `-` is standard input. `pub`, `request`, `job add` and
`schedule set` also take `name=text` and `name:=json` without `-p`.

In JSON output, bytes in a value appear as `{{"$bytes": "BASE64"}}`. The payload of an event or a
reply is under `payload` if it is UTF-8, and under `payload_base64` otherwise.

## Durations and times

`DURATION` is a [duration](formats.md#durations) such as `90` or `1h30m`, and `AGE` is a duration
that counts back from now. `TIME` is a [time](formats.md#times) such as `2027-01-01T09:00`.

## Abbreviated IDs

An ID has 32 hex digits. To name an existing job, you can give only the first or the last digits, at
least four. The command fails if several jobs match. Event IDs and the option `--id` need all 32.

## Environment variables

"All" means the program and the Python and C++ libraries.

| Variable | Read by | Effect |
|---|---|---|
| `HEADRACE_NODE` | The program and Python | The default for `--node`, `connect()` and `App()`, \
and for the `join` of a `Node()` that would discover the default address. |
| `HEADRACE_STORES` | All | `headrace worker` and any [leaf](../operations/network.md#leaves) \
worker set this for their tasks. A client of the worker's `--node` falls back on these stores. |
| `STATE_DIRECTORY` | All | Where a leaf remembers its stores, and a store \
[records its data directory](../operations/storage.md#a-start-in-the-wrong-folder). \
The default is `$XDG_STATE_HOME`, or else `$HOME/.local/state`. |
| `COLUMNS` | The program | The width to which tables are fitted in a terminal. |
| `HEADRACE_CREDENTIAL` | All | The path or the text of a credential. The option `credential` \
takes precedence. |
| `HEADRACE_AUTHORITY` | `pair`, `keygen`, `keys`, `revoke`, `authority` | The folder of the \
authority, as with `--authority`. |
| `HEADRACE_ALLOW_PLAIN_AUTHORITY` | All | The value `1` lets jobs run beside an \
[authority without a passphrase](../operations/security.md#protect-the-authority), and turns off \
the question for a new authority's passphrase. |
| `HEADRACE_ALLOW_NO_VOLUME` | All | The value `1` allows a store in a \
[container's](../operations/containers.md) own file system, where it is lost with the container. |
| `HEADRACE_MIGRATE` | All | The value `1` has the effect of the option `migrate`. |
| `HEADRACE_BEACON` | All | The UDP port of the [discovery beacon](../operations/network.md), or \
`off`. The default is 7420. A port given in the node's options takes precedence. The pytest \
fixture sets `test:PORT`, which also keeps a node with `lan` on loopback. |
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
| `SSL_CERT_FILE`, `SSL_CERT_DIR` | The program | The [certificates](daemon.md#certificates) that \
webhooks and mails trust. |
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
    # No variable is inherited, because a help text may show one as a default.
    env = {"VIRTUAL_ENV": VIRTUAL_ENV}
    text = subprocess.check_output([program, *command, "--help"], env=env, encoding="utf-8")
    texts = {command: text}
    if text.startswith(f"usage: {title(command)} COMMAND ") or "\nCommands:\n" in text:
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
    text = EMPTY_GROUP.sub("", SHARED_OPTION.sub("", OWNER_OPTION.sub("", text)))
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
