// Writes jobs as release 0.1 did, with one row for each job. Can also interrupt the upgrade of such
// a store at any commit.
#pragma once

#include "core/job_store/rows.h"
#include "core/store/meta.h"

namespace headrace::sim {

inline void put_format1(WriteBatch& batch, const job::Job& job, std::uint32_t topic) {
  namespace old = keys::format1;
  Bytes body;
  wire::Writer out(body);
  const auto put = [&](BytesView key) { record::put(batch, key, 1, std::exchange(body, {})); };
  const auto time = [&](const std::optional<WallTime>& when) {
    when ? out.time(*when) : out.nil();
  };
  const bool apart = job.payload.size() > 4096;
  out.array(21).id(job.id).boolean(job.foreign_id).u64(1).u64(topic).u64(job.priority);
  out.u64(static_cast<std::uint64_t>(job.level))
      .u64(job.attempts)
      .u64(job.deliveries)
      .u64(job.max_attempts);
  out.time(job.added);
  time(job.due);
  out.bin(job.params)
      .bin(apart ? BytesView{} : job.payload)
      .u64(job.payload.size())
      .array(job.errors.size());
  for (const auto& error : job.errors) out.bin(error);
  out.array(2)
      .u64(job.answered.life)
      .u64(job.answered.number)
      .u64(static_cast<std::uint64_t>(job.state));
  job.consumer ? out.id(*job.consumer) : out.nil();
  out.array(2);
  time(job.started);
  time(job.finished);
  out.bin(job.result).bin(job.error);
  put(keys::Key(old::kJob).u64(job.number));
  if (apart) record::put(batch, keys::payload(job.number), 1, job.payload);
  if (job.foreign_id) job::put_number(batch, keys::job_id(job.id), job.number);
  if (const auto& to = job.dispatch) {
    out.array(7).u64(to->token.life).u64(to->token.number).id(to->consumer);
    out.u64(to->consumer_incarnation)
        .u64(to->consumer_number)
        .u64(to->deliveries)
        .time(to->started);
    put(keys::Key(old::kActive).u64(job.number));
  } else {  // The upgrade looks only at the first byte of an index row's key.
    put(keys::Key(is_terminal(job.state) ? old::kHistory
                  : job.due              ? old::kDelayed
                                         : old::kReady)
            .u64(job.number));
  }
  out.text(job.topic);
  put(keys::Key(old::kTopic).u32(topic));
  job::put_number(batch, old::job_numbers(), job.number + (1 << 20));
  meta::set_format_version(batch, 1);
}

// A store whose process ends after a given number of writes.
class ShortLived final : public Store {
 public:
  ShortLived(Store& store, std::uint64_t writes) : store_(store), left_(writes) {}

  Result<void> write(const WriteBatch& batch, bool sync) override {
    if (left_ == 0) return fail(Code::kStore, "the process has ended");
    --left_;
    return store_.write(batch, sync);
  }
  Result<std::unique_ptr<Snapshot>> snapshot() override { return store_.snapshot(); }
  Result<StoreStats> stats() override { return store_.stats(); }
  bool room() const override { return store_.room(); }

 private:
  Store& store_;
  std::uint64_t left_;
};

}  // namespace headrace::sim
