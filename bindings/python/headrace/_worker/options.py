"""The command line of the worker."""

from __future__ import annotations

import argparse
import math
import os
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from functools import partial
from typing import Any, Literal, NoReturn

from .._headrace import Invalid, __version__, _complete_address, _parse_size, _to_seconds
from .errors import UsageError
from .memory import format_size, resident_bytes

_MOST_AT_ONCE = 1024  # The limit for the slots of a consumer.
_DEFAULT_MAX_WAIT = "1m"  # Longer than the default lease, after which a lost job is requeued.
_SUMMARY = """\
Run the tasks of a Python application until SIGINT or SIGTERM. MODULE:APP names
a headrace.App, such as shop.tasks:app. With --data, the worker stores the jobs.
Otherwise it joins a running node.
"""


@dataclass(frozen=True)
class Options:
    """The parsed command line. `_parser()` describes each field."""

    app: str
    processes: int
    threads: int
    async_jobs: int
    queues: list[str]
    limit: dict[str, int]
    repeated_limits: list[str]  # The queues for which a later `--limit` has replaced a number.
    max_jobs: int | None
    max_memory: int | None
    burst: bool
    max_wait: float
    reload: bool
    foreground: bool
    drain: float
    log_level: str | None
    node: str | None
    wait: float
    owner: str | None
    data: str | None
    yes: bool
    database: list[str]
    database_order: Literal["table", "destination"]
    database_password_file: str | None
    name: str | None
    leaf: bool
    listen: str | None
    replica_listen: str | None
    http: str | None
    lan: bool
    join: list[str]
    cluster: str | None
    no_beacon: bool
    tag: list[str]
    credential: str | None
    migrate: bool
    insecure: bool
    private: bool
    allow_user: list[str]
    json: bool
    has_default_processes: bool


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise UsageError(message)


def parse(argv: list[str]) -> Options:
    """Raises `UsageError`, or `SystemExit` after it has printed the help or the version."""
    given, unknown = _parser().parse_known_args(argv)
    if unknown:
        # The text after `=` may be a password.
        raise UsageError(f"unknown option or argument {unknown[0].partition('=')[0]!r}")
    if given.app is None:
        raise UsageError("MODULE:APP is missing; name your headrace.App, such as shop.tasks:app")
    return from_values(vars(given))


def from_values(values: Mapping[str, Any]) -> Options:
    """Returns the options among the values that a parser has read, or raises `UsageError`."""
    values = {**values, "has_default_processes": values["processes"] is None, "repeated_limits": []}
    given = {field.name: values[field.name] for field in fields(Options)}
    if isinstance(given["node"], list):
        given["node"] = ",".join(given["node"])
    if given["listen"] is not None:
        given["listen"] = _complete_address(given["listen"])
    _check_modes(given)
    limits = list(map(_limit, given["limit"]))
    given["limit"] = dict(limits)
    given["repeated_limits"] = sorted({name for name, _ in set(limits) - given["limit"].items()})
    if given["queues"] and (others := given["limit"].keys() - given["queues"]):
        raise UsageError(f"--limit names the queue {min(others)}; add that queue to --queues")
    if given["processes"] is None:
        given["processes"] = 1 if given["foreground"] else len(os.sched_getaffinity(0))
    if given["max_memory"] is not None:
        given["max_memory"] = _memory_limit(str(given["max_memory"]))
    if given["max_wait"] is None:
        given["max_wait"] = _DEFAULT_MAX_WAIT
    try:
        given["drain"] = _to_seconds(given["drain"], "argument --drain")
        is_unlimited = str(given["wait"]).strip().lower() == "unlimited"
        given["wait"] = math.inf if is_unlimited else _to_seconds(given["wait"], "argument --wait")
        given["max_wait"] = _to_seconds(given["max_wait"], "argument --max-wait")
    except Invalid as error:
        raise UsageError(str(error)) from None
    options = Options(**given)
    if options.data is not None and options.node is not None:
        raise UsageError(
            "--data stores the jobs in this worker, but --node takes them from another node; "
            "leave out one of them, or join a cluster with --data and --join"
        )
    if options.replica_listen is not None and options.data is None:
        raise UsageError("--replica-listen needs --data, because a host stores its replica there")
    if options.database_password_file is not None and not any(map(is_postgresql, options.database)):
        raise UsageError("--database-password-file needs a PostgreSQL URL in --database")
    return options


