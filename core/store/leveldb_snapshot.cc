#include "core/store/leveldb_snapshot.h"

#include <leveldb/iterator.h>

#include <utility>

#include "core/store/file_check.h"
#include "core/store/leveldb_status.h"

namespace headrace {

namespace {

leveldb::Slice slice(BytesView bytes) { return {bytes.data(), bytes.size()}; }
BytesView view(const leveldb::Slice& slice) { return {slice.data(), slice.size()}; }

tl::unexpected<Error> unreadable(const leveldb::Status& status) {
  return fail(Code::kStore, reason_of(status), "the store could not be read: " + status.ToString() +
                                (status.IsCorruption() ? kAfterDamage : ""));
}

class LevelDbCursor final : public Cursor {
 public:
  explicit LevelDbCursor(std::unique_ptr<leveldb::Iterator> at) : at_(std::move(at)) {}

  void seek(BytesView key) override { at_->Seek(slice(key)); }
  void seek_before(BytesView key) override {
    at_->Seek(slice(key));
    if (at_->Valid()) {
      at_->Prev();
    } else if (at_->status().ok()) {
      at_->SeekToLast();
    }
  }
  bool valid() const override { return at_->Valid(); }
  void next() override { at_->Next(); }
  void previous() override { at_->Prev(); }
  BytesView key() const override { return view(at_->key()); }
  BytesView value() const override { return view(at_->value()); }
  Result<void> status() const override {
    if (const auto status = at_->status(); !status.ok()) return unreadable(status);
    return {};
  }

 private:
  std::unique_ptr<leveldb::Iterator> at_;
};

}  // namespace

LevelDbSnapshot::LevelDbSnapshot(leveldb::DB& db, std::atomic<std::size_t>& open,
                                 std::function<bool()> is_behind)
    : db_(db), open_(open), is_behind_(std::move(is_behind)) {
  ++open_;
  how_.verify_checksums = true;
  how_.snapshot = db_.GetSnapshot();
}

LevelDbSnapshot::~LevelDbSnapshot() {
  db_.ReleaseSnapshot(how_.snapshot);
  --open_;
}

Result<std::optional<Bytes>> LevelDbSnapshot::get(BytesView key) const {
  Bytes value;
  const auto status = db_.Get(how_, slice(key), &value);
  if (is_missing_key(status)) return std::nullopt;
  if (!status.ok()) return unreadable(status);
  return value;
}

std::unique_ptr<Cursor> LevelDbSnapshot::cursor() const {
  return std::make_unique<LevelDbCursor>(std::unique_ptr<leveldb::Iterator>(db_.NewIterator(how_)));
}

}  // namespace headrace
