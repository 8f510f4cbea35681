"""The table of releases, and their builds, which tools/test-released makes.

A test that needs a build has the markers `long` and `released`, and fails if the build is missing.
Run as a program, this file prints the version and the commit of each release.
"""

import dataclasses
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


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
    def variables(self) -> dict[str, str]:
        """The environment variables with which Python imports the release's package."""
        return {"PYTHONPATH": self.package}


RELEASES = {
    release.version: release
    for release in (
        Release("0.1", "cd9e1d6", "."),
        Release("0.2", "8e65010", "0.2.0"),
    )
}

if __name__ == "__main__":
    for release in RELEASES.values():
        print(release.version, release.commit)
