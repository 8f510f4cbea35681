"""plants.py ROOT OUT: a program of the stream's sources that makes one mistake after the other.

It fails unless stream_world finds each. `@` says whether the mistake is being made.
"""

import pathlib
import sys

SOURCES = ["line", "line_rows", "line_shelves", "lines", "marks", "recent_ids", "stream", "uptime"]
MARK = "  put_row(batch, key(kMarkRow), mark);"
PLANTS = {
    "no predecessor check": ("rows.before != end.mark", "$ && !(@ && rows.skip == 0)"),
    "none for a skip": ("rows.before != end.mark", "$ && !(@ && rows.skip > 0)"),
    "sent before the sync": ("synced_, bound_", "@ ? written_ : $"),
    "acked before the sync": ("std::exchange(wrote_, false) ?", "@ ? After{} : $"),
    "mark ahead of its row": (
        MARK,
        "if (@) { put_row(turn.batch(Level::kDisk), key(kMarkRow), mark);"
        " turn.batch_with_room(Level::kDisk, limits::kCommitBytes); } $",
    ),
    "no epoch": ("lives_[head().tail] =", "$ @ ? 1 :"),
    "any refusal is charged": ("refusal->round == round_", "(@ || $)"),
    "skips are not told": ("range.last > end.settled", "!@ && $"),
    "DEAD without an answer": (
        "  if (told_.window == 0) return;",
        "if (@ && head().front.doomed && !row(head().done + 1).empty())"
        " pass(turn, RowState::kDead); $",
    ),
    "retried ids forgotten": ("!again ||", "@ || $"),
    "acks not counted": ("ack.counter <= told_.counter", "!@ && $"),
    "marks forgotten": ("  return walked;\n}\n\nvoid Marks::put", "if (@) ends_.clear(); $"),
    "numbers anew after a drop": (
        "  if (head_.tail == 0) put_row(",
        "if (@ && head_.drop_to == head_.tail && head_.stream.acked == head_.tail)"
        " head_.tail = head_.done = head_.drop_to = head_.stream.acked = written_ = sealed_ ="
        " synced_ = 0; $",
    ),
    "ids forgotten": ("void RecentIds::write(WriteBatch& batch) {", "$ if (@) changed_.clear();"),
    "passed numbers taken": ("rows.before.number < end.past.passed_in(rows.epoch)", "!@ && $"),
}
OF_THE_WORLD = ["no sync at the opening"]  # which stands in for the Peer
MAIN = """
// The world's own checks must find each mistake, so this program has no invariants.
void headrace::outbox::Lines::invariants() const {}
void headrace::outbox::Stream::invariants() const {}
void headrace::outbox::Marks::invariants() const {}

int main() {
  int missed = 0;
  for (const char* name : {NAMES}) missed += headrace::outbox::finds(name) ? 0 : 1;
  return missed;
}
"""

root, out = map(pathlib.Path, sys.argv[1:])
text = "".join((root / f"core/outbox/{name}.cc").read_text() for name in SOURCES)
for name, (old, new) in PLANTS.items():
    assert text.count(old) == 1, f"{name}: {old!r} stands {text.count(old)} times in core/outbox"
    text = text.replace(old, new.replace("@", f'(mistake == "{name}")').replace("$", old))
names = ", ".join(f'"{name}"' for name in [*PLANTS, *OF_THE_WORLD])
head = '#include "tests/unit/outbox/stream_world.h"\n'
out.write_text(head + text + MAIN.replace("NAMES", names))
