#include "nodes/database/relay.h"

#include <algorithm>
#include <thread>

#include "core/base/utf8.h"
#include "nodes/database/lease.h"
#include "nodes/runtime/clock.h"
#include "nodes/threads/interrupt.h"
#include "transport/thread.h"

namespace headrace::database {
namespace {

using runtime::mono_now;

constexpr Millis kLook{50};          // whether to end; at another's lease; at an open transaction
constexpr Millis kUnasked{1'000};    // for rows of which no notification tells
constexpr Millis kFirstRetry{100};   // doubles, up to a quarter of the lease or
constexpr Millis kLastRetry{2'500};  // this
constexpr Millis kHeldLong{10'000};  // by an open transaction: then that is noted
constexpr Millis kToMeetOthers{2'000};  // who may know a queue that this node does not
constexpr Millis kSayAgain{60'000};     // that rows still wait
constexpr Millis kPurgeEvery{60'000};   // at the latest
constexpr Millis kStreamsEmpty{1'000};  // before the table is left to another node

// How a pass leaves the table.
enum class Left : std::uint8_t { kEmpty, kMore, kHeld, kToAnother };

struct Batch {
  Head head;
  std::vector<Row> rows;
};

class Relay final {
 public:
  Relay(Node& node, const Connect& connect, const RelayOptions& options, std::stop_token stop)
      : node_(node),
        connect_(connect),
        options_(options),
        stop_(std::move(stop)),
        lease_(options.table, node.id(), options.lease) {}

  void run();
  Result<std::uint64_t> once();
  void leave();

 private:
  Result<Left> pass();
  Result<void> open();
  Result<bool> claim(Seq first);
  Result<Batch> read(Head head);
  Result<void> relay(Batch& batch);
  Result<void> mark(std::span<const Row> rows, std::span<const Seq> stored);
  Result<void> hand_on(std::span<Row> rows, std::vector<Seq>& stored);
  Result<void> store(std::span<const Row> rows);
  Result<void> purge();
  Result<void> rest(Left left);

  bool over() const {
    const auto ready = node_.wait_ready(Millis{0});
    return stop_.stop_requested() || (!ready && ready.error().code == Code::kClosed);
  }
  void pause(Millis time) const {
    for (; time > Millis{0} && !over(); time -= kLook)
      std::this_thread::sleep_for(std::min(time, kLook));
  }
  void note(NoteLevel level, const std::string& text) const {
    if (options_.note) options_.note(level, text);
  }
  void note_trouble(const Error& error);

  // What the database has answered: after an error its connection is given up.
  template <typename T>
  Result<T> asked(Result<T> answer) {
    if (answer) return answer;
    table_.reset();
    ahead_.reset();
    return fail(answer.error().code, "the database: " + printable(answer.error().message));
  }

  Node& node_;
  const Connect& connect_;
  const RelayOptions& options_;
  const std::stop_token stop_;
  Lease lease_;
  std::optional<Table> table_;
  std::optional<Batch> ahead_;  // follows one that was marked whole
  std::uint64_t sent_ = 0;
  std::string stands_behind_;    // the node that was last noted to have the table
  std::optional<Code> trouble_;  // that was last noted, until it is over
  const MonoTime began_ = mono_now();
  MonoTime noted_{}, moved_ = began_, purge_at_{};
};

void Relay::run() {
  for (Millis retry = kFirstRetry; !over();) {
    const auto went = pass().and_then([&](Left left) { return rest(left); });
    if (went) {
      retry = kFirstRetry;
    } else if (!over()) {
      note_trouble(went.error());
      pause(retry);
      if (table_) static_cast<void>(asked(table_->changed(Millis{0})));  // as in rest()
      retry = std::min({2 * retry, options_.lease / 4, kLastRetry});
    }
  }
}

Result<std::uint64_t> Relay::once() {
  const auto deadline = mono_now() + options_.lease + kUnasked;
  for (;;) {
    if (over()) return fail(Code::kClosed, "the node is closed");
    const auto left = pass();
    if (!left) return fail(left.error());
    if (*left == Left::kMore) continue;
    if (*left != Left::kToAnother || mono_now() > deadline || runtime::interrupted()) return sent_;
    pause(kLook);
  }
}

// Order holds for the events of one node, so those that this one has are given a moment to arrive first.
void Relay::leave() {
  if (!table_ || !lease_.held()) return;
  const auto moves = [](const DestinationInfo& to) {
    return !to.inbox && to.pending > 0 && to.why.empty();
  };
  const auto stands_alone = node_.members().size() < 2;
  for (const auto end = mono_now() + kStreamsEmpty; !stands_alone && mono_now() < end;) {
    const auto info = node_.outbox().info();
    if (!info || (info->unrouted == 0 && std::ranges::none_of(info->destinations, moves))) break;
    std::this_thread::sleep_for(Millis{5});
  }
  static_cast<void>(lease_.release(*table_));  // else it runs out
}

Result<Left> Relay::pass() {
  auto batch = std::exchange(ahead_, {});
  const auto head = open().and_then([&] { return purge(); }).and_then([&] {
    return batch ? Result<Head>(batch->head) : asked(table_->head(options_.batch, {}));
  });
  if (!head) return fail(head.error());
  if (head->ready.empty()) return head->held ? Left::kHeld : Left::kEmpty;
  const auto mine = claim(head->ready.front());
  if (!mine) return fail(mine.error());
  if (!*mine) return Left::kToAnother;
  moved_ = mono_now();
  // What has come since a batch was read ahead is not told of again.
  const auto left = batch || head->more ? Left::kMore : head->held ? Left::kHeld : Left::kEmpty;
  return (batch ? Result<Batch>(std::move(*batch)) : read(*head))
      .and_then([&](Batch rows) { return relay(rows); })
      .map([&] { return left; });
}

Result<void> Relay::open() {
  if (table_) return {};
  const auto made = asked(connect_().and_then([&](std::unique_ptr<Database> database) {
    return table_.emplace(std::move(database), options_.table).prepare();
  }));
  if (made && *made) note(NoteLevel::kInformation, "the tables were not there, and are made");
  return made.map([](bool) {});
}

Result<bool> Relay::claim(Seq first) {
  auto mine = asked(lease_.claim(*table_, first, mono_now()));
  if (!mine) return mine;
  const auto other = *mine ? std::string() : lease_.holder();
  if (other != stands_behind_) {
    note(NoteLevel::kInformation, *mine ? "takes over from node " + printable(stands_behind_)
                                        : "stands by, as node " + printable(other) + " relays");
  }
  stands_behind_ = other;
  return mine;
}

Result<Batch> Relay::read(Head head) {
  return asked(table_->read(head.ready)).map([&](std::vector<Row> rows) {
    return Batch{std::move(head), std::move(rows)};
  });
}

// While the node stores one batch of a backlog, the next is read.
Result<void> Relay::relay(Batch& batch) {
  std::vector<Seq> stored;
  Result<void> taken;
  const auto hand = [&] { taken = hand_on(batch.rows, stored); };
  std::optional<Batch> next;
  if (batch.head.more) {
    auto helper = transport::start_thread("hr-relay", hand);
    if (!helper) return fail(helper.error());
    auto found = asked(table_->head(options_.batch, batch.head.ready)).and_then([&](Head head) {
      return read(std::move(head));
    });
    helper->join();
    if (!found) return fail(found.error());
    if (!found->rows.empty()) next = std::move(*found);
  } else {
    hand();
  }
  if (auto marked = mark(batch.rows, stored); !marked) return marked;
  if (!taken) return fail(taken.error().code, "the node: " + taken.error().message);
  ahead_ = std::move(next);
  return {};
}

Result<void> Relay::mark(std::span<const Row> rows, std::span<const Seq> stored) {
  auto marked = asked(table_->mark_sent(stored, options_.keep_sent > Millis{0}));
  if (marked) sent_ += stored.size();
  for (const Row& row : rows) {
    if (row.item || !marked) continue;
    const auto why = printable(row.item.error().message);
    marked = asked(table_->mark_dead(row.seq, why));
    if (marked) note(NoteLevel::kWarning, "row " + std::to_string(row.seq) + " is DEAD: " + why);
  }
  return marked;
}

// Up to the first row that must wait. One that is refused for good gets that error instead of its item.
Result<void> Relay::hand_on(std::span<Row> rows, std::vector<Seq>& stored) {
  auto done = store(rows);
  if (done) {
    for (const Row& row : rows) {
      if (row.item) stored.push_back(row.seq);
    }
    return {};
  }
  const Code code = done.error().code;
  // A queue or a registration may be unknown only because the node has just started.
  if (code == Code::kNotFound && mono_now() < began_ + kToMeetOthers && !over()) {
    pause(2 * kLook);
    return hand_on(rows, stored);
  }
  const bool for_good =
      code == Code::kInvalid || (code == Code::kNotFound && node_.wait_ready(Millis{0}));
  if (rows.size() == 1 && for_good) {
    rows.front().item = fail(done.error());
    return {};
  }
  if (rows.size() == 1 || !(for_good || code == Code::kFull)) return done;
  const auto half = rows.size() / 2;
  return hand_on(rows.first(half), stored).and_then([&] {
    return hand_on(rows.subspan(half), stored);
  });
}

Result<void> Relay::store(std::span<const Row> rows) {
  auto all = node_.transaction();
  if (!all) return fail(all.error());
  for (const Row& row : rows) {  // what one of them fails with, commit() tells
    if (!row.item) continue;
    if (const auto* event = std::get_if<DurableEvent>(&*row.item)) {
      static_cast<void>(all->publish(*event));
    } else {
      static_cast<void>(all->add(std::get<JobSpec>(*row.item)));
    }
  }
  return all->commit(std::max(options_.lease / 2, kUnasked)).map([](const Committed&) {});
}

Result<void> Relay::purge() {
  if (options_.keep_sent == Millis{0} || mono_now() < purge_at_) return {};
  return asked(table_->purge(options_.keep_sent)).map([&](bool some) {
    if (!some) purge_at_ = mono_now() + std::min(options_.keep_sent, kPurgeEvery);
  });
}

// Until the next pass is worth its while.
Result<void> Relay::rest(Left left) {
  if (left != Left::kHeld) moved_ = mono_now();
  if (mono_now() - moved_ > kHeldLong) {
    note_trouble({Code::kInUse, "an older transaction has written to the table and is still open"});
  } else if (std::exchange(trouble_, {})) {
    note(NoteLevel::kInformation, "goes on");
  }
  if (left == Left::kToAnother) pause(kLook);
  // A rollback tells nobody. And notifications pile up unless they are taken.
  const Millis patience = left == Left::kEmpty ? kUnasked : left == Left::kHeld ? kLook : Millis{0};
  const auto deadline = mono_now() + patience;
  for (;;) {
    const auto changed = asked(table_->changed(std::min(patience, kLook)));
    if (!changed) return fail(changed.error());
    if (*changed || mono_now() >= deadline || over()) return {};
  }
}

void Relay::note_trouble(const Error& error) {
  if (std::exchange(trouble_, error.code) == error.code && mono_now() - noted_ < kSayAgain) return;
  noted_ = mono_now();
  note(NoteLevel::kWarning, "rows wait, and it tries again: " + error.message);
}

}  // namespace

void run_relay(Node& node, const Connect& connect, const RelayOptions& options,
               const std::stop_token& stop) {
  Relay relay(node, connect, options, stop);
  relay.run();
  relay.leave();
}

Result<std::uint64_t> relay_once(Node& node, const Connect& connect, const RelayOptions& options,
                                 bool keep_lease) {
  Relay relay(node, connect, options, {});
  auto sent = relay.once();
  if (!keep_lease) relay.leave();
  return sent;
}

}  // namespace headrace::database
