"""Imports the application that `MODULE:APP` names."""

from __future__ import annotations

import importlib
import os
import sys
from types import ModuleType

from .._tasks.app import App
from .._tasks.names import import_modules
from .errors import UsageError, WorkerError


def load_app(target: str) -> App:
    """Returns the app. An exception from the application's own code keeps its traceback."""
    module_name, _, attribute = target.partition(":")
    attribute = attribute or "app"
    if module_name.endswith(".py") or "/" in module_name:
        suggestion = module_name.removesuffix(".py").strip("./").replace("/", ".")
        raise UsageError(
            f"{module_name!r} is a file name; name the module, as in {suggestion}:{attribute}"
        )
    if not all(module_name.split(".")):
        raise UsageError(f"invalid MODULE:APP {target!r}; give a name such as shop.tasks:app")
    if os.getcwd() not in sys.path:
        sys.path.insert(0, os.getcwd())
    module = _import(module_name)
    app: object = module
    for name in attribute.split("."):
        app = getattr(app, name, None)
    if not isinstance(app, App):
        problem = "does not exist" if app is None else f"is a {type(app).__name__}"
        apps = [name for name, value in vars(module).items() if isinstance(value, App)]
        advice = f"use {module_name}:{apps[0]}" if apps else "name a headrace.App"
        raise WorkerError(f"{module_name}:{attribute} {problem}; {advice}")
    import_included(app)
    if not app.tasks:
        raise WorkerError(
            f"{module_name}:{attribute} has no tasks; define them with @{attribute}.task, and "
            f"import their modules in {module_name} or name them in App(include=[...])"
        )
    if not app._consumed_tasks:
        raise WorkerError(
            f"{module_name}:{attribute} has only external tasks, which a Python worker does not "
            "run; start their own worker, and store the jobs with `headrace node --data DIR`"
        )
    return app


def import_included(app: App) -> None:
    import_modules(app._include, _import)


def _import(module_name: str) -> ModuleType:
    try:
        return importlib.import_module(module_name)
    except ModuleNotFoundError as error:
        if not f"{module_name}.".startswith(f"{error.name}."):
            raise  # The module exists, but one of its own imports is missing.
        raise WorkerError(
            f"cannot find the module {module_name!r} in {os.getcwd()} or among the packages of "
            f"{sys.executable}; run the worker in your project's folder, or set PYTHONPATH"
        ) from None
