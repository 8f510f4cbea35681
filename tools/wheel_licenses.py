"""Adds the licences of all third-party code to an unpacked wheel.

usage: python tools/wheel_licenses.py WHEEL_FOLDER BUILD_FOLDER

tools/wheel runs this program after auditwheel, with the interpreter that built the wheel. The
shared libraries are those in the wheel. The headers and static libraries are those that ninja has
recorded for the build. The program fails if it finds no licence for one of these files.
"""

import hashlib
import platform
import re
import shutil
import subprocess
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Collection, Iterable
from importlib.metadata import distribution
from pathlib import Path
from typing import NamedTuple

CHECKOUT = Path(__file__).resolve().parents[1]
DOCS = Path("/usr/share/doc")
COMMON_LICENSES = Path("/usr/share/common-licenses")
INTRODUCTION = """\
Third-party code in this wheel
==============================

The wheel was built on {system}. The folder of each entry below holds the
entry's copyright notices and licences. Where a notice refers to /usr/share/common-licenses, you
find the full text in the folder common-licenses. A notice describes a whole source package, and may
mention files that the wheel does not contain.

To get the source code of a package, run `apt-get source NAME=VERSION` on that system, or use the
system's archive of older versions.

The shared libraries are separate files in headrace.libs, which you can replace with your own
builds. They differ from the system's files only in their names, and in the names and search paths
of the libraries that they load.
"""


class Component(NamedTuple):
    name: str
    version: str
    origin: str
    notices: tuple[Path, ...]


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def packages_of(patterns: Iterable[str]) -> dict[Path, str]:
    """Returns the installed files that match the patterns, each with its Debian package."""
    command = ["dpkg-query", "--search", "--", *patterns]
    listing = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    rows = re.findall(r"^([^\s,]+)(?:, \S+)*: (/.*)", listing, re.MULTILINE)
    return {Path(path).resolve(): package for package, path in rows}


def debian_component(package: str) -> Component:
    fields = "${Package} ${source:Package} ${source:Version}"
    name, source, version = output_of("dpkg-query", "--show", "-f", fields, package).split()
    notices = DOCS / name / "copyright", *sorted((DOCS / name).glob("NOTICE*"))
    return Component(name, version, f"source package {source}={version}", notices)


def bundled_libraries(wheel: Path) -> dict[Component, list[str]]:
    """auditwheel turns libz.so.1 into libz-HASH.so.1, where HASH begins the original's SHA-256."""
    copies = sorted(path.name for path in wheel.glob("*.libs/*"))
    originals = packages_of("*/" + re.sub(r"-[0-9a-f]{8}\.", ".", name) for name in copies)
    packages = {}
    for path, package in originals.items():
        stem, _, suffix = path.name.partition(".")
        packages[f"{stem}-{hashlib.sha256(path.read_bytes()).hexdigest()[:8]}.{suffix}"] = package
    libraries = defaultdict(list)
    for name in copies:
        if name not in packages:
            sys.exit(f"found no licence for {name}, because no Debian package has this library")
        libraries[packages[name]].append(name)
    return {debian_component(package): names for package, names in libraries.items()}


def compiled_files(build: Path) -> set[Path]:
    """Returns the headers, static libraries and embedded scripts that the build has read."""
    headers = re.findall(r"^ +(.+)", output_of("ninja", "-C", build, "-t", "deps"), re.MULTILINE)
    if not headers:
        sys.exit(f"ninja has recorded no headers in {build}; delete the folder and build again")
    inputs = output_of("ninja", "-C", build, "-t", "inputs", "python_package").splitlines()
    names = {*headers, *(name for name in inputs if name.endswith((".a", ".js")))}
    return {(build / name).resolve() for name in names}


def python_components() -> dict[Path, Component]:
    """Returns Python and pybind11, which need not come from Debian, by their headers' folders."""
    pybind11 = distribution("pybind11")
    notices = [Path(file.locate()) for file in pybind11.files or () if file.name == "LICENSE"]
    python_notice = Path(sysconfig.get_path("stdlib"), "LICENSE.txt")
    return {
        Path(str(pybind11.locate_file("pybind11"))).resolve(): Component(
            "pybind11", pybind11.version, "Python package pybind11", tuple(notices)
        ),
        Path(sysconfig.get_path("include")).resolve(): Component(
            "python", platform.python_version(), "the headers of CPython", (python_notice,)
        ),
    }


def compiled_components(files: Collection[Path], build: Path) -> set[Component]:
    components = set()
    for folder, component in python_components().items():
        if inside := {file for file in files if file.is_relative_to(folder)}:
            components.add(component)
            files = set(files) - inside
    foreign = [file for file in files if not {CHECKOUT, build} & set(file.parents)]
    packages = packages_of(map(str, foreign))
    for file in foreign:
        if file not in packages:
            sys.exit(f"found no licence for {file}, because no Debian package has this file")
    return components | set(map(debian_component, set(packages.values())))


def copy_notices(component: Component, target: Path) -> None:
    if not component.notices or not all(notice.is_file() for notice in component.notices):
        sys.exit(
            f"found no licence for {component.name} at {', '.join(map(str, component.notices))}; "
            "install the package again, with its documentation"
        )
    (target / component.name).mkdir(parents=True)
    for notice in component.notices:
        shutil.copy(notice, target / component.name)


def main(wheel: Path, build: Path) -> None:
    (metadata,) = wheel.glob("*.dist-info")
    target = metadata / "licenses/third-party"
    libraries = bundled_libraries(wheel)
    compiled = compiled_components(compiled_files(build), build)
    lines = [INTRODUCTION.format(system=platform.freedesktop_os_release()["PRETTY_NAME"])]
    for component in sorted({*libraries, *compiled}):
        copy_notices(component, target)
        lines.append(f"{component.name} {component.version} ({component.origin})")
        lines += [f"    shared library: {name}" for name in libraries.get(component, ())]
        if component in compiled:
            lines.append("    compiled in: headers, a static library or a script")
    # Notices refer to these texts in many spellings, and the LGPL 3 refers to the GPL 3.
    shutil.copytree(COMMON_LICENSES, target / COMMON_LICENSES.name)
    (target / "README.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
