"""Prints docs/reference/python.md, from the stubs and the modules of the package headrace."""

import ast
import posixpath
import re
import textwrap
from collections.abc import Iterable, Iterator

from python_api import (
    Definition,
    code,
    exported,
    module_doc,
    parameters,
    read_modules,
    read_package,
)

FIRST_LINE = (
    "<!-- Do not edit. Regenerate with: "
    "python3 tools/reference/python_page.py > docs/reference/python.md -->"
)

# The sections of each subject, in order. A method that is named here is left out of its class.
SUBJECTS = {
    "Tasks": """App TaskOptions Task AsyncTask TaskHandle as_completed CompletedHandles TaskInfo
        TaskFailure FailureHookOptions current_job process_index register_type""",
    "Workflows": "Workflow gather Gathered WorkflowSpec WorkflowCounts PartReader JobPart JobParts",
    "Testing": "AppTester QueuedJob",
    "Django": "Backend task_options on_failure",
    "OpenTelemetry": "instrument uninstrument headers process",
    "Sentry": "HeadraceIntegration",
    "Node": "Node Member Metric",
    "Client": "connect Client",
    "Events": """Node.publish Node.try_publish Node.subscribe Node.register Node.on Node.request
        Node.request_all Node.wait_listener Node.match_count Node.registrations
        Node.offer_evaluator Node.evaluator Node.loan Event Loan Published Reply Subscription
        Registration RegistrationInfo Evaluator""",
    "Typed events": """Channel ChannelPublishOptions ChannelDurableOptions SubscribeOptions
        RegisterOptions EncodedEvent ChannelSubscription AsyncChannelSubscription""",
    "Jobs": """Jobs JobOptions JobSpec JobHandle Node.consume Node.consumer Consumer RunningJob
        Retry HandBack GiveUp Cancel JobInfo JobDelivery Progress JobFilter JobList Tally
        OwnerInfo""",
    "Queues": "Queues Queue QueueReport QueueInfo QueuePart JobFigures QueueConsumer Timing",
    "Schedules": """Schedules ScheduleOptions Node.schedule HandlerOptions Schedule ScheduleInfo
        ScheduleCounts ScheduleOutcome Firing Declarer""",
    "Durable events": """Durable Stored Node.transaction Transaction EventOptions Committed Outbox
        OutboxInfo DestinationInfo OutboxRow Replayed""",
    "Database outbox": """schema create publish add add_workflow lookup first_time purge acreate
        apublish aadd aadd_workflow alookup afirst_time apurge JobStatus Node.relay Relay TABLE
        outbox_tables""",
    "Settings": "Settings",
    "Replica sets": "Replicas ReplicaSetInfo ReplicaInfo",
    "asyncio": """aio.Node aio.NodeOptions aio.connect aio.Client aio.Subscription aio.Registration
        aio.Jobs aio.JobHandle aio.RunningJob aio.current_job aio.Queues aio.Queue aio.Schedules
        aio.Schedule aio.Transaction aio.Outbox aio.Relay aio.Settings aio.Replicas""",
    "Errors": """Error Closed Forbidden Full Internal InUse Invalid JobFailed NoStore NotFound
        OutcomeUnknown Protocol RequestFailed Store Timeout Unreachable""",
    "Types": "Ext JobState __version__",
}
# The subjects that begin with the docstring of their module.
MODULES = {
    "Testing": "testing/__init__.py",
    "Django": "django/__init__.py",
    "OpenTelemetry": "otel.py",
    "Sentry": "sentry.py",
    "Database outbox": "outbox.py",
    "asyncio": "aio/__init__.py",
}
# The remaining names that signatures mention. They share one table at the end of the page.
ALIASES = """Seconds Params Payload Level MemberState Overflow Criteria When Whens Made CatchUp
    Overlap StopReason Source Engine Calls _Array _JobHook _WorkerHook _TaskDecorator _Decorated
    _FailureHook _EnqueueHook _OnEvent _OnJob _Evaluates OnFailure _Async _Takes _HasBind
    _Returns _OnValue"""
# The classes that users construct. The page leaves out all other constructors.
CONSTRUCTED = """App Node Channel Evaluator Retry HandBack GiveUp Cancel Durable Relay Ext
    WorkflowSpec"""

API = read_package()
AIO = read_modules("aio/*.py")
SECTIONS = " ".join(SUBJECTS.values()).split()
TITLES = {name: f"headrace.{name}" for name in exported("__init__.py")}
TITLES |= {name: f"headrace.outbox.{name}" for name in exported("outbox.py")}
TITLES |= {name: f"headrace.testing.{name}" for name in exported("testing/__init__.py")}
TITLES |= {name: f"headrace.django.{name}" for name in exported("django/__init__.py")}
TITLES |= {name: f"headrace.otel.{name}" for name in exported("otel.py")}
TITLES |= {name: f"headrace.sentry.{name}" for name in exported("sentry.py")}
TITLES |= {"outbox_tables": "headrace.sqlalchemy.outbox_tables"}


