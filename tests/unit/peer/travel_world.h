// A JobWorld with a second owner, for tests of jobs that change their owner.
#pragma once

#include "core/outbox/messages.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {

struct TravelWorld : JobWorld {
  TestPeer& other = add(2, true);

  TravelWorld() { meet(); }

  CallNumber begin(TestPeer& at, call::Any question) {
    const auto number = next_call();
    at.peer->ask({now.mono - at.slept, now.wall}, number, std::move(question), kNever);
    return number;
  }
  template <typename Call>
  Result<typename Call::Answer> call_at(TestPeer& at, Call question) {
    const auto number = begin(at, std::move(question));
    settle();
    REQUIRE(until([&] { return at.answers.contains(number); }));
    return at.answers.at(number).map(
        [](const Answer& answer) { return std::get<typename Call::Answer>(answer); });
  }
  template <typename Call>
  Result<Headway> headway(TestPeer& at, Call question) {
    return call_at(at, std::move(question)).map([](const Bytes& body) {
      Headway read;
      REQUIRE(call::from_bytes(body, read));
      return read;
    });
  }

  // The default queue becomes a cluster queue whose home is `owner`.
  void share(ParamSet options = {}) {
    options.set("scope", "cluster");
    set(std::move(options));
    advance(Millis{500});
  }
  JobId add_at(TestPeer& at, NewJob job = new_job()) {
    const bool repeat = job.id.has_value();
    return call_at(at, call::AddJobs{repeat, {std::move(job)}}).value().ids.at(0);
  }
  void begin_move(TestPeer& from, const TestPeer& to) {
    headway(from, call::MoveQueue{{}, "default", to.id()}).value();
  }
  bool is_home(TestPeer& at) {
    const call::MoveQueue follow{{}, "default", at.id(), false, call::MoveQueue::Step::kFollow};
    return headway(at, follow).value().awaited.empty();
  }
  void move(TestPeer& from, TestPeer& to) {
    begin_move(from, to);
    REQUIRE(until([&] { return is_home(to); }));
  }
  void start_again(TestPeer& one) {
    REQUIRE(restart(one));
    advance(Millis{3000});
  }
  static std::uint64_t unfinished(const TestPeer& at) {
    return at.peer->owner()->counts().unfinished;
  }

  // Lets so many more transfer batches through, and loses the others.
  void pass_transfers(std::size_t count) {
    loses = [count](BytesView message) mutable {
      wire::Reader in(message);
      in.array(UINT32_MAX);
      outbox::Rows rows;
      const call::Join lost_pieces = [](std::uint64_t) { return Bytes{"large"}; };
      if (static_cast<wire::Kind>(in.u64()) != outbox::Rows::kKind ||
          !outbox::read_message(in, rows, &lost_pieces) || rows.rows.empty())
        return false;
      return count == 0 || (--count, false);
    };
  }

  // The ids of the next `count` jobs that `at` runs, one after the other, from its run `first` on.
  std::vector<JobId> run(TestPeer& at, std::size_t count, std::size_t first = 0) {
    std::vector<JobId> ids;
    for (auto i = first; i < first + count && until([&] { return at.started.size() > i; }); ++i) {
      ids.push_back(at.started[i].job->id);
      finish(at, i);
    }
    return ids;
  }
};

}  // namespace headrace
