"""The help of every command, and the man pages and completion scripts that are made from it."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from commands import ENVIRONMENT, WITHOUT_AND_WITH_BENCH, Command, complaint, read_pages
from processes import PROGRAM, Terminal, run


@pytest.fixture(scope="module", params=WITHOUT_AND_WITH_BENCH)
def pages(request: pytest.FixtureRequest) -> dict[Command, str]:
    found = read_pages()
    assert {("job", "add"), ("bench",), ("worker",)} <= found.keys()
    assert ("bench", "jobs") in found or not request.param
    return found


def flags_of(text: str) -> set[str]:
    return set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", text, re.MULTILINE))


def examples_of(text: str) -> list[str]:
    """The examples at the end of a page, each on one line."""
    found = re.search(r"\nExamples?:\n((?:  .*\n)+)\Z", text)
    return found[1].replace("\\\n", "").splitlines() if found else []


def calls_in(example: str) -> Iterator[list[str]]:
    """The arguments of each call of the program in a line of shell."""
    lexer = shlex.shlex(example, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    words: list[str] = []
    for word in [*lexer, ";"]:
        if word.strip("();<>|&"):
            words.append(word)
            continue
        if "headrace" in words:
            yield words[words.index("headrace") + 1 :]
        words = []


@pytest.mark.slow
def test_every_page_fits_80_columns_and_ends_with_an_example(pages: dict[Command, str]) -> None:
    faults = []
    for command, text in pages.items():
        name = " ".join(("headrace", *command))
        faults += [f"{name}: too wide: {line}" for line in text.splitlines() if len(line) > 80]
        if not text.startswith(f"usage: {name} "):
            faults.append(f"{name}: no usage line")
        if not any(name in example for example in examples_of(text)):
            faults.append(f"{name}: no example")
        if re.search(r"docs/|\.md\b", text):
            faults.append(f"{name}: points to a file that is not installed")
    assert faults == []


@pytest.mark.slow
def test_every_example_parses(pages: dict[Command, str]) -> None:
    installed = [text for text in pages.values() if "\nNot installed: " not in text]
    examples = {example for text in installed for example in examples_of(text)}
    for words in (words for example in examples for words in calls_in(example)):
        command = max((one for one in pages if tuple(words[: len(one)]) == one), key=len)
        assert "COMMAND [OPTION...]\n" not in pages[command], words
        # A command parses all of its arguments before it prints its version and exits.
        done = run(*command, "--version", *words[len(command) :], env=os.environ | ENVIRONMENT)
        assert re.fullmatch(r"headrace \d+\.\d+\.\d+\n", done.stdout), words


def test_the_first_page_lists_the_exit_codes(pages: dict[Command, str]) -> None:
    assert re.findall(r"^  (\d)  ", pages[()], re.MULTILINE) == ["0", "1", "2", "3"]


@pytest.mark.skipif(shutil.which("man") is None, reason="man is not installed")
def test_man_shows_every_page_with_its_options(pages: dict[Command, str], tmp_path: Path) -> None:
    folder = tmp_path / "man1"
    run("manual", str(folder))
    names = {"-".join(("headrace", *command)): command for command in pages}
    assert sorted(file.stem for file in folder.iterdir()) == sorted(names)

    def man(*arguments: str | Path) -> str:
        env = {"PATH": os.environ["PATH"], "MANPATH": str(tmp_path), "MANWIDTH": "80"}
        done = subprocess.run(
            ["man", "--warnings", *arguments], env=env, capture_output=True, text=True, check=True
        )
        assert done.stderr == ""
        return done.stdout

    # One run formats all pages, which is much faster than a run for each.
    everything = tmp_path / "all.1"
    everything.write_text("".join((folder / f"{name}.1").read_text() for name in names))
    shown = man("-l", everything).split("\nNAME\n")[1:]
    for command, text in zip(names.values(), shown, strict=True):
        if command != ("worker",):
            assert flags_of(pages[command]) <= set(re.findall(r"--[\w-]+", text)), command
    assert "'0 3 * * *'" in man("headrace", "schedule-set")


def test_a_manual_that_cannot_be_written_is_a_failure(tmp_path: Path) -> None:
    (tmp_path / "headrace.1").mkdir()
    assert "headrace.1" in complaint("manual", str(tmp_path), code=1)


# The key Ctrl-T prints the line that is being edited, and clears it.
BASH_SETUP = r"""
source ./script
bind -x '"\C-t": echo "<<$READLINE_LINE>>"; READLINE_LINE='
PS1=ready:
"""
ZSH_WIDGET = r"""
show() { print -r -- "<<$BUFFER>>"; BUFFER= }
zle -N show
bindkey -e '^T' show
PS1=ready:
"""
ZSH_INIT = "autoload -U compinit; compinit -D -u\n"
SHELLS = {
    "bash": ("bash", "script", BASH_SETUP),
    "zsh-sourced": ("zsh", "script", ZSH_INIT + "source ./script" + ZSH_WIDGET),
    "zsh-installed": ("zsh", "_headrace", "fpath=($PWD $fpath)\n" + ZSH_INIT + ZSH_WIDGET),
}
COMPLETIONS = {
    "headrace memb": "headrace members",
    "headrace job li": "headrace job list",
    "headrace job ls --everyw": "headrace job ls --everywhere",
    "headrace queues sh": "headrace queues show",
    "headrace --json --node 7421 job li": "headrace --json --node 7421 job list",
    "headrace publish a --dur": "headrace publish a --durable",
    "headrace pub a -p b=1 --payload pic": "headrace pub a -p b=1 --payload picture.png",
    "headrace pub a --payload=pic": "headrace pub a --payload=picture.png",
    "headrace members --dur": "headrace members --dur",
    "headrace node --data sto": "headrace node --data store",
    "headrace job run a -- sha256s": "headrace job run a -- sha256sum",
    "headrace worker a:b --async": "headrace worker a:b --async-jobs",
}


def interactive(shell: str, home: Path) -> Terminal:
    path = f"{Path(PROGRAM).resolve().parent}:{os.environ['PATH']}"
    env = os.environ | ENVIRONMENT | {"HOME": str(home), "ZDOTDIR": str(home), "PATH": path}
    flags = ["--rcfile", ".bashrc"] if shell == "bash" else ["--no-globalrcs"]
    return Terminal([shell, *flags, "-i"], cwd=home, env=env | {"TERM": "dumb"})


@pytest.mark.parametrize("kind", SHELLS)
def test_the_tab_key_completes(kind: str, tmp_path: Path) -> None:
    shell, script, setup = SHELLS[kind]
    if shutil.which(shell) is None:
        pytest.skip(f"{shell} is not installed")
    (tmp_path / script).write_text(run("completion", shell).stdout)
    (tmp_path / f".{shell}rc").write_text(setup)
    (tmp_path / "picture.png").touch()
    (tmp_path / "store").mkdir()
    (tmp_path / "story.txt").touch()
    completed = {}
    with interactive(shell, tmp_path) as terminal:
        terminal.stdout.wait_for_match("ready:")
        for typed in COMPLETIONS:
            terminal.type(f"{typed}\t\x14")
            completed[typed] = re.search("<<(.*)>>", terminal.stdout.line_with(">>"))[1].rstrip(
                " /"
            )
    assert completed == COMPLETIONS


def test_another_shell_is_refused() -> None:
    assert "bash or zsh" in complaint("completion", "fish", code=2)
