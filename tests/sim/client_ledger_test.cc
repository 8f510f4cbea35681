// The checks of a client's adds, with faults that are written straight to the shadows of two disks.
#include "tools/sim/checks/client_ledger.h"

#include <array>
#include <catch2/catch.hpp>

#include "core/job_store/segment.h"
#include "core/store/keys.h"
#include "core/store/record.h"

namespace headrace::sim {
namespace {

// Two owners and the adds of one client.
struct ClientAdds {
  Ledger ledger{false};
  ClientLedger checks{ledger};
  std::array<Shadow, 2> disks{Shadow({}), Shadow({})};
  std::uint64_t last_number = 0;

  ClientAdds() {
    for (MachineNumber at = 0; at < disks.size(); ++at) ledger.add_machine(&disks[at], node(at));
  }

  static NodeId node(MachineNumber machine) { return NodeId::from_halves(1, machine); }
  static JobId id_of(Tag tag) { return JobId::from_halves(2, tag); }

  Tag ask() {
    const Tag tag = ledger.track({.topic = "work.a", .key = "key"}).plan.tag;
    ledger.asked(tag, 100 + tag);
    checks.asked(tag);
    return tag;
  }
  void store(MachineNumber at, Tag tag, const JobId& id, JobState state = JobState::kSucceeded) {
    job::Job job;
    job.number = ++last_number;
    job.id = id;
    job.topic = "work.a";
    job.params = params_of(tag);
    job.state = state;
    Bytes entry, row;
    encode_contents(entry, job);
    job::append_entry(row, job.number, entry);
    WriteBatch batch;
    record::put(batch, keys::contents(job.number), job::kRecordVersion, row);
    batch.append(Shadow::row_of(job));
    disks.at(at).write(batch);
    disks.at(at).sync();
  }
  Tag add(MachineNumber at, JobState state = JobState::kSucceeded) {
    const Tag tag = ask();
    store(at, tag, id_of(tag), state);
    ledger.added(tag, id_of(tag), Level::kDisk, true);
    checks.acknowledged(0, tag, id_of(tag));
    return tag;
  }
  void run(Tag tag) {
    job::HeldJob held;
    held.token = {7, tag};
    held.params = params_of(tag);
    ledger.check_company(0, held);
    ++ledger.job(tag).runs;
    ledger.run_ended(held.token, JobEnd::Kind::kOk);
  }
  bool breaks(Check check) {
    REQUIRE(ledger.holds_all());
    checks.finish();
    return !ledger.broken(check).empty();
  }
};

TEST_CASE_METHOD(ClientAdds, "a client's refused add must have no row and no run") {
  const Tag tag = ask();
  ledger.refused(tag);
  CHECK_FALSE(breaks(Check::kAnswers));
  SECTION("a row") { store(0, tag, id_of(tag)); }
  SECTION("a run") { run(tag); }
  CHECK(breaks(Check::kAnswers));
}

TEST_CASE_METHOD(ClientAdds,
                 "a full disk excuses the order only of open adds with different keys") {
  const bool owners_refuse = GENERATE(false, true), same_key = GENERATE(false, true);
  ledger.set_room(1, false);
  ledger.set_room(0, false);
  if (!owners_refuse) ledger.set_room(0, true);
  const Tag first = ask(), second = ask();
  if (owners_refuse) ledger.set_room(0, true);
  if (!same_key) ledger.job(second).plan.key = "other";
  for (const Tag tag : {second, first}) {
    store(0, tag, id_of(tag));
    ledger.added(tag, id_of(tag), Level::kDisk, true);
    checks.acknowledged(0, tag, id_of(tag));
  }
  CHECK(ledger.broken(Check::kClientOrder).empty() == (owners_refuse && !same_key));
  CHECK(ledger.exemptions().contains("lost refusal") == (owners_refuse && !same_key));
}

TEST_CASE_METHOD(ClientAdds, "a second job of a client's add is found under another ID") {
  const Tag tag = add(0);
  CHECK_FALSE(breaks(Check::kClientOnce));
  store(1, tag, id_of(99));
  CHECK(breaks(Check::kClientOnce));
}

TEST_CASE_METHOD(ClientAdds, "only a logged silence excuses a second copy of a job of the set") {
  const Tag earlier = add(0);
  ledger.dissolution_begins();
  const bool is_logged = GENERATE(false, true);
  if (is_logged) ledger.successor_given_up(1);
  const Tag doubled = GENERATE(false, true) ? earlier : add(0);
  ledger.job(doubled).sent_to = {0, 1};
  store(1, doubled, id_of(doubled));
  const bool is_excused = is_logged && doubled == earlier;
  CHECK(breaks(Check::kClientOnce) != is_excused);
  CHECK(ledger.exemptions().contains("silent successor") == is_excused);
}

TEST_CASE_METHOD(ClientAdds, "a set must not store a repeated add twice before its dissolution") {
  const Tag tag = add(0);
  store(0, tag, id_of(tag));
  ledger.dissolution_begins();
  CHECK_FALSE(ledger.broken(Check::kClientOnce).empty());
}

TEST_CASE_METHOD(ClientAdds, "a client's acknowledged job must not be gone at the end") {
  add(1, JobState::kQueued);
  CHECK_FALSE(breaks(Check::kClientKept));
  SECTION("the disk loses the job") { disks[1] = Shadow({}); }
  SECTION("the owner retires with the job") { ledger.retired.insert(node(1)); }
  CHECK(breaks(Check::kClientKept));
}

TEST_CASE_METHOD(ClientAdds, "the result of a client's job may stay with a retired owner") {
  add(1);
  ledger.retired.insert(node(1));
  CHECK_FALSE(breaks(Check::kClientKept));
}

TEST_CASE_METHOD(ClientAdds,
                 "a cluster queue runs a client's jobs in order if one owner took them") {
  ledger.expect_travel({.concurrency = 10});
  const MachineNumber second_owner = GENERATE(0U, 1U);
  const Tag first = add(0), second = add(second_owner);
  run(second);
  run(first);
  CHECK(ledger.broken(Check::kOrder).empty() == (second_owner == 1));
}

}  // namespace
}  // namespace headrace::sim
