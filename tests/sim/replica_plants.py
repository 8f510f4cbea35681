"""replica_plants.py ROOT OUT: write a program with core/replica and mistakes planted in it.

The program runs the scenario `raft` with one mistake after the other, and fails unless a seed finds
each one. In a replacement, `@` is true while that mistake is made, and `$` is the original text.
"""

import pathlib
import sys

ACCEPT = "self_.promise(from, head.from, AppendReply{append.serial, true, append.previous, index});"
VOTE = "self_.promise(from, head.from, reply);"
MAY_CHANGE = "if (auto may = may_change(); !may) return may;"
PLANTS = {
    "acknowledging before the sync": {ACCEPT: f"if (@) {ACCEPT.replace('promise', 'send')} else $"},
    "voting before the sync": {VOTE: f"if (@) {VOTE.replace('promise', 'send')} else $"},
    "leading before the sync": {"self_.synced_term == self_.ballot.term": "(@ || $)"},
    "a shorter log wins": {
        "const bool up_to_date =": "$ @ ? request.last_term >= self_.log.last_term() :"
    },
    "counting entries of an earlier term": {"index >= first_": "@ || $"},
    "opening before the log is applied": {"self_.readable < first_": "(!@ && $)"},
    "two membership changes at once": {
        f"{MAY_CHANGE}\n  next.members.push_back": "if (!(@ && lease())) $",
        f"{MAY_CHANGE}\n  Config next": "if (!(@ && lease())) $",
    },
    "an empty disk votes": {
        "for_me && !self_.is_blank()": "@ || ($)",
        "member->replica != head.from": "(!@ && $)",
    },
    "an incomplete copy stands": {
        "if (pages_->next) {": "if (@ && sent_ > 0) pages_->next = {}; $"
    },
    "a copy lacks the entries of its own time": {
        "if (replayed_ == end_->index) {": "if (@) replayed_ = end_->index; $"
    },
    "no lease: the primary goes on": {"return confirmed == kNever": "if (@) return kNever; $"},
    "no lease: the voters do not wait": {"const bool protects_lease =": "$ !@ &&"},
    "a late host counts": {"!is_late(host);": "(@ || !is_late(host));"},
    "an unreached host counts": {"std::ranges::none_of(chosen, is_unreached)": "(@ || $)"},
    "a recovery compares lengths": {"LogEnd{view.last_term,": "LogEnd{@ ? 0 : view.last_term,"},
    "a wrong clock leads": {
        "if (had_wrong_clock_ || !self_": "if (@ || had_wrong_clock_ || !self_"
    },
    "a primary that cannot commit stays": {"primary_->cannot_commit()": "!@ && $"},
    "histories are not compared": {"const auto own_id =": "if (@) return false; $"},
}
HEAD = """
#include <iostream>
#include <string_view>

#include "tools/sim/replicas/run.h"

static std::string_view mistake;
"""
MAIN = """
// The simulator's own checks must find each mistake, so this program has no invariants.
void headrace::replica::Replica::invariants() const {}

int main() {
  constexpr std::uint64_t kSeeds = 10'000;
  int missed = 0;
  for (const char* name : {NAMES}) {
    mistake = name;
    std::string broken;
    std::uint64_t seed = 0;
    while (broken.empty() && seed < kSeeds) broken = headrace::sim::raft::run(++seed).broken;
    mistake = {};
    const bool found = !broken.empty() && headrace::sim::raft::run(seed).broken.empty();
    missed += found ? 0 : 1;
    std::cout << name << ": seed " << seed << ": " << (found ? broken : "NOT FOUND") << std::endl;
  }
  return missed;
}
"""

root, out = map(pathlib.Path, sys.argv[1:])
sources = sorted((root / "core/replica").glob("*.cc"))
text = "".join(source.read_text() for source in sources if source.name != "invariants.cc")
for name, changes in PLANTS.items():
    for old, new in changes.items():
        if text.count(old) != 1:
            sys.exit(f"{name}: {old!r} occurs {text.count(old)} times in core/replica, not once")
        text = text.replace(old, new.replace("@", f'(mistake == "{name}")').replace("$", old))
out.write_text(HEAD + text + MAIN.replace("NAMES", ", ".join(f'"{name}"' for name in PLANTS)))
