# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""Finds the functions that a project has declared as tasks, and holds their job options."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields, replace
from functools import cache
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Any, TypeVar, cast

from django.apps import apps
from django.conf import settings
from django.urls import get_resolver
from django.utils.module_loading import module_has_submodule

from .._headrace import Invalid
from .._task_options import (
    RETRY_KEYWORDS,
    TASK_KEYWORDS,
    TEMPLATE_KEYWORDS,
    check_keywords,
    checked_defaults,
    checked_task_options,
    may_have_templates,
    only_job_options,
    with_changes,
)
from .._tasks.templates import Templates, find_templates
from .._tasks.workflow import Step, Workflow, bind
from ._framework import base
from ._workflows import step_of

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from .._task_options import TaskOptions

_Decorated = TypeVar("_Decorated")
"""A function or a Django task."""

# Django's own decorator has the priority and the queue, and an outbox has one durability level.
_KEYWORDS = sorted(set(TASK_KEYWORDS) - {"name", "priority", "queue", "level", "external"})
_ATTRIBUTE = "_headrace_options"


@dataclass(frozen=True, kw_only=True, eq=False)
class BackendTask(base.Task):
    """The tasks of the backend. A declared task shares its function's options with all copies."""

    own_options: Mapping[str, Any] | None = field(default=None, repr=False)
    """The further options of a copy, or `None` in a declared task."""

    def using(self, **changes: Any) -> Any:
        copy = super().using(**changes)
        object.__setattr__(copy, "own_options", self.own_options or {})
        return copy

    def bind(self, /, *args: Any, **kwargs: Any) -> Workflow[Any]:
        """Returns a `Workflow` of one call with these arguments, like `headrace.Task.bind()`."""
        return bind(self._step(), args, kwargs)

    def _step(self) -> Step:
        return step_of(self)


def task_options(**options: Unpack[TaskOptions]) -> Callable[[_Decorated], _Decorated]:
    """Returns a decorator that gives a Django task a schedule, retries or other `TaskOptions`.

    Put it above or below Django's `@task`. Other backends ignore the options. The time zone of a
    schedule is `TIME_ZONE` unless you pass `tz`.

    For a copy from Django's using(), the decorator returns another copy with the job options, and
    the declared task keeps its own.
    """
    for name, ours in ("priority", "priority"), ("queue", "queue_name"):
        if name in options:
            raise TypeError(f"task_options() does not take {name}; use @task({ours}=...)")
    check_keywords("task_options", options, _KEYWORDS)
    checked = checked_task_options(options)

    def decorate(task: _Decorated) -> _Decorated:
        if _is_copy(task) and (names := [name for name in RETRY_KEYWORDS if name in checked]):
            raise TypeError(
                f"task_options() cannot set {names[0]} for a copy from using(); set it at the "
                "task's declaration"
            )
        if only_job_options(checked) and sys._getframe(1).f_code.co_name != "<module>":
            _refuse_shared_change(task)
        own = only_job_options(checked) if _is_copy(task) else {}
        # A function has one topic, and therefore one schedule.
        if shared := {name: value for name, value in checked.items() if name not in own}:
            function: Any = getattr(task, "func", task)
            if may_have_templates(shared):  # Raises Invalid here, and not at the first enqueue.
                find_templates(function, shared, skip=int(getattr(task, "takes_context", False)))
            setattr(function, _ATTRIBUTE, {**getattr(function, _ATTRIBUTE, {}), **shared})
        return cast(_Decorated, _copy_with(task, own)) if own else task

    return decorate


def _refuse_shared_change(task: Any) -> None:
    """A function that sets options on a declared task while Django runs means them for one call."""
    path = task.module_path if isinstance(task, base.Task) else ""
    if apps.ready and declaration(path) is task:
        raise Invalid(
            f"task_options() would change the task {path} for all later callers in this process; "
            f"to set options for one call, write task_options(...)({task.name}.using()), and to "
            "change the task, put task_options() at its declaration or in AppConfig.ready()"
        )