def _check_modes(given: Mapping[str, Any]) -> None:
    if given["burst"] and given["reload"]:
        raise UsageError(
            "--burst exits when no job is left, but --reload keeps running for the next change; "
            "leave out one of them"
        )
    if given["max_wait"] is not None and not given["burst"]:
        raise UsageError("--max-wait needs --burst, because other workers wait without a limit")
    if not given["foreground"]:
        return
    if given["processes"] not in (None, 1):
        raise UsageError(
            "--foreground runs all jobs in one process; leave out --processes, or use --threads"
        )
    for option, name in ("--max-jobs", "max_jobs"), ("--max-memory", "max_memory"):
        if given[name] is not None:
            raise UsageError(
                f"{option} replaces a child process, but --foreground starts none; leave out one "
                "of them"
            )


def _limit(text: str) -> tuple[str, int]:
    if not (match := re.fullmatch(r"([^,=\s]+)=([1-9][0-9]{0,5})", text)):
        raise UsageError(
            f"argument --limit: invalid limit {text!r}; give one queue and a number between 1 and "
            "999999, such as big=1"
        )
    return match[1], int(match[2])


def _memory_limit(text: str) -> int:
    try:
        size = _parse_size(text)
    except Invalid as error:
        raise UsageError(f"argument --max-memory: {error}") from None
    if size < (used := resident_bytes()):
        raise UsageError(
            f"argument --max-memory: {text!r} is {size} bytes, but a process uses "
            f"{format_size(used)} before any job; give a larger size with a unit, such as 500MB"
        )
    return size


def is_postgresql(url: str) -> bool:
    return url.startswith("postgres")


def _parser() -> _Parser:
    parser = _Parser(
        prog="headrace worker",
        usage="%(prog)s MODULE:APP [OPTION...]",
        description=_SUMMARY,
        formatter_class=partial(
            argparse.RawDescriptionHelpFormatter, width=80, max_help_position=26
        ),
        epilog="Example:\n  headrace worker shop.tasks:app --processes 4",
        add_help=False,
        allow_abbrev=False,
    )
    parser.add_argument("app", nargs="?", help=argparse.SUPPRESS)
    add = add_options(parser)
    add("--help", action="help", help="Print this help.")
    add("-h", action="help", help=argparse.SUPPRESS)
    add("--version", action="version", version=f"headrace {__version__}", help="Print the version.")
    return parser


def add_options(parser: argparse.ArgumentParser) -> Callable[..., object]:
    """Adds the options that `manage.py headrace_worker` has too.

    Returns the function that adds to the last group, the general options.
    """
    _add_job_options(parser.add_argument_group("Running jobs").add_argument)
    _add_mode_options(parser.add_argument_group("Batch runs and development").add_argument)
    _add_node_options(parser.add_argument_group("Storage and network").add_argument)
    add = parser.add_argument_group("General options").add_argument
    add("--json", action="store_true", help="When ready, print the node and its tasks as JSON.")
    return add


def _add_job_options(add: Callable[..., object]) -> None:
    add(
        "--processes",
        type=_count(_MOST_AT_ONCE),
        metavar="N",
        help="Processes that run jobs. Default: one for each core.",
    )
    add(
        "--threads",
        type=_count(_MOST_AT_ONCE),
        default=1,
        metavar="N",
        help="Jobs of plain functions that each process runs at once. Default: 1.",
    )
    add(
        "--async-jobs",
        type=_count(_MOST_AT_ONCE),
        default=100,
        metavar="N",
        help="Jobs of async functions that each process runs at once. Default: 100.",
    )
    add(
        "--queues",
        type=_names,
        action="extend",
        default=[],
        metavar="A,B",
        help="Take jobs only from these queues. Default: all queues.",
    )
    add(
        "--limit",
        action="append",
        default=[],
        metavar="QUEUE=N",
        help="Run at most N jobs of this queue at once, in all processes together. Repeat the "
        "option for more queues.",
    )
    add(
        "--max-jobs",
        type=_count(10**12),
        metavar="N",
        help="Replace each process after this many jobs. Default: never.",
    )
    add(
        "--max-memory",
        metavar="SIZE",
        help="Replace a process that uses more memory than this after a job, such as 500MB or "
        "2GiB. Default: no limit.",
    )
    add(
        "--drain",
        default=30.0,
        metavar="DURATION",
        help="How long running jobs may continue after SIGINT or SIGTERM, or after another job in "
        "their process has exceeded its time limit. Default: 30s.",
    )
    add(
        "--log-level",
        type=str.upper,
        choices=["DEBUG", "INFO", "WARNING", "ERROR"],
        metavar="LEVEL",
        help="debug, info (default), warning or error. From warning on, the start and the end of "
        "a job are not logged.",
    )


