"""The frozen data of each release, which tests/golden/released/README.md describes."""

import dataclasses
import sys
import tarfile
from pathlib import Path

from processes import run_command

ROOT = Path(__file__).resolve().parents[3]


def unpack(path: Path, folder: Path) -> Path:
    """Unpacks an archive of frozen data into a folder, and returns the folder."""
    with tarfile.open(path) as archive:
        archive.extraction_filter = lambda entry, _: entry  # The modes of the keys matter.
        archive.extractall(folder)
    return folder


@dataclasses.dataclass(frozen=True)
class Release:
    folder: str  # Below tests/golden/released.

    @property
    def files(self) -> Path:
        """The folder with the release's frozen data."""
        return ROOT / "tests/golden/released" / self.folder

    def unpack(self, folder: Path) -> Path:
        """Unpacks the release's frozen data into a folder, and returns the folder."""
        return unpack(self.files / "data.tar.gz", folder)


def run_frozen(tasks: Path, *prefixes: str, **options: object) -> None:
    """Runs a release's typed_tasks.py, which checks the outcomes of the stored jobs."""
    done = run_command([sys.executable, "-B", tasks, *prefixes], timeout=110, **options)
    assert done.stdout.endswith("still right\n")


RELEASES = {
    "0.1": Release("."),
    "0.2": Release("0.2.0"),
    "0.3.0": Release("0.3.0"),
    "0.4.0": Release("0.4.0"),
    "0.5.0": Release("0.5.0"),
    "0.6.0": Release("0.6.0"),
}
