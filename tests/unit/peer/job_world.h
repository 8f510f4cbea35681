// A PeerWorld with one owner, and workers whose handlers take the time that a test says.
#pragma once

#include "core/job/owner/job_owner.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {

struct JobWorld : PeerWorld {
  TestPeer& owner = add(1, true);

  TestPeer& worker(unsigned slots = 1, std::optional<Marks> marks = {}) {
    TestPeer& one = add(peers.size() + 1, false);
    one.peer->add_consumer(now, {*TopicPattern::parse("*"), slots, marks});
    const bool whole =
        std::none_of(peers.begin(), peers.end(), [](const auto& any) { return any->cut; });
    whole ? meet() : advance(Millis{2000});
    return one;
  }

  template <typename Call>
  Result<typename Call::Answer> request(Call question) {
    const auto number = next_call();
    owner.peer->ask(now, number, std::move(question), kNever);
    settle();
    REQUIRE(until([&] { return owner.answers.contains(number); }));
    return owner.answers.at(number).map(
        [](const Answer& answer) { return std::get<typename Call::Answer>(answer); });
  }
  void set(ParamSet options, std::string queue = "default") {
    request(call::ChangeQueue{.name = std::move(queue), .options = std::move(options)}).value();
  }
  std::vector<JobId> add_jobs(std::size_t count, const NewJob& job = new_job()) {
    return request(call::AddJobs{false, std::vector(count, job)}).value().ids;
  }
  JobInfo info(const JobId& id) { return request(call::GetJob{id}).value(); }
  std::uint64_t count(JobState state) {
    return request(call::FindJobs{{state}, {JobQuery::Detail::kCount}}).value().count;
  }

  // In steps, each worker with one slot. Gives when each of its runs ended, by worker.
  using Takes = std::function<Millis(const TestPeer&, const job::HeldJob&)>;
  std::map<const TestPeer*, std::vector<Millis>> work(Millis span, Millis step,
                                                      const Takes& takes) {
    std::map<const TestPeer*, std::vector<Millis>> ends;
    for (Millis time = step; time <= span; time += step) {
      for (auto& one : peers)
        slots_[one.get()].spent += slots_[one.get()].next < one->started.size() ? step : Millis{};
      advance(step);
      for (auto& one : peers) {
        auto& [next, spent] = slots_[one.get()];
        if (next == one->started.size() || spent < takes(*one, *one->started[next].job)) continue;
        one->peer->on_job_ended(now, one->started[next++].run, {}, std::exchange(spent, {}));
        ends[one.get()].push_back(time);
      }
      settle();
    }
    return ends;
  }

 private:
  struct Slot {
    std::size_t next = 0;
    Millis spent{};
  };
  std::map<const TestPeer*, Slot> slots_;
};

}  // namespace headrace
