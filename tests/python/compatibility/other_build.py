"""A node of a release, or of the current build, that a test controls."""

import sys

from processes import Process

# Prints its endpoint, and then the value of each expression that it reads.
NODE = """
import sys, headrace
node = headrace.Node(**eval(sys.argv[1]))
node.wait_ready(30)
print(repr(node.endpoint), flush=True)
for line in sys.stdin:
    print(repr(eval(line)), flush=True)
"""


class Elsewhere(Process):
    """A node of any build, in a process of its own."""

    def __init__(self, build, options, **variables):
        environment = build.environment | variables
        super().__init__([sys.executable, "-c", NODE, repr(options)], env=environment)
        with self.starting():
            self.endpoint = eval(self.line())

    def ask(self, expression):
        self.tell(expression)
        return eval(self.line())

    def do(self, expression):
        self.ask(f"({expression}) is None")