def anchor(heading: str) -> str:
    return "#" + re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def link_name(span: re.Match[str]) -> str:
    """Links a code span if it names a class or a method that has a heading."""
    name = re.sub(r"^headrace\.(outbox\.)?|\(\)$|\[.*", "", span[1])
    owner, _, member = name.partition(".")
    if owner == "aio" and (cls := f"aio.{member.partition('.')[0]}") in SECTIONS:
        return f"[{span[0]}]({anchor(f'headrace.{cls}')})"
    if owner not in SECTIONS or owner.islower():
        return span[0]
    is_method = member in API[owner].members and API[owner].members[member].overloads
    return f"[{span[0]}]({anchor(name if is_method else TITLES.get(owner, owner))})"


def link_page(path: re.Match[str]) -> str:
    return f"[{path[0].removeprefix('docs/')}]({posixpath.relpath(path[0], 'docs/reference')})"


def inline(text: str) -> str:
    """Returns text on one line, with links."""
    text = re.sub(r"`([^`]+)`", link_name, " ".join(text.split()))
    return re.sub(r"\bdocs/[\w/-]+\.(?:md|toml)", link_page, text)


def wrap(text: str, indent: str = "") -> str:
    """Wraps a paragraph, but not inside a code span that fits on a line."""

    def protect(span: re.Match[str]) -> str:
        return span[0].replace(" ", "\0") if len(span[0]) < 116 else span[0]

    text = re.sub(r"`[^`]+`", protect, inline(text))
    wrapper = textwrap.TextWrapper(120, subsequent_indent=indent)
    wrapper.break_long_words = wrapper.break_on_hyphens = False
    return wrapper.fill(text).replace("\0", " ")


def python_block(source: str) -> str:
    return f"```python\n{source}\n```"


def prose(doc: str) -> Iterator[str]:
    """Yields the Markdown blocks of a docstring."""
    # A part is an indented example, which may have empty lines, or a paragraph.
    for lines in re.findall(r"(?: .*\n+)+|(?:.+\n)+", doc + "\n"):
        part = lines.rstrip()
        first, _, rest = part.partition("\n")
        if first in ("Args:", "Raises:"):
            yield "Arguments:" if first == "Args:" else first
            items = (item.split(":", 1) for item in re.split(r"\n(?=\S)", textwrap.dedent(rest)))
            yield "\n".join(wrap(f"- `{name}`:{text}", "  ") for name, text in items)
        elif part.startswith(" "):
            yield python_block(textwrap.dedent(part))
        else:
            yield wrap(part)


def table(headings: str, rows: Iterable[tuple[str, str, str]]) -> str:
    lines = [
        f"| `{name}` | `{source}` | {inline(doc)} |"
        for name, source, doc in ([cell.replace("|", r"\|") for cell in row] for row in rows)
    ]
    return "\n".join([f"| {headings} | Description |", "|---|---|---|", *lines])


def signature(start: str, named: Iterable[tuple[str, str]], end: str = "") -> str:
    """Formats parameters with their defaults, on one line if that is short."""
    parts = []
    for parameter, default in named:
        value = API[default].value if default in API else default  # a constant's value
        parts.append(f"{parameter} = {value}" if value else parameter)
    if len(line := f"{start}({', '.join(parts)}){end}") <= 100:
        return line
    return "".join([f"{start}(\n", *(f"    {part},\n" for part in parts), f"){end}"])


def function_blocks(function: Definition) -> Iterator[str]:
    starts = {"FunctionDef": "def", "AsyncFunctionDef": "async def"}
    signatures = (
        signature(
            f"{starts[type(overload).__name__]} {function.name}",
            parameters(overload),
            f" -> {code(overload.returns)}",
        )
        for overload in function.overloads
    )
    yield python_block("\n".join(signatures))
    yield from prose(function.doc)


def constructor(cls: Definition) -> str:
    if init := cls.members.get("__init__"):
        return signature(f"class {cls.name}", parameters(init.overloads[0]))
    fields = [
        ("*" if each.type == "KW_ONLY" else f"{each.name}: {each.type}", each.value)
        for each in cls.members.values()
    ]
    return signature(f"class {cls.name}", fields)


def flatten(
    cls: Definition, api: dict[str, Definition] = API
) -> tuple[list[str], dict[str, Definition]]:
    """Returns the bases and members of a class. A base without a section is merged into it."""
    bases: list[str] = []
    members: dict[str, Definition] = {}
    for base in cls.bases:
        name = base.partition("[")[0]
        is_hidden = name in api and name not in SECTIONS
        more_bases, more_members = flatten(api[name], api) if is_hidden else ([base], {})
        bases += [name for name in more_bases if name not in bases]
        members |= more_members
    return bases, members | cls.members


def method_list(cls: Definition) -> Iterator[str]:
    """Links to the methods of a class that stand in the sections of other subjects."""
    prefix = f"{cls.name}."
    items = []
    for subject, names in SUBJECTS.items():
        methods = [name for name in names.split() if name.startswith(prefix)]
        links = [f"[`{name.removeprefix(prefix)}()`]({anchor(name)})" for name in methods]
        if links:
            items.append(wrap(f"- {subject}: {', '.join(links)}", "  "))
    if items:
        yield "Other sections describe these methods of the class:"
        yield "\n".join(items)


