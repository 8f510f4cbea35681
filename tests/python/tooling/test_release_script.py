"""tools/release builds only what a commit has."""

import shutil
from pathlib import Path

import pytest
from processes import run_command

TOOLS = Path(__file__).resolve().parents[3] / "tools"


@pytest.mark.parametrize("name", ["README.md", "forgotten.cred"])
def test_a_changed_or_untracked_file_stops_the_release(tmp_path, name):
    shutil.copytree(TOOLS / "scripts", tmp_path / "tools/scripts")
    for script in "release", "setup":
        shutil.copy(TOOLS / script, tmp_path / "tools")
    (tmp_path / "README.md").touch()
    commit = "git -c user.name=Test -c user.email=test@example.invalid commit --no-gpg-sign -m all"
    run_command(["sh", "-c", f"git init && git add . && {commit}"], cwd=tmp_path)
    (tmp_path / name).write_text("new")
    assert name in run_command([tmp_path / "tools/release"], code=1).stderr
    assert not (tmp_path / "dist").exists()
