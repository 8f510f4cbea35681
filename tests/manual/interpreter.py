"""Runs the Python blocks of a page in one namespace. Each line of input names a file to run."""

import os
import sys
import traceback
import types


def prompt(status):
    os.write(1, os.environ["PS1"].replace("$?", str(status)).encode())


def main():
    module = types.ModuleType("__main__")
    sys.modules["interpreter"], sys.modules["__main__"] = sys.modules["__main__"], module
    sys.path[0] = os.getcwd()
    prompt(0)
    for line in sys.stdin:
        path = line.strip()
        try:
            with open(path) as block:
                code = compile(block.read(), path, "exec")
            exec(code, vars(module))
            prompt(0)
        except Exception:
            traceback.print_exc()
            prompt(1)


main()
