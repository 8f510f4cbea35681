"""Adds conda-forge's libraries to an unpacked wheel, and makes them independent of their folder.

usage: python tools/packaging/manylinux/bundle.py WHEEL_FOLDER CONDA_PREFIX

auditwheel cannot do this step, because it never includes libstdc++, and conda-forge's libraries
need a newer libstdc++ than RHEL 8 has. libgcc_s stays outside, because glibc unwinds a thread's
stack with the system's copy. The program needs patchelf and binutils on the PATH.
"""

import hashlib
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path

SYSTEM_LIBRARY = re.compile(r"ld-linux|lib(c|dl|gcc_s|m|pthread|resolv|rt|util|z)\.so")
# The libraries name files below the prefix, which any user might create on another machine. These
# paths take their place. OpenSSL reads both a folder, for Debian, and a file, for RHEL.
SYSTEM_PATHS = {
    b"/ssl/certs": b"/etc/ssl/certs",
    b"/ssl/cert.pem": b"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    b"/ssl/cacert.pem": b"/etc/ssl/certs/ca-certificates.crt",  # libcurl
    b"/etc": b"/etc/postgresql-common",  # libpq
}
# All other paths lead here. A system's plugins and openssl.cnf fit only that system's libraries.
NOWHERE = b"/nonexistent"
# auditwheel takes these symbol versions for demands on the system, whichever library has them.
# Each new name has the length and the ELF hash of the old name, so no table changes.
PRIVATE_VERSIONS = {b"\0GLIBCXX_3": b"\0GKYBCXX_3", b"\0CXXABI_": b"\0CXWQBI_"}


def words_of(*command: str | Path) -> list[str]:
    return subprocess.check_output(command, text=True).split()


def needed_libraries(binaries: Iterable[Path], prefix: Path) -> dict[str, Path]:
    """Returns the file of each library that the binaries load, directly or indirectly."""
    found = {}
    pending = list(binaries)
    while pending:
        for name in words_of("patchelf", "--print-needed", pending.pop()):
            if name not in found and not SYSTEM_LIBRARY.match(name):
                found[name] = (prefix / "lib" / name).resolve()
                if not found[name].exists():
                    sys.exit(f"{name} is not in {prefix}/lib; add it to tools/packaging/conda.sh")
                pending.append(found[name])
    return found


def private_name(library: Path) -> str:
    """Returns the name that auditwheel would choose, by which wheel_licenses.py finds the file."""
    digest = hashlib.sha256(library.read_bytes()).hexdigest()
    return library.name.replace(".", f"-{digest[:8]}.", 1)


def without_prefix(library: bytes, prefix: bytes) -> bytes:
    """Replaces the prefix in C strings. conda has left zeros after each, so a string can grow."""

    def replace(match: re.Match[bytes]) -> bytes:
        path = SYSTEM_PATHS.get(match[1], NOWHERE + match[1].replace(prefix, NOWHERE))
        if len(path) >= len(match[0]):
            sys.exit(f"a library has no room for the path {path!r}; choose a shorter path")
        return path.ljust(len(match[0]), b"\0")

    return re.sub(re.escape(prefix) + rb"([^\0]*)\0+", replace, library)


def hide_cpp_symbols(binaries: list[Path]) -> None:
    """Renames the wheel's C++ symbols, so that another libstdc++ can be in the same process.

    The loader would otherwise mix the two libraries: always for unique symbols, such as the ids of
    locale facets, and for all symbols if a C++ application embeds Python.
    """
    defined = words_of("nm", "--dynamic", "--defined-only", "--just-symbols", *binaries)
    cpp = "_Z", "__cxa_", "__gxx_", "__dynamic_cast", "__once_proxy"
    # libstdc++ calls glibc's __cxa_atexit() and others, which are not among the defined symbols.
    symbols = {symbol.partition("@")[0] for symbol in defined if symbol.startswith(cpp)}
    with tempfile.NamedTemporaryFile("w") as names:
        names.writelines(f"{symbol} {symbol}.headrace\n" for symbol in symbols)
        names.flush()
        words_of("patchelf", "--rename-dynamic-symbols", names.name, *binaries)
    for binary in binaries:
        data = binary.read_bytes()
        for version, private in PRIVATE_VERSIONS.items():
            data = data.replace(version, private)
        binary.write_bytes(data)


def main(wheel: Path, prefix: Path) -> None:
    binaries = [*wheel.glob("headrace/*.so"), *wheel.glob("*.data/scripts/*")]
    folder = wheel / "headrace.libs"
    folder.mkdir()
    replacements = []
    for name, library in needed_libraries(binaries, prefix).items():
        copy = folder / private_name(library)
        copy.write_bytes(without_prefix(library.read_bytes(), bytes(prefix)))
        copy.chmod(0o755)
        words_of("strip", copy)
        words_of("patchelf", "--set-soname", copy.name, copy)
        replacements += ["--replace-needed", name, copy.name]
        binaries.append(copy)
    hide_cpp_symbols(binaries)
    for binary in binaries:
        search_path = "$ORIGIN/" + os.path.relpath(folder, binary.parent)
        words_of("patchelf", *replacements, binary)
        words_of("patchelf", "--force-rpath", "--set-rpath", search_path, binary)


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
