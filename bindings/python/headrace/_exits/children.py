"""Lets a process of `multiprocessing` end with its own exit code, and with its jobs stored.

Python did not start the threads that run callbacks, so `threading` represents each by a dummy. In
a forked child that dummy becomes the main thread. Older versions of Python then fail an assertion
when the child ends, and `multiprocessing` reports exit code 1 although the child has succeeded.
"""

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from multiprocessing.util import Finalize

_finalizers: "dict[str, Finalize[None]]" = {}


def call_at_exit_of_child(name: str, function: "Callable[[], None]") -> None:
    """Has a process of `multiprocessing`, which skips `atexit`, call `function` once at its end."""
    from multiprocessing import current_process, util  # noqa: PLC0415 - the program has imported it

    is_registered = name in _finalizers and _finalizers[name].still_active()  # A fork drops it.
    if is_registered or current_process().name == "MainProcess":
        return
    if name not in _finalizers:
        # A child of the fork server drops the finalizers that the import of its modules has added.
        module = sys.modules[__name__]
        util.register_after_fork(module, lambda _: call_at_exit_of_child(name, function))
    _finalizers[name] = util.Finalize(None, function, exitpriority=0)


def _replace_dummy_main_thread() -> None:
    threading = sys.modules.get("threading")
    if threading and isinstance(threading.main_thread(), threading._DummyThread):
        vars(threading)["_main_thread"] = threading._MainThread()


os.register_at_fork(after_in_child=_replace_dummy_main_thread)
