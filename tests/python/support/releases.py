"""The table of releases, and their builds, which tools/test-released makes.

A test that needs a build has the markers `long` and `released`, and fails if the build is missing.
The test names each build that it needs, as compatibility/needed_builds.py describes.
Run as a program, this file prints the version and the commit of each release.
"""

import dataclasses
import os
import sys
import tarfile
from pathlib import Path

from processes import PROGRAM, run_command

ROOT = Path(__file__).resolve().parents[3]


def unpack(path: Path, folder: Path) -> Path:
    """Unpacks an archive of frozen data into a folder, and returns the folder."""
    with tarfile.open(path) as archive:
        archive.extraction_filter = lambda entry, _: entry  # The modes of the keys matter.
        archive.extractall(folder)
    return folder


@dataclasses.dataclass(frozen=True)
class Release:
    version: str  # As `Member.version` shows it.
    commit: str
    folder: str  # Below tests/golden/released.

    @property
    def files(self) -> Path:
        """The folder with the release's frozen programs and data."""
        return ROOT / "tests/golden/released" / self.folder

    @property
    def package(self) -> str:
        """The folder with the release's Python package."""
        folder = ROOT / "build/released" / self.version
        assert folder.is_dir(), f"{folder} is missing: tools/test-released builds it"
        return str(folder)

    @property
    def program(self) -> Path:
        """The release's program `headrace`."""
        return Path(self.package) / "bin/headrace"

    @property
    def environment(self) -> dict[str, str]:
        """The environment in which Python imports the release's package."""
        return os.environ | {"PYTHONPATH": self.package}

    def unpack(self, folder: Path) -> Path:
        """Unpacks the release's frozen data into a folder, and returns the folder."""
        return unpack(self.files / "data.tar.gz", folder)


class Today:
    """The current build, for a test that also takes the build of a release."""

    program = Path(PROGRAM)

    @property
    def environment(self) -> dict[str, str]:
        return dict(os.environ)


def run_frozen(program: Path, *arguments: object, **options: object) -> None:
    """Runs a frozen script or Python program, which checks its own results."""
    interpreter = [sys.executable, "-B"] if program.suffix == ".py" else []
    done = run_command([*interpreter, program, *arguments], timeout=110, **options)
    assert done.stdout.endswith("still right\n")


TODAY = Today()
RELEASES = {
    release.version: release
    for release in (
        Release("0.1", "cd9e1d6", "."),
        Release("0.2", "8e65010", "0.2.0"),
        Release("0.3.0", "b6323f70", "0.3.0"),
        Release("0.4.0", "ebaf5730", "0.4.0"),
        Release("0.5.0", "1fac2afe", "0.5.0"),
    )
}


def since(version: str) -> list[str]:
    """The versions from this release on, for the test of a feature that the release added."""
    versions = list(RELEASES)
    return versions[versions.index(version) :]


if __name__ == "__main__":
    for release in RELEASES.values():
        print(release.version, release.commit)
