"""`python -m headrace worker`, which the program `headrace` executes for its command `worker`."""

import sys

from ._worker import main

if __name__ == "__main__":
    if sys.argv[1:2] != ["worker"]:
        print(
            "usage: python -m headrace worker MODULE:APP [OPTION...]\n"
            "For the other commands, run the program headrace.",
            file=sys.stderr,
        )
        sys.exit(2)
    sys.exit(main(sys.argv[2:]))
