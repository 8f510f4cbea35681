// Both ends of one stream, with disks, a network and a clock that are the test's. Whatever happens is
// checked against the stream's promises as it goes: std::logic_error says which one broke.
#pragma once

#include <memory>
#include <set>

#include "core/outbox/marks.h"
#include "core/outbox/recent_ids.h"
#include "core/outbox/stream.h"
#include "core/store/memory_store.h"

namespace headrace::outbox {

inline std::string_view mistake;  // that is being made: see plants.py

class StreamWorld final : private Marks::Taker {
 public:
  using Id = std::uint64_t;
  struct End {
    std::vector<WriteBatch> log;  // its disk
    std::size_t synced = 0;       // of these
    std::optional<std::vector<WriteBatch>> copy;
    bool restored = false;
    std::deque<Bytes> mail;  // on its way here
    std::string notes;

    std::unique_ptr<MemoryStore> store;
    std::unique_ptr<Lines> lines;
    Turn turn;
    std::deque<Read> reads;
    std::vector<std::pair<After, Continuation>> later;
  };

  explicit StreamWorld(DurableOptions options = {}, std::uint64_t seed = 1,
                       std::uint64_t disk_bytes = 0);

  void publish(std::uint64_t count = 1);  // ids count from 1
  // Without faults, until nothing is under way; `time` passes.
  void run(Millis time = {});
  bool deliver(End& to, std::size_t which = 0);
  bool sync(End& end);  // one batch
  void end_turn(End& end);
  void restart(End& end, std::size_t unsynced_kept = 0);
  void restore(End& end);
  void close(std::string_view why);  // the window; empty opens it
  void retry();
  // Faults by the seed; then all must come to rest.
  void shake();
  const Head& head() const { return stream->head(); }

  Now now{MonoTime{std::chrono::hours{1}}, {}};
  End sender, receiver;
  std::unique_ptr<Stream> stream;
  std::unique_ptr<Marks> marks;
  bool cut = false;                 // run() loses all mail
  std::map<Id, unsigned> refusing;  // so many times; kUnlimited: for good
  std::vector<std::pair<Id, MonoTime>> offered;
  std::vector<Id> stored;
  std::uint64_t told_skipped = 0, told_lost = 0, told_diverged = 0;  // at the receiver

 private:
  std::string_view closed(const NodeId&, const std::string&, std::uint64_t) const override {
    return closed_;
  }
  std::optional<Refusal> take(Turn& turn, const std::string& name, BytesView row) override;
  void skipped(Turn&, const NodeId&, const std::string&, std::uint64_t rows) override {
    told_skipped += rows;
  }
  void diverged(Turn&, const NodeId&, const std::string&, const Rejoin& rejoin) override;
  void open(End& end);
  void call(Id id);
  bool read(End& end);
  void check_verdicts(const WriteBatch& batch) const;
  void fault(std::uint64_t kind, End& end);
  void check_rest();

  DurableOptions options_;
  std::uint64_t disk_bytes_;
  std::string_view closed_;
  Random random_;
  std::unique_ptr<RecentIds> ids_;
  std::unique_ptr<Line> inbox_;
  Id last_id_ = 0;
  std::uint64_t serial_ = 0, last_serial_ = 0;
  std::set<Id> unanswered_, dropped_, synced_at_sender_, synced_at_receiver_;
  std::set<std::tuple<Epoch, std::uint64_t, Number>> refusals_;
  std::uint64_t charges_ = 0;
};

// Whether some run breaks a promise while that mistake is made. Prints which.
bool finds(std::string_view planted);
// A copy of a row comes after its sender was restored to before it.
void late_copy_after_a_rejoin();
// A skip passes the row before it, which our sender gives it no chance to.
void early_skip();
DurableOptions shaken_options();

}  // namespace headrace::outbox
