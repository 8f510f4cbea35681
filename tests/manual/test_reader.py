"""The reader of the other tests notices each kind of mistake in a page."""

import pytest
import terminal
from page import blocks

RIGHT = """
```python
# wait.py
import signal, sys
print("waiting", flush=True)
try:
    signal.pause()
except KeyboardInterrupt:
    sys.exit("interrupted")
```
<!-- terminal: 1 -->
<!-- machine: 2 -->
```console
$ python wait.py
waiting
```
```console
$ word=0123456789abcdef0123456789abcdef
$ echo job $word \\
    on $(hostname); seq 3
job ffffffffffffffffffffffffffffffff on ...1
...
3
```
<!-- terminal: 1 -->
<!-- machine: 2 -->
```console
^C
interrupted
```
```console
$ headrace keygen hall --protect 2>/dev/null
New passphrase of the authority:
The same passphrase again:
...
$ headrace keygen yard
Passphrase of the authority:
Wrote the credential 'yard' ...
...
```
```console
$ read -p 'Continue? [Y/n] ' answer; echo "got $answer"
Continue? [Y/n] y
got y
```
```python
number = 6
```
```python
print(number * 7)
```
```text
42
```
"""

WRONG = {
    "```console\n$ echo a\nb\n```": "but it printed",
    "```console\n$ seq 2\n1\n```": "but it printed",
    "```console\n$ false\n```": "exit code 1",
    "```console\n$ headrace keygen hall --protect &>/dev/null\n```": "New passphrase",
    "<!-- fails -->\n```console\n$ true\n```": "no command failed",
    "<!-- terminal: 1 -->\n```console\n$ echo a\nb\n```": "but it printed",
    "<!-- terminal: 1 -->\n```console\n$ sleep 60\nready\n```": "waited in vain",
    "```console\n$ echo 'a (" + "0" * 32 + ") at b is dead: it has crashed'\n```": "kills 0",
    "```python\n1 / 0\n```": "ZeroDivisionError",
    "```python\nprint(1)\n```": "does not show this output",
    "```python\nprint(1)\n```\n```text\n2\n```": "waited in vain",
    "```python\n# lonely.py\n```\n```text\nlonely\n```": "nothing runs",
    "```cpp\nint main() {}\n```": "name the file",
    "<!-- tested by: tests/none.py -->\n```sh\nls\n```": "no such test",
    "<!-- skip -->\n```sh\nls\n```": "unknown directive",
}


def test_a_right_page_passes(reader):
    reader.follow(blocks(RIGHT))


@pytest.mark.parametrize("page", WRONG)
def test_a_wrong_page_fails(reader, page, monkeypatch):
    if WRONG[page] == "waited in vain":
        monkeypatch.setattr(terminal, "PATIENCE", 1)
    with pytest.raises(AssertionError, match=WRONG[page]):
        reader.follow(blocks(page))
