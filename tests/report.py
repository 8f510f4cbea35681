"""Summarize the JUnit files of CTest, and name the tests that failed or were skipped.

Each file is named BUILD.SOMETHING.xml. The exit code is 1 if a test failed or no test ran. With
--strict, a skipped test that is not in allowed_skips.txt counts as failed too.
"""

import argparse
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

ALLOWED_SKIPS = Path(__file__).with_name("allowed_skips.txt")

# pytest prints "SKIPPED TEST - REASON" with --no-fold-skipped. A C++ case prints the same line.
SKIPPED_CASE = re.compile(r"^SKIPPED (?P<name>.+?)(?: - (?:Skipped: )?(?P<reason>.*))?$", re.M)
# CTest shortens long output, which could hide such a line.
TRUNCATED = "output was removed since it exceeds the threshold"


@dataclass
class Results:
    passed: int = 0
    failed: list = field(default_factory=list)
    skipped: dict = field(default_factory=dict)  # The reason for each test's name.

    def read(self, file):
        for test in ElementTree.parse(file).iter("testcase"):
            name = test.get("name")
            where = f"{name} in build/{file.name.partition('.')[0]}"
            output = test.findtext("system-out") or ""
            skip = test.find("skipped")
            if skip is not None and skip.get("message").startswith("SKIP_RETURN_CODE"):
                self.skipped[name] = output.strip().rpartition("\n")[2]
            elif test.get("status") != "run":
                self.failed.append(where)
            elif TRUNCATED in output:
                self.failed.append(f"{where} printed too much to look for skips")
            else:
                self.passed += 1
            for case in SKIPPED_CASE.finditer(output):
                self.skipped[case["name"]] = case["reason"] or "no reason is given"


def allowed_skips(file):
    lines = [line for line in file.read_text().splitlines() if line and not line.startswith("#")]
    for line in lines:
        if not line.partition(" - ")[2].strip():
            sys.exit(f"{file}: the line {line!r} has no reason; write TEST - REASON")
    return {line.partition(" - ")[0] for line in lines}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+", type=Path)
    parser.add_argument("--strict", action="store_true")
    parser.add_argument("--allowed", type=Path, default=ALLOWED_SKIPS, help="the allowed skips")
    arguments = parser.parse_args()

    results = Results()
    for file in arguments.files:
        results.read(file)
    if arguments.strict:
        for name in sorted(results.skipped.keys() - allowed_skips(arguments.allowed)):
            reason = results.skipped.pop(name)
            results.failed.append(
                f"{name} was skipped ({reason}), but is not in {arguments.allowed.name}"
            )
    for name, reason in sorted(results.skipped.items()):
        print(f"Skipped: {name} ({reason})")
    for failure in results.failed:
        print(f"Failed: {failure}")
    print(f"{results.passed} passed, {len(results.failed)} failed, {len(results.skipped)} skipped")
    return 1 if results.failed or not results.passed else 0


if __name__ == "__main__":
    sys.exit(main())
