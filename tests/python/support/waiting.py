"""Waits for a condition with a deadline. This module needs neither pytest nor headrace."""

import time


def wait_for(holds, timeout=20.0, what=None, interval=0.005):
    """Calls `holds` until it returns a true value, and returns that value.

    Fails after `timeout` seconds. `what` describes the condition in the failure message. It is a
    string, or a function that is called at the failure and can therefore show the last state.

    `interval` is the shortest pause between two calls. The pause is longer after a slow call, such
    as one that runs a program, and late in a long wait. Polling would otherwise take all the
    processor time that the other tests and the compilers could use.
    """
    __tracebackhide__ = True
    first = time.monotonic()
    while True:
        began = time.monotonic()
        if result := holds():
            return result
        if began >= first + timeout:  # The last call begins after the deadline.
            description = what() if callable(what) else what or "the condition"
            raise AssertionError(f"waited {timeout} s in vain for {description}")
        after_slow_call = min(4 * (time.monotonic() - began), 0.25)
        late_in_wait = min((began - first) / 20, 0.05)
        time.sleep(max(interval, after_slow_call, late_in_wait))


def first_that(holds, look, timeout=60.0):
    """Returns the first result of `look` for which `holds` is true. A failure shows the last."""
    last = None

    def found():
        nonlocal last
        return holds(last := look())

    wait_for(found, timeout, lambda: f"another answer than {last}", interval=0.02)
    return last
