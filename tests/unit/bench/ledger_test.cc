#include "tools/bench/jobs/ledger.h"

#include <catch2/catch.hpp>
#include <map>

using namespace headrace;
using namespace headrace::bench;

namespace {

// An owner whose jobs do what the test says.
struct Owner {
  std::map<JobId, JobInfo> jobs;

  JobInfo& job(std::uint64_t number) { return jobs[JobId::from_halves(0, number)]; }
  void end(std::uint64_t number, int result, Micros after) {
    job(number).state = JobState::kSucceeded;
    job(number).result.emplace(result);
    job(number).finished = job(number).added + after;
  }
  // With three jobs, the first numbered 1.
  Ledger ledger() {
    Ledger ledger(
        [this](const JobSpec&) -> Result<JobId> {
          const auto id = JobId::from_halves(0, jobs.size() + 1);
          jobs[id].id = id;
          return id;
        },
        [this](const JobId& id) -> Result<JobInfo> {
          if (jobs.count(id) == 0) return fail(Code::kNotFound, "no such job");
          return jobs[id];
        });
    for (int i = 0; i < 3; ++i) REQUIRE(ledger.add({}));
    return ledger;
  }
};

}  // namespace

TEST_CASE("jobs that all end once pass, and the slowest is known") {
  Owner owner;
  auto ledger = owner.ledger();
  owner.end(1, 10, Micros{100});
  owner.end(3, 30, Micros{200});
  CHECK_FALSE(ledger.read_on().value());
  owner.end(2, 20, Micros{300});
  CHECK(ledger.read_on().value());
  CHECK(ledger.slowest() == Micros{300});
  CHECK(ledger.audit());
}

TEST_CASE("a job that never ends, fails or is forgotten is lost, and a second outcome is seen") {
  Owner owner;
  auto ledger = owner.ledger();
  for (int i = 1; i <= 3; ++i) owner.end(static_cast<std::uint64_t>(i), i, Micros{1});
  REQUIRE(ledger.read_on().value());
  std::string found = "of 3 jobs 1 were lost and 0 had two outcomes";
  SECTION("not ended") { owner.job(1).state = JobState::kActive; }
  SECTION("failed") { owner.job(2).state = JobState::kGivenUp; }
  SECTION("forgotten") { owner.jobs.erase(JobId::from_halves(0, 3)); }
  SECTION("ended again") {
    owner.end(2, 20, Micros{1});
    found = "of 3 jobs 0 were lost and 1 had two outcomes";
  }
  const auto audit = ledger.audit();
  REQUIRE_FALSE(audit);
  CHECK(audit.error().message == found);
}
