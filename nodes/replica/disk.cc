#include "nodes/replica/disk.h"

#include <sodium.h>

#include "core/base/reason.h"
#include "core/job_store/mend.h"
#include "core/replica/founding.h"
#include "core/store/file_check.h"
#include "core/store/repair.h"
#include "nodes/replica/boot_clock.h"
#include "nodes/replica/gaps.h"

namespace headrace::hosting {

std::optional<std::string> damage_in(const Error& error) {
  if (error.reason != Reason::kDamaged) return {};
  // The advice does not apply to a replica.
  return error.message.substr(0, error.message.rfind(kAfterDamage));
}

std::uint64_t random_seed() {
  std::uint64_t seed = 0;
  randombytes_buf(&seed, sizeof seed);
  return seed;
}

Result<void> Disk::open_store(const std::filesystem::path& path,
                              std::optional<HeldStore>& held) const {
  auto store = LevelDbStore::open(path, options_);
  if (!store) return fail(store.error());
  held.emplace(std::move(*store));
  return {};
}

Result<Disk::Opened> Disk::open(const runtime::Storage::Reports& reports) {
  if (auto settled = directory_.settle(); !settled) return fail(settled.error());
  const auto there = directory_.has_replica();
  if (!there) return fail(there.error());
  if (!*there) return Opened{};
  if (auto damage = directory_.damage()) return Opened{.damage = std::move(*damage)};
  auto opened = open_replica(reports);
  if (opened) return opened;
  close();
  const auto damage = damage_in(opened.error());
  return damage ? damaged(*damage) : opened;
}

Result<Disk::Opened> Disk::open_replica(const runtime::Storage::Reports& reports) {
  if (auto held = open_store(directory_.replica(), replica_); !held) return fail(held.error());
  LevelDbStore& store = *replica_.value().store;
  auto machine = std::make_shared<replica::Replica>(
      replica::Options{.host = host_, .place = directory_.place(), .seed = random_seed()});
  const auto loaded =
      store.snapshot().and_then([&](const auto& rows) { return machine->open(boot_now(), *rows); });
  if (!loaded) {
    const Error& error = loaded.error();
    if (error.reason == Reason::kIoFailed || error.reason == Reason::kNoDescriptors)
      return fail(error);
    return damaged(damage_in(error).value_or(error.message));
  }
  directory_.note_fresh_at({});
  auto& commits =
      commits_.emplace(store, reports.committed, [&store] { return store.look_at_disk(); });
  auto& reads = reads_.emplace(store, reports.read, reports.failed);
  return commits.start().and_then([&] { return reads.start(); }).map([&] {
    return Opened{
        std::move(machine), &store, &commits, &reads, {}, directory_.damaged_row().value_or("")};
  });
}

Result<Disk::Opened> Disk::damaged(const std::string& why) {
  close();
  return directory_.mark_damaged(why).map([&] { return Opened{.damage = why}; });
}

void Disk::close() {
  reads_.reset();
  commits_.reset();
  replica_.reset();
  staging_.reset();
}

Result<void> Disk::write_copy(const replica::CopyWrite& write) {
  if (!write.first && !copy_is_complete_) return fail(copy_is_complete_.error());
  auto written = write_staging(write);
  if (!written) {
    discard_copy();
    written.error().message.insert(0, "cannot write a copy of the set's data: ");
  }
  copy_is_complete_ = written.map([&] { return write.last; });
  return written;
}

Result<void> Disk::write_staging(const replica::CopyWrite& write) {
  if (write.first) {
    staging_.reset();
    if (auto empty = directory_.discard_staging(); !empty) return empty;
    if (auto opened = open_store(directory_.staging(), staging_); !opened) return opened;
  }
  if (!staging_) return fail(Code::kStore, "the beginning of the copy has been discarded");
  LevelDbStore& store = *staging_->store;
  if (auto written = store.write(write.batch, write.last); !written) return written;
  // A copy must not use up the reserve, which the host's own store needs too.
  return store.room() ? Result<void>{} : fail(Code::kFull, "the disk is full");
}

void Disk::discard_copy() {
  staging_.reset();
  static_cast<void>(directory_.discard_staging());  // The next opening tries again.
}

std::optional<replica::Config> Disk::stored_config() const {
  if (!directory_.settle() || !directory_.has_replica().value_or(false)) return {};
  std::optional<HeldStore> held;
  auto row =
      open_store(directory_.replica(), held)
          .and_then([&] { return held.value().store->snapshot(); })
          .and_then([](const auto& rows) { return replica::get_row<replica::ConfigRow>(*rows); });
  if (!row || row->config.find(host_) == nullptr) return {};
  return std::move(row->config);
}

Result<bool> Disk::finish_copy() {
  auto complete = std::exchange(copy_is_complete_, false);
  if (!complete || !*complete) return complete;
  return directory_.swap_in(false).map([] { return true; });
}

Result<void> Disk::found(const std::string& name, std::vector<replica::Member> hosts) {
  if (auto settled = directory_.settle(); !settled) return settled;
  if (auto opened = open_store(directory_.staging(), staging_); !opened) return opened;
  Random random(random_seed());
  const auto config = replica::found_set(*staging_.value().store, random, name, std::move(hosts));
  close();
  if (!config) return fail(config.error());
  return directory_.swap_in(true);
}

Result<std::string> Disk::recover(const replica::Member& host,
                                  const std::optional<replica::Config>& remembered) {
  if (auto settled = directory_.settle(); !settled) return fail(settled.error());
  Random random(random_seed());
  const auto restart = [&](Store& store) {
    return replica::recover_set(store, random, host, runtime::wall_now(), remembered)
        .map([](const replica::Config&) {});
  };
  const auto found = survey(directory_.replica());
  if (!found) return fail(found.error());
  if (found->sound() && !directory_.damage() && !directory_.damaged_row()) {
    const auto done = open_store(directory_.replica(), replica_).and_then([&] {
      return restart(*replica_.value().store);
    });
    close();
    return done.map([] { return std::string(); });
  }
  // The log's entries refer to the rows as they were, so the job rows are repaired last.
  job::RepairResult jobs;
  const auto repaired =
      repair(directory_.replica(), directory_.staging(), false, [&](Store& copy, bool was_sound) {
        WriteBatch gaps;
        allow_gaps(gaps);
        return restart(copy)
            .and_then([&] { return copy.write(gaps, true); })
            .and_then([&] { return job::mend_copy(copy, was_sound); })
            .map([&](const auto& counts) { jobs = counts; });
      });
  if (!repaired) return fail(repaired.error());
  return directory_.swap_in(true).map([&] {
    return "the replica was repaired first, so jobs may be missing or run again (unfinished "
           "jobs: " +
           std::to_string(jobs.unfinished) +
           ", without a payload: " + std::to_string(jobs.without_payload) +
           ", known to be lost: " + std::to_string(jobs.lost) + ")";
  });
}

}  // namespace headrace::hosting