def class_blocks(cls: Definition) -> Iterator[str]:
    bases, members = flatten(cls)
    public = [member for name, member in members.items() if not name.startswith("_")]
    yield from method_list(cls)
    if cls.name in CONSTRUCTED.split():
        yield python_block(constructor(cls))
    yield from prose(cls.doc)
    if bases:
        yield wrap("Inherits from " + " and ".join(f"`{base}`" for base in bases) + ".")
    if fields := [(each.name, each.type, each.doc) for each in public if each.type]:
        yield table("Name | Type", fields)
    for method in public:
        if method.overloads and f"{cls.name}.{method.name}" not in SECTIONS:
            yield f"#### {cls.name}.{method.name}"
            yield from function_blocks(method)


def aio_doc(doc: str) -> str:
    """In a docstring of headrace.aio, a bare class name means the class of that package."""
    classes = "|".join(name for name in exported("aio/__init__.py") if name[0].isupper())
    return re.sub(rf"`({classes})(?=[.`])", r"`aio.\1", doc)


def short_parameters(function: Definition) -> str:
    """Returns the parameters of a function with their defaults, but without their types."""
    named = parameters(function.overloads[0]) if function.overloads else ()
    return ", ".join(
        parameter.partition(":")[0] + (f"={default}" if default else "")
        for parameter, default in named
    )


def is_awaited(member: Definition) -> bool:
    is_async = any(isinstance(overload, ast.AsyncFunctionDef) for overload in member.overloads)
    return is_async or member.value.startswith(("pooled(", "_threaded("))


def differs(member: Definition, plain: Definition | None) -> bool:
    """Whether an async method is new, has other parameters, or has more than a summary to say."""
    if not member.overloads:
        return False
    has_details = re.search(r"\.\s+\S", member.doc) is not None
    return plain is None or has_details or short_parameters(member) != short_parameters(plain)


def aio_blocks(name: str) -> Iterator[str]:
    """Describes a class or function of headrace.aio by its differences from the synchronous one."""
    yield f"### headrace.aio.{name}"
    yield from prose(aio_doc(AIO[name].doc))
    if name not in API or AIO[name].overloads:
        return
    plain = flatten(API[name])[1]
    awaited, unchanged, different = [], [], []
    for member in flatten(AIO[name], AIO)[1].values():
        if member.name.startswith("_"):
            continue
        same = plain.get(member.name)
        if differs(member, same):
            call = f"{'await ' * is_awaited(member)}{member.name}({short_parameters(member)})"
            different.append(wrap(f"- `{call}`: {aio_doc(member.doc)}", "  "))
        elif is_awaited(member):
            awaited.append(f"`{member.name}()`")
        else:
            is_method = member.overloads or (same and same.overloads)
            unchanged.append(f"`{member.name}()`" if is_method else f"`{member.name}`")
    if awaited:
        yield wrap(f"Awaited: {', '.join(awaited)}.")
    if unchanged:
        yield wrap(f"Not awaited: {', '.join(unchanged)}.")
    if different:
        yield "\n".join(different)


def section_blocks(name: str) -> Iterator[str]:
    owner, _, member = name.partition(".")
    if owner == "aio":
        yield from aio_blocks(member)
        return
    definition = API[owner].members[member] if member else API[owner]
    yield f"### `{TITLES[name]}`" if "__" in name else f"### {TITLES.get(name, name)}"
    if definition.overloads:
        yield from function_blocks(definition)
    elif definition.value or definition.type:
        suffix = f" = {definition.value}" if definition.value else f": {definition.type}"
        yield python_block(name + suffix)
        yield from prose(definition.doc)
    else:
        yield from class_blocks(definition)


def page_blocks() -> Iterator[str]:
    yield FIRST_LINE
    yield "# Python reference"
    yield "\n".join(f"- [{subject}]({anchor(subject)})" for subject in SUBJECTS)
    yield from prose(module_doc("__init__.py"))
    for subject, names in SUBJECTS.items():
        yield f"## {subject}"
        if subject == "Database outbox":
            yield python_block("from headrace import outbox")
        if subject in MODULES:
            yield from prose(module_doc(MODULES[subject]))
        for name in names.split():
            yield from section_blocks(name)
    yield "### Names in signatures"
    yield wrap(
        "These names, `EventOptions` and `HandlerOptions` only describe arguments and results. "
        "You cannot import them from `headrace`. `P` stands for the parameters of a task's "
        "function, and `R` and `R_co` for its result."
    )
    aliases = [API[name] for name in ALIASES.split()]
    rows = [(each.name, each.value or f"typing.{each.bases[0]}", each.doc) for each in aliases]
    yield table("Name | Definition", rows)


if __name__ == "__main__":
    print("\n\n".join(page_blocks()))
