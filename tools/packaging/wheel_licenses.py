"""Adds the licences of all third-party code to an unpacked wheel.

usage: python tools/packaging/wheel_licenses.py WHEEL_FOLDER BUILD_FOLDER [CONDA_PREFIX]

tools/wheel runs this program after auditwheel, with the interpreter that built the wheel. The
shared libraries are those in the wheel. The headers and static libraries are those that ninja has
recorded for the build. The program fails if it finds no licence for one of these files.
"""

import hashlib
import json
import platform
import re
import shutil
import subprocess
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Collection, Iterable
from functools import cache
from importlib.metadata import distribution
from pathlib import Path
from typing import NamedTuple

CHECKOUT = Path(__file__).resolve().parents[2]
DOCS = Path("/usr/share/doc")
COMMON_LICENSES = Path("/usr/share/common-licenses")
INTRODUCTION = """\
Third-party code in this wheel
==============================

The wheel was built on {system}. The folder of each entry below holds the
entry's copyright notices and licences. Where a notice refers to the GPL, the LGPL or
/usr/share/common-licenses, you find the full text in the folder common-licenses. A notice describes
a whole source package, and may mention files that the wheel does not contain.

To get a source package, run `apt-get source NAME=VERSION` on that system, or use the system's
archive of older versions. A package of conda-forge has the address of its source code, and its
patches, in its folder info/recipe.

The shared libraries are separate files in headrace.libs. They differ from the packages' files in
their names, and in the names and search paths of the libraries that they load. Libraries from
conda-forge are also stripped, and have other default paths and renamed C++ symbols, as
tools/packaging/manylinux/bundle.py in Headrace's sources makes them. You can replace each library
with your own build. A replacement for a C++ library from conda-forge needs the same renaming.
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


@cache
def debian_component(package: str) -> Component:
    fields = "${Package} ${source:Package} ${source:Version}"
    name, source, version = output_of("dpkg-query", "--show", "-f", fields, package).split()
    notices = DOCS / name / "copyright", *sorted((DOCS / name).glob("NOTICE*"))
    return Component(name, version, f"source package {source}={version}", notices)


def debian_components(patterns: Iterable[str]) -> dict[Path, Component]:
    return {path: debian_component(package) for path, package in packages_of(patterns).items()}


def conda_components(prefix: Path) -> dict[Path, Component]:
    """Returns the files of a conda environment, each with its package."""
    components: dict[Path, Component] = {}
    for record in prefix.glob("conda-meta/*.json"):
        package = json.loads(record.read_text(encoding="utf-8"))
        info = Path(package["extracted_package_dir"], "info")
        notices = sorted(path for path in info.glob("licenses/**/*") if path.is_file())
        # The packages of GCC and SQLite have no such folder.
        if "GCC-exception" in package["license"]:
            notices.append(prefix / "share/licenses/libstdc++/RUNTIME.LIBRARY.EXCEPTION")
        elif package["license"] == "blessing":
            notices.append(info / "about.json")  # SQLite is in the public domain.
        origin = f"conda-forge, build {package['build']}, {package['license']}"
        component = Component(package["name"], package["version"], origin, tuple(notices))
        components |= {prefix / file: component for file in package["files"]}
    return components


def bundled_libraries(wheel: Path, conda: dict[Path, Component]) -> dict[Component, list[str]]:
    """auditwheel turns libz.so.1 into libz-HASH.so.1, where HASH begins the original's SHA-256."""
    copies = sorted(path.name for path in wheel.glob("*.libs/*"))
    names = {re.sub(r"-[0-9a-f]{8}\.", ".", name) for name in copies}
    components = {}
    for path, component in (conda or debian_components(f"*/{name}" for name in names)).items():
        if path.name in names:
            digest = hashlib.sha256(path.read_bytes()).hexdigest()
            components[path.name.replace(".", f"-{digest[:8]}.", 1)] = component
    libraries = defaultdict(list)
    for name in copies:
        if name not in components:
            sys.exit(f"found no licence for {name}, because no package has this library")
        libraries[components[name]].append(name)
    return libraries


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


def compiled_components(
    files: Collection[Path], build: Path, conda: dict[Path, Component]
) -> set[Component]:
    components = {conda[file] for file in files if file in conda}
    files = set(files) - conda.keys()
    for folder, component in python_components().items():
        if inside := {file for file in files if file.is_relative_to(folder)}:
            components.add(component)
            files = set(files) - inside
    foreign = [file for file in files if not {CHECKOUT, build} & set(file.parents)]
    packages = debian_components(map(str, foreign))
    for file in foreign:
        if file not in packages:
            sys.exit(f"found no licence for {file}, because no Debian package has this file")
    return components | set(packages.values())


def copy_notices(component: Component, target: Path) -> None:
    if not component.notices or not all(notice.is_file() for notice in component.notices):
        sys.exit(
            f"found no licence for {component.name} at {', '.join(map(str, component.notices))}; "
            "install the package again, with its documentation"
        )
    (target / component.name).mkdir(parents=True)
    for notice in component.notices:
        shutil.copy(notice, target / component.name)


def main(wheel: Path, build: Path, prefix: Path | None = None) -> None:
    (metadata,) = wheel.glob("*.dist-info")
    target = metadata / "licenses/third-party"
    conda = conda_components(prefix) if prefix else {}
    libraries = bundled_libraries(wheel, conda)
    compiled = compiled_components(compiled_files(build), build, conda)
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
