"""Waits for a condition with a deadline. This module needs neither pytest nor headrace."""

import time


def wait_for(holds, timeout=20.0, what=None, interval=0.005):
    """Calls `holds` until it returns a true value, and returns that value.

    Fails after `timeout` seconds. `what` describes the condition in the failure message. It is a
    string, or a function that is called at the failure and can therefore show the last state.
    """
    __tracebackhide__ = True
    deadline = time.monotonic() + timeout
    while True:
        late = time.monotonic() >= deadline  # The last call begins after the deadline.
        if result := holds():
            return result
        if late:
            description = what() if callable(what) else what or "the condition"
            raise AssertionError(f"waited {timeout} s in vain for {description}")
        time.sleep(interval)


def first_that(holds, look, timeout=60.0):
    """Returns the first result of `look` for which `holds` is true. A failure shows the last."""
    last = None

    def found():
        nonlocal last
        return holds(last := look())

    wait_for(found, timeout, lambda: f"another answer than {last}", interval=0.02)
    return last