def _add_mode_options(add: Callable[..., object]) -> None:
    flag = partial(add, action="store_true")
    flag("--burst", help="Run the waiting jobs and the jobs that follow from them, and then exit.")
    add(
        "--max-wait",
        metavar="DURATION",
        help="With --burst, exit with code 1 if waiting jobs do not start, or a store does "
        f"not answer, for this long. Default: {_DEFAULT_MAX_WAIT}.",
    )
    flag("--reload", help="Restart the worker when a Python file of the project changes.")
    flag(
        "--foreground",
        help="Run the jobs in this process, so that breakpoint() can use the terminal.",
    )


def _add_node_options(add: Callable[..., object]) -> None:
    flag = partial(add, action="store_true")
    repeated = partial(add, action="append", default=[])
    add(
        "--node",
        action="append",
        metavar="ENDPOINT",
        help="The node to join. For failover, repeat the option or separate endpoints with commas. "
        "Default: the app's node, $HEADRACE_NODE, the endpoints that pairing has saved, "
        "or tcp://127.0.0.1:7420.",
    )
    add(
        "--wait",
        default=0.0,
        metavar="DURATION",
        help="Wait this long for the node to answer, and then exit with code 1. Also takes "
        '"unlimited". Default: 0.',
    )
    add("--owner", metavar="NAME", help="The replica set or node that stores the added jobs.")
    add("--data", type=_path, metavar="DIR", help="Store the jobs here, so no daemon is needed.")
    flag(
        "-y",
        "--yes",
        help="Start although --data is a backup, or is new and takes the name and address of a "
        "stopped store with unfinished work.",
    )
    repeated("--database", metavar="URL", help="Relay an outbox: sqlite:FILE or postgresql://...")
    add(
        "--database-order",
        choices=["table", "destination"],
        default="table",
        metavar="ORDER",
        help="table (default), or destination: a full queue delays only its own outbox rows.",
    )
    add(
        "--database-password-file",
        metavar="FILE",
        help="Read the password for each PostgreSQL URL of --database from FILE.",
    )
    add("--name", help="Display name. The processes are called NAME-1, NAME-2 and so on.")
    flag(
        "--leaf",
        help="Listen nowhere, and connect only to the stores. With "
        "--data, this applies to the processes that run jobs. A credential with the role worker "
        "implies this.",
    )
    add(
        "--listen",
        metavar="ENDPOINT",
        help="The address to listen on. Default: with --data, where the app's clients connect, and "
        "otherwise as the joined node does.",
    )
    add(
        "--replica-listen",
        metavar="ENDPOINT",
        help="With --data, the address of a replica set's node while this worker is the set's "
        "primary. Default: a free port.",
    )
    add(
        "--http",
        metavar="[HOST:]PORT",
        help="Serve /metrics, /healthz and /readyz, without a password. A port alone listens on "
        "loopback.",
    )
    flag("--lan", help="Listen on all interfaces, and discover nodes on the LAN.")
    repeated("--join", metavar="ENDPOINT", help="Join the cluster through this node too.")
    add("--cluster", metavar="NAME", help='Default: the joined node\'s cluster, or "default".')
    flag("--no-beacon", help="Turn discovery off.")
    repeated("--tag", metavar="KEY=TEXT", help="A label by which queues select nodes.")
    add("--credential", type=_credential, metavar="FILE", help="Use this credential.")
    flag("--migrate", help="Also connect to plain-text nodes, during an upgrade.")
    flag("--insecure", help="Allow plain text on the network, with no authentication.")
    flag("--private", help="Do not admit the users that a joined node admits. --data implies it.")
    repeated("--allow-user", metavar="NAME", help="Admit this user of the machine too.")


def _count(most: int) -> Callable[[str], int]:
    def read(text: str) -> int:
        if not text.isdecimal() or not 1 <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"{text!r} is not a number between 1 and {most}")
        return int(text)

    return read


def _names(text: str) -> list[str]:
    names = re.findall(r"[^,\s]+", text)
    if not names:
        raise argparse.ArgumentTypeError("name at least one queue")
    return names


def _path(text: str) -> str:
    """Refuses an empty path, which is probably an unset shell variable."""
    if not text.strip():
        raise argparse.ArgumentTypeError("the path is empty")
    return text


def _credential(text: str) -> str:
    if text.lstrip().startswith("hrc1_"):
        raise argparse.ArgumentTypeError(
            "give the path of a file, not the credential's text, because other users can read a "
            "command line; $HEADRACE_CREDENTIAL accepts the text"
        )
    return _path(text)
