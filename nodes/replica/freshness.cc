#include "nodes/replica/freshness.h"

namespace headrace::hosting {
namespace {

constexpr Millis kCommitPointEvery{500};
constexpr Millis kLastWriteEndsWithin{200};

}  // namespace

Freshness::~Freshness() { task_thread_.close(kLastWriteEndsWithin); }

// A link that returns first delivers old heartbeats, whose commit points are older than they seem.
// So reaching a point proves only that the replica was fresh at the time of the previous point.
void Freshness::follow(const Now& now, const replica::Replica& replica) {
  const replica::Context& context = replica.context();
  if (awaited_ && replica.applied() >= awaited_->index) {
    // A new primary knows what earlier terms have committed only after a commit in its own term.
    const bool is_complete = context.log.contains(awaited_->index, awaited_->term);
    if (is_complete && previous_at_ != MonoTime::min())
      write(now.wall - std::chrono::ceil<Micros>(now.mono - previous_at_));
    previous_at_ = awaited_->at;
    awaited_.reset();
  }
  const auto lease = replica.lease();
  const auto latest =
      lease ? replica::CommitPoint{now.mono, replica.committed(), lease->term} : context.announced;
  if (!awaited_ && latest.at >= previous_at_ + kCommitPointEvery) awaited_ = latest;
}

void Freshness::reset() {
  awaited_.reset();
  previous_at_ = MonoTime::min();
}

// After a failure the recorded time stays older than the truth, which is safe.
void Freshness::write(WallTime time) {
  if (!writing_->exchange(true)) {
    task_thread_.add([directory = directory_, time, writing = writing_] {
      directory.note_fresh_at(time);
      *writing = false;
    });
  }
  static_cast<void>(task_thread_.start());
}

}  // namespace headrace::hosting
