"""Lets a process that a callback starts with `multiprocessing` end with its own exit code.

Python did not start the threads that run callbacks, so `threading` represents each by a dummy. In
a forked child that dummy becomes the main thread. Older versions of Python then fail an assertion
when the child ends, and `multiprocessing` reports exit code 1 although the child has succeeded.
"""

import os
import sys


def _replace_dummy_main_thread() -> None:
    threading = sys.modules.get("threading")
    if threading and isinstance(threading.main_thread(), threading._DummyThread):
        vars(threading)["_main_thread"] = threading._MainThread()


os.register_at_fork(after_in_child=_replace_dummy_main_thread)
