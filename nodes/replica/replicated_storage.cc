#include "nodes/replica/replicated_storage.h"

#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include "core/base/reason.h"
#include "core/store/record.h"
#include "nodes/replica/disk.h"

namespace headrace::hosting {
namespace {

void report_failed_read(LeadershipPeriod& leadership, const Error& error) {
  // A lack of descriptors says nothing about the files, so the set's node only starts again.
  if (error.reason == Reason::kNoDescriptors) return leadership.end();
  leadership.found_damage(damage_in(error).value_or(error.message));
}

void check_seal(LeadershipPeriod& leadership, BytesView value) {
  if (!record::open(value)) leadership.found_damage("a stored record has a wrong checksum");
}

class WatchedCursor final : public Cursor {
 public:
  WatchedCursor(LeadershipPeriod& leadership, std::unique_ptr<Cursor> rows)
      : leadership_(leadership), rows_(std::move(rows)) {}
  // Not every reader checks status() after its scan.
  ~WatchedCursor() override { static_cast<void>(status()); }

  void seek(BytesView key) override { rows_->seek(key); }
  void seek_before(BytesView key) override { rows_->seek_before(key); }
  bool valid() const override { return rows_->valid(); }
  void next() override { rows_->next(); }
  void previous() override { rows_->previous(); }
  BytesView key() const override { return rows_->key(); }
  BytesView value() const override {
    check_seal(leadership_, rows_->value());
    return rows_->value();
  }
  Result<void> status() const override {
    auto status = rows_->status();
    if (!status) report_failed_read(leadership_, status.error());
    return status;
  }

 private:
  LeadershipPeriod& leadership_;
  const std::unique_ptr<Cursor> rows_;
};

class WatchedSnapshot final : public Snapshot {
 public:
  WatchedSnapshot(LeadershipPeriod& leadership, std::unique_ptr<Snapshot> rows)
      : leadership_(leadership), rows_(std::move(rows)) {}

  Result<std::optional<Bytes>> get(BytesView key) const override {
    auto value = rows_->get(key);
    if (!value) {
      report_failed_read(leadership_, value.error());
    } else if (const auto& found = *value) {
      check_seal(leadership_, *found);
    }
    return value;
  }
  std::unique_ptr<Cursor> cursor() const override {
    return std::make_unique<WatchedCursor>(leadership_, rows_->cursor());
  }
  bool is_behind() const override { return rows_->is_behind(); }

 private:
  LeadershipPeriod& leadership_;
  const std::unique_ptr<Snapshot> rows_;
};

class ReplicatedStore final : public Store {
 public:
  ReplicatedStore(LeadershipPeriod& leadership, Store& replica)
      : leadership_(leadership), replica_(replica) {}

  Result<void> write(const WriteBatch& batch, bool /*sync*/) override {
    return leadership_.write(batch);
  }
  Result<std::unique_ptr<Snapshot>> snapshot() override {
    auto rows = leadership_.await_applied().and_then([this] { return replica_.snapshot(); });
    if (!rows) return rows;
    return std::make_unique<WatchedSnapshot>(leadership_, std::move(*rows));
  }
  Result<StoreStats> stats() override { return replica_.stats(); }
  bool room() const override { return leadership_.has_room(); }
  // A replica stores each write in its log too. Only the primary's disk is known here.
  std::uint64_t spare_bytes() const override { return replica_.spare_bytes() / 2; }

 private:
  LeadershipPeriod& leadership_;
  Store& replica_;
};

class ReplicatedStorage final : public runtime::Storage {
 public:
  ReplicatedStorage(LeadershipPeriod& leadership, Store& replica)
      : leadership_(leadership), store_(leadership, replica) {}
  ~ReplicatedStorage() override { leadership_.report_to({}); }

  Result<void> start(Reports reports) override {
    leadership_.report_to(std::move(reports.committed));
    reads_ = std::make_unique<runtime::ReadThread>(store_, reports.read, reports.failed);
    searches_ = std::make_unique<runtime::ReadThread>(store_, reports.read, reports.failed);
    return reads_->start("hr-read").and_then([this] { return searches_->start("hr-find"); });
  }
  Store& store() override { return store_; }
  void metrics(MetricList& /*out*/) const override {}  // The hosts describe their replicas.
  void submit(std::vector<Commit> commits) override { leadership_.submit(std::move(commits)); }
  runtime::ReadThread& reads() override { return *reads_; }
  runtime::ReadThread& searches() override { return *searches_; }

 private:
  LeadershipPeriod& leadership_;
  ReplicatedStore store_;
  std::unique_ptr<runtime::ReadThread> reads_;
  std::unique_ptr<runtime::ReadThread> searches_;
};

}  // namespace

std::unique_ptr<runtime::Storage> make_replicated_storage(LeadershipPeriod& leadership,
                                                          Store& replica) {
  return std::make_unique<ReplicatedStorage>(leadership, replica);
}

}  // namespace headrace::hosting
