#include "core/job/job_owner.h"

#include <algorithm>

namespace headrace::job {

JobOwner::JobOwner(Random& random, OwnerConfig config, Ended ended)
    : random_(random),
      config_(std::move(config)),
      ended_(std::move(ended)),
      journal_(config_.options.retention),
      queues_(config_.options.queues),
      at_hand_(queues_, unstored_, config_.options.bytes_at_hand, [this] { dispatcher_.resume(); }),
      by_wall_(config_.options.timers),
      by_store_clock_(config_.options.timers) {}

Result<void> JobOwner::open(Turn& turn, const Snapshot& snapshot) {
  JobReader reader(snapshot);
  bool nameless = false;
  const Journal::Found found{[&](LaneNumber lane, std::string_view topic, std::uint8_t priority) {
                               queues_.restore(lane, topic, priority);
                               nameless |= topic.empty();
                             },
                             [&](const Standing& job) { restore(turn, reader, job); }};
  if (auto opened = journal_.open(turn, snapshot, config_.self, found); !opened) return opened;
  queues_.restored();
  if (nameless) {
    turn.note("a power loss took the names of topics, and left jobs of theirs: these are kept, listed without a "
              "topic, and never run; add them again, under new ids");
  }
  std::vector<std::uint64_t> running;
  for (const auto& [whose, lease] : recovered_) running.push_back(whose.second);
  if (auto swept = journal_.sweep(turn, snapshot, running); !swept) return swept;

  const StoreId& store = journal_.numbers().store();
  // The chance in it is for copies of the files, which begin the same view once more.
  life_ = (store.high() & ~0ULL << 32) | random_.next() >> 32 | 1;
  for (QueueNumber queue = 0; queue < queues_.size(); ++queue) {
    window_names_.push_back(queues_.name(queue) + (store.raw() == config_.self.raw() ? "" : "@" + store.hex()));
  }
  on_restarted(turn, config_.self, config_.incarnation);
  check_leases(turn);
  return {};
}

void JobOwner::restore(Turn& turn, JobReader& reader, const Standing& job) {
  Lane* lane = queues_.find(job.lane);
  JobPtr whole;
  if (lane == nullptr || job.dispatch) {
    auto read = reader.job(job.number);
    if (!read) turn.note(read.error().message);  // one that cannot be read must not stop the others
    whole = read.value_or(nullptr);
  }
  if (lane == nullptr) {
    lane = &queues_.restore(job.lane, whole ? whole->topic : "", whole ? whole->priority : 0);
    if (whole) Journal::put_lane(turn, lane->number, lane->topic, lane->priority);
  }
  if (job.dispatch && whole) {
    ++lane->unfinished;
    ++lane->running;
    Bytes().swap(whole->params);
    recovered_[{job.dispatch->consumer, job.number}] = turn.mono + kLease;
    active_.emplace(job.number, Active{std::move(whole), job.number, Stage::kRecovered});
  } else if (job.due && job.delayed(turn.wall, journal_.time(turn))) {
    ++lane->unfinished;
    delay(turn, job, true);
  } else {
    queues_.restore_waiting(job.lane, job.number);
  }
}

void JobOwner::end_turn(Turn& turn) {
  dispatcher_.serve([&](Feed& feed, Lane& lane, Window& window) { return dispatch(turn, feed, lane, window); });
  let_leave(turn);
  dispatcher_.end_turn(turn);
  flush_answers(turn);
  journal_.end_turn(turn);
  queues_.forget_idle([&](const Lane& lane) {
    if (lane.stored) Journal::erase_lane(turn, lane.number);
  });
  unstored_.forget_ids(turn.mono);
  at_hand_.end_turn(turn);
  lookups_.end_turn(turn, viewpoint(turn));
}

void JobOwner::tick(Turn& turn) {
  if (dispatcher_.tick(turn.mono) || next_lease_ <= turn.mono) check_leases(turn);
  wake_delayed(by_wall_, turn.wall.time_since_epoch());
  wake_delayed(by_store_clock_, journal_.time(turn));
}

MonoTime JobOwner::next_timer(const Now& now) const {
  return std::min({next_lease_, dispatcher_.next_timer(now.mono), journal_.next_timer(now), at_hand_.next_timer(),
                   next_wake(by_wall_, now.mono, now.wall.time_since_epoch()),
                   next_wake(by_store_clock_, now.mono, journal_.time(now))});
}

JobPtr JobOwner::find_unstored(const JobId& id) const {
  const auto number = unstored_.number_of(id);
  auto job = unstored_.find(number != 0 ? number : journal_.numbers().number_in(id));
  return job && job->id == id ? job : nullptr;
}

bool JobOwner::surely_runs(const JobId& id) const {
  const auto at = active_.find(journal_.numbers().number_in(id));
  return at != active_.end() && at->second.job->id == id;
}

void JobOwner::look(Turn& turn, const JobId& id, Seen seen) {
  if (const auto job = find_unstored(id)) return seen(to_info(*job, viewpoint(turn)));
  lookups_.ask({Lookups::Depth::kInfo, journal_.numbers().number_in(id), id},
               [id, seen = std::move(seen)](Turn&, Result<Lookups::Found> found) {
                 if (!found) return seen(fail(found.error()));
                 if (found->info) return seen(std::move(*found->info));
                 seen(fail(Code::kNotFound, "there is no job " + id.hex() +
                                                " here: it was never added, or ended longer ago than its "
                                                "owner keeps results (keep_results; of level memory "
                                                "the newest 10,000)"));
               });
}

void JobOwner::find(Turn& turn, Search search) {
  search.done = [this, filter = search.filter, done = std::move(search.done)](Turn& later,
                                                                              Result<std::vector<JobInfo>> rows) {
    if (rows) {
      const auto middle = static_cast<std::ptrdiff_t>(rows->size());
      for (auto& row : find_in_memory(later, filter)) rows->push_back(std::move(row));
      std::inplace_merge(rows->begin(), rows->begin() + middle, rows->end(), [&](const auto& a, const auto& b) {
        return filter.newest ? a.number > b.number : a.number < b.number;
      });
      if (rows->size() > filter.limit) rows->resize(filter.limit);
    }
    done(later, std::move(rows));
  };
  job::search(turn, journal_.chapters(), viewpoint(turn), std::move(search));
}

std::vector<JobInfo> JobOwner::find_in_memory(const Now& now, const JobFilter& filter) const {
  return unstored_.list(filter, viewpoint(now));
}

JobOwner::Counts JobOwner::counts() const {
  Counts counts = counts_;
  counts.active = active_.size();
  counts.waiting = queues_.waiting();
  counts.lanes = queues_.lanes();
  counts.timers = by_wall_.timers() + by_store_clock_.timers();
  counts.bytes_at_hand = at_hand_.memory();
  return counts;
}

}  // namespace headrace::job