def _is_copy(task: Any) -> bool:
    if isinstance(task, BackendTask):
        return task.own_options is not None
    # A task of another backend does not record that it is a copy.
    declared = declaration(task.module_path) if isinstance(task, base.Task) else None
    return declared is not None and declared is not task and declared.func is task.func


def _copy_with(task: Any, options: Mapping[str, Any]) -> BackendTask:
    if isinstance(task, BackendTask):
        return replace(task, own_options=with_changes(task.own_options or {}, options))
    if type(task) is not base.Task:
        raise TypeError(
            f"task_options() cannot copy {task.module_path}, because the task's backend has a task "
            "class of its own; put task_options() at the task's declaration"
        )
    return BackendTask(
        **{each.name: getattr(task, each.name) for each in fields(task)}, own_options=options
    )


def options_of(task: Any) -> dict[str, Any]:
    """Returns the keywords that `task_options()` received for a task."""
    return with_changes(
        getattr(task.func, _ATTRIBUTE, {}), getattr(task, "own_options", None) or {}
    )


def default_options(backend_options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the defaults for `task_options()` from a backend's settings, or raises Invalid."""
    defaults = checked_defaults(backend_options.get("TASK_OPTIONS", {}), "TASK_OPTIONS")
    if names := sorted(defaults.keys() - _KEYWORDS):
        raise Invalid(f"TASK_OPTIONS: task_options() does not take {names[0]}")
    return defaults


def templates_of(task: Any) -> Templates | None:
    """Returns the templates of a task's declaration, except for the options that a copy sets."""
    declared = getattr(task.func, _ATTRIBUTE, {})
    if not may_have_templates(declared):
        return None
    texts = tuple((name, declared.get(name)) for name in TEMPLATE_KEYWORDS)
    templates = _find_templates(task.func, texts, task.takes_context)
    return templates and templates.without(getattr(task, "own_options", None) or ())


@cache
def _find_templates(
    function: Callable[..., Any], texts: tuple[tuple[str, Any], ...], takes_context: bool
) -> Templates | None:
    return find_templates(function, dict(texts), skip=int(takes_context))


def instances(kind: type, module: object) -> list[Any]:
    """Returns the variables of a module that hold an instance of `kind`."""
    return [value for value in list(_variables(module).values()) if issubclass(type(value), kind)]


def _variables(module: object) -> Mapping[str, Any]:
    # isinstance() would evaluate lazy objects, and vars() would load a lazy module.
    is_module = issubclass(type(module), ModuleType)
    return object.__getattribute__(module, "__dict__") if is_module else {}


def import_tasks(options: Mapping[str, Any]) -> list[ModuleType]:
    """Imports the modules that may declare tasks, and returns those that may also hold an App."""
    names = [
        f"{config.name}.tasks"
        for config in apps.get_app_configs()
        if module_has_submodule(config.module, "tasks")
    ]
    modules = [import_module(name) for name in [*names, *options.get("IMPORTS", ())]]
    if getattr(settings, "ROOT_URLCONF", None):
        _ = get_resolver().url_patterns  # Imports the views.
    return modules


def declared_tasks() -> dict[str, Any]:
    """Returns the Django tasks of all imported modules, by their dotted paths."""
    tasks = [task for module in list(sys.modules.values()) for task in instances(base.Task, module)]
    # A variable elsewhere may hold a copy from using(), and the declaration takes precedence.
    tasks.sort(key=_is_copy, reverse=True)
    return {task.module_path: declaration(task.module_path) or task for task in tasks}


def declaration(path: str) -> Any:
    """Returns the task that an imported module has under the dotted path, or None."""
    module, _, name = path.rpartition(".")
    # getattr() could call the module's __getattr__(), which may import anything.
    found: Any = _variables(sys.modules.get(module)).get(name)
    return found if issubclass(type(found), base.Task) and found.module_path == path else None
