#include "nodes/database/relay.h"

#include <algorithm>
#include <future>

#include "core/base/metric_list.h"
#include "core/base/reason.h"
#include "core/base/text.h"
#include "core/base/timers/shutdown.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/job_store/retention.h"
#include "nodes/database/delays.h"
#include "nodes/database/delivery.h"
#include "nodes/database/lease.h"
#include "nodes/database/poll_backoff.h"
#include "nodes/database/reader.h"
#include "nodes/database/row_updater.h"
#include "nodes/database/survey.h"
#include "nodes/database/table_report.h"
#include "nodes/database/trouble.h"
#include "nodes/runtime/relay_heartbeat.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/poll.h"
#include "transport/system/thread.h"

namespace headrace::database {
namespace {

using runtime::mono_now;

constexpr Millis kLook{50};                // Between checks for a stop, or of another node's lease.
constexpr Millis kLookForProgress{1'000};  // Each look scans the node's sockets.
constexpr Backoff kRetries{Millis{100}, Millis{2'500}};  // But at most a quarter of the lease.
constexpr Millis kForStandby{250};  // Time for a standby relay to find a released lease.
constexpr Millis kHeldLong{5'000};  // A longer wait for an open transaction is logged.
constexpr Millis kForJoining{3'000};
constexpr Millis kDelayedLong{2'000};  // A longer delay of one destination is logged.
constexpr Millis kPurgeEvery{60'000};  // The longest interval between two purges.
constexpr Millis kSqliteMarks{1'000};  // Between two marks, but at most a fifth of the lease.
constexpr Millis kKeepDuplicates = job::Retention{}.succeeded_age;
constexpr std::size_t kDeadRowsLogged = 10;  // Per batch.

// The timeout of a statement. A slow link to the database needs a longer lease in any case.
Millis timeout_of(const RelayOptions& options) {
  return std::max(3 * options.lease, Millis{10'000});
}

// Adds to the metrics of the node, which outlives its relays.
void add_to_metrics(const Node& node, const RowOutcomes& marked, std::uint64_t failures) {
  MetricList out;
  out.counter("headrace_relay_rows_sent_total", marked.sent.size(),
              "Rows of outbox tables that were relayed.");
  out.counter("headrace_relay_rows_duplicate_total", marked.duplicates.size(),
              "Rows that added no job because their deduplication key was taken.");
  out.counter("headrace_relay_rows_dead_total", marked.dead.size(), "Rows that were marked DEAD.");
  out.counter("headrace_relay_failures_total", failures,
              "Times that a running relay failed and had to retry.");
  runtime::count(node, out);
}

// The state of the table after a pass. kToAnother means that another node holds the lease.
enum class Left : std::uint8_t { kEmpty, kMore, kHeld, kToAnother };

struct Pass {
  Left left = Left::kEmpty;
  std::size_t rows = 0;
  Millis poll_took{0};  // Set if the poll found no row.
};

class Relay final {
 public:
  Relay(Node& node, const Connect& connect, const RelayOptions& options,
        const std::stop_token& stop)
      : node_(node),
        connect_(connect),
        options_(options),
        stop_(stop),
        watchdog_(
            [this](const std::string& text) {
              heartbeat_->explain(text);
              options_.note(LogCode::warning("relay.blocked"), text);
            },
            timeout_of(options) + Millis{1'000}, stop),
        survey_(options.table, options.note),
        lease_(options.table, node.id(), options.lease),
        delivery_(node, options, watchdog_, stop),
        trouble_(options.note) {
    add_to_metrics(node, {}, 0);  // the counters exist from now on
  }

  void run();
  Result<std::uint64_t> once();
  void leave(bool keep_lease);

 private:
  Result<Pass> pass();
  Result<void> open();
  Result<Lease::Claim> claim(Seq first);
  Result<Pass> take_batch();
  Result<void> relay(Batch& batch);
  Result<Pass> pass_by_destination();
  Result<Pass> scan(Seq from);
  Result<void> mark_before(const Batch& batch);
  Result<void> deliver(const Batch& batch, Result<void>& taken,
                       const std::function<Result<void>()>& meanwhile = {});
  bool delays_only_destination(const Error& error) const {
    if (error.reason == Reason::kBacklogFull || error.reason == Reason::kNoSuchQueue) return true;
    return options_.order == RelayOrder::kDestination &&
           (error.code == Code::kFull || error.code == Code::kNotFound);
  }
  Result<void> mark_if_due();
  Result<void> mark();
  Result<void> purge();
  Result<void> inspect();
  Result<void> rest(const Pass& pass);
  bool gives_way();
  void report_trouble(const std::string& cause, MonoTime now) {
    heartbeat_->explain(cause);
    trouble_.report(cause, now);
  }

  Reader reader(std::vector<RowKey> but) { return {*connection_, options_.table, std::move(but)}; }
  RowUpdater marker() { return {*connection_, options_.table}; }
  bool over() const {
    const auto ready = node_.wait_ready(Millis{0});
    return stop_.stop_requested() || (!ready && ready.error().code == Code::kClosed);
  }
  void pause(Millis time) const {
    runtime::Poll(kLook, mono_now() + time).until([this] { return over(); });
  }

  // Passes on a result of the database, and drops the connection after an error.
  template <typename T>
  Result<T> asked(Result<T> answer) {
    if (answer) return answer;
    const Error& error = answer.error();
    connection_.reset();
    ahead_.reset();
    horizon_.reset();  // The next connection may find a restored table.
    return fail(error.code == Code::kInUse ? Code::kStore : error.code,
                "the database: " + printable(error.message));
  }

  Node& node_;
  const Connect& connect_;
  const RelayOptions& options_;
  const std::stop_token stop_;
  const std::shared_ptr<runtime::RelayHeartbeat> heartbeat_ =
      std::make_shared<runtime::RelayHeartbeat>(options_.table.text());
  Watchdog watchdog_;
  FileWatch files_;
  Survey survey_;
  Lease lease_;
  Delivery delivery_;
  Trouble trouble_;
  PollBackoff pace_;
  RelayRecord record_;
  std::string full_name_;  // Of the table. Empty until the first inspection.
  std::optional<Connection> connection_;
  std::optional<Batch> ahead_;    // Read ahead. Used only if the batch before it was fully marked.
  RowOutcomes unmarked_;          // At most one batch of rows.
  bool flowing_ = false;          // The last pass relayed rows, so the next one expects more.
  std::optional<Delays> delays_;  // Set from a refusal until all destinations have caught up.
  std::optional<Horizon> horizon_;  // Unset if the positions in delays_ are not valid.
  Destinations destinations_{options_.order};
  std::uint64_t sent_ = 0;
  std::string stands_behind_;              // The lease holder that was logged last.
  std::optional<MonoTime> refused_since_;  // The node has accepted no row since then.
  bool was_refused_ = false;               // The node accepted no row of the last batch.
  MonoTime trusts_holder_from_{};
  MonoTime moved_ = mono_now(), mark_at_{}, purge_at_{}, inspect_at_{};
};

void Relay::run() {
  runtime::watch(node_, heartbeat_);
  // A node that is still joining does not know the limits of the cluster's queues.
  for (const auto until = mono_now() + kForJoining; mono_now() < until && !over();) {
    if (const auto ready = node_.wait_ready(kLook); ready || ready.error().code != Code::kTimeout)
      break;
  }
  for (Millis retry{0}; !over();) {
    record_.renew(node_, full_name_, mono_now());
    auto went = pass().and_then([&](const Pass& done) { return rest(done); });
    if (auto inspected = inspect(); went) went = std::move(inspected);
    delivery_.report(false);
    if (went) {
      retry = {};
      if (delays_ && gives_way()) pause(kForStandby);
    } else if (!over()) {
      add_to_metrics(node_, {}, 1);
      report_trouble(went.error().message, mono_now());
      retry = std::min(kRetries.after(retry), options_.lease / 4);
      pause(gives_way() ? std::max(retry, kForStandby) : retry);
    }
  }
}

Result<std::uint64_t> Relay::once() {
  const auto deadline = mono_now() + options_.lease + Millis{1'000};
  for (;;) {
    if (over()) return fail(Code::kClosed, "the node is closed");
    const auto done = pass();
    if (!done) return fail(done.error());
    if (done->left == Left::kMore) continue;
    if (const auto delay = delays_ ? delays_->longest() : std::nullopt) return fail(*delay->cause);
    if (done->left != Left::kToAnother || mono_now() > deadline || runtime::interrupted())
      return mark().map([&] { return sent_; });
    pause(kLook);
  }
}

// Order holds only among the events of one node. So this node's events get a moment to arrive
// before the lease is released.
void Relay::leave(bool keep_lease) {
  delivery_.report(true);
  if (!connection_ || !asked(connection_->check_file())) return;
  if (const auto marked = mark(); !marked) {
    if (unmarked_.size() == 0) return;
    return options_.note(LogCode::warning("relay.rows_unmarked"),
                         std::to_string(unmarked_.size()) +
                             " rows were relayed but not marked, and will be relayed again: " +
                             marked.error().message);
  }
  if (keep_lease || !lease_.held()) return;
  const auto moves = [](const DestinationInfo& to) {
    return !to.inbox && to.pending > 0 && to.why.empty();
  };
  runtime::Poll(Millis{5}, mono_now() + timers::kRelayEventsArriveWithin).until([&] {
    if (node_.members().size() < 2) return true;
    const auto info = node_.outbox().info();
    return !info || (info->unrouted == 0 && std::ranges::none_of(info->destinations, moves));
  });
  static_cast<void>(lease_.release(*connection_));  // If this fails, the lease expires.
}

Result<Pass> Relay::pass() {
  const bool flowing = std::exchange(flowing_, false);
  const auto ready =
      open().and_then([&] { return mark_if_due(); }).and_then([&] { return purge(); });
  if (!ready) return fail(ready.error());
  if (!flowing || delays_) {
    const auto began = mono_now();
    const auto first = asked(reader(unmarked_.keys()).first());
    if (!first) return fail(first.error());
    if (!first->ready) {
      if (!first->held) delays_.reset();
      return Pass{first->held ? Left::kHeld : Left::kEmpty, 0,
                  std::chrono::floor<Millis>(mono_now() - began)};
    }
    const auto claimed = claim(*first->ready);
    if (!claimed) return fail(claimed.error());
    if (*claimed == Lease::Claim::kRefused) return Pass{Left::kToAnother};
  }
  return delays_ ? pass_by_destination() : take_batch();
}

Result<Pass> Relay::take_batch() {
  auto ahead = std::exchange(ahead_, {});
  auto batch = ahead ? Result<Batch>(std::move(*ahead))
                     : asked(reader(unmarked_.keys()).batch(options_.batch - unmarked_.size()));
  if (!batch) return fail(batch.error());
  // A batch that was read ahead says nothing about rows that were added since.
  const auto left = ahead || batch->more ? Left::kMore : batch->held ? Left::kHeld : Left::kEmpty;
  if (batch->rows.empty()) return Pass{left};
  const auto claimed = claim(batch->rows.front().key.seq);
  if (!claimed) return fail(claimed.error());
  if (*claimed != Lease::Claim::kKept)
    return Pass{*claimed == Lease::Claim::kRefused ? Left::kToAnother : Left::kMore};
  return relay(*batch).map([&] {
    flowing_ = true;
    return Pass{delays_ ? Left::kMore : left, batch->rows.size()};
  });
}

Result<Pass> Relay::pass_by_destination() {
  const auto rerouted = destinations_.refresh(node_, mono_now());
  if (!rerouted) {
    refused_since_ = refused_since_.value_or(mono_now());
    return fail(rerouted.error().code, "the node: " + rerouted.error().message);
  }
  const bool starts_again = *rerouted || !horizon_;
  if (starts_again) horizon_.emplace();
  Reader table = reader(unmarked_.keys());
  const auto first = asked(table.advance(*horizon_).and_then([&] { return table.first(); }));
  if (!first) return fail(first.error());
  // A row before all positions was retried, or the sequence has started again.
  if (!first->ready || (!starts_again && delays_->has_passed(*first->ready))) {
    horizon_.reset();
    return Pass{Left::kMore};
  }
  if (starts_again) delays_->rewind(*first->ready);
  const auto from = delays_->begin(horizon_->settled, mono_now());
  return from ? scan(*from) : Pass{horizon_->writers.empty() ? Left::kEmpty : Left::kHeld};
}

// A scan ends at the first row that the node refuses.
Result<Pass> Relay::scan(Seq from) {
  const Seq last = horizon_->settled;
  auto batch =
      asked(reader(unmarked_.keys()).batch_between(from, last, options_.batch - unmarked_.size()));
  if (!batch) return fail(batch.error());
  const bool is_cut = batch->more || batch->held;
  if (is_cut && batch->rows.empty()) return Pass{Left::kHeld};
  Seq end = (is_cut ? batch->rows.back().key.seq : last) + 1;
  if (end > last && delays_->has_work(last)) moved_ = mono_now();
  destinations_.note_keys(batch->rows);
  delays_->select(batch->rows, destinations_);
  std::size_t relayed = 0;
  if (!batch->rows.empty()) {
    const auto claimed = mark_before(*batch).and_then([&] { return claim(from); });
    if (claimed != Lease::Claim::kKept) return claimed.map([](auto) { return Pass{Left::kMore}; });
    const auto before = unmarked_.size();
    Result<void> taken;
    if (auto kept = deliver(*batch, taken); !kept) return fail(kept.error());
    relayed = unmarked_.size() - before;
    if (!taken) {
      const Row& refused = batch->rows.at(relayed);
      if (!delays_only_destination(taken.error()) || !refused.item)
        return fail(taken.error().code, "the node: " + taken.error().message);
      delays_->stop(destinations_.of(refused), refused.key.seq, taken.error());
      end = refused.key.seq + 1;
    }
  }
  delays_->finish(end, mono_now());
  if (delays_->empty()) delays_.reset();
  if (!delays_ || delays_->has_work(last)) return Pass{Left::kMore, relayed};
  return Pass{horizon_->writers.empty() ? Left::kEmpty : Left::kHeld, relayed};
}

Result<void> Relay::open() {
  const auto connect = [&] {
    return watchdog_.watch("a connection to the database", -1, connect_)
        .and_then([&](std::unique_ptr<Database> database) {
          return connection_.emplace(std::move(database), watchdog_, files_)
              .set_up(timeout_of(options_));
        })
        .and_then([&] { return survey_.prepare(*connection_, mono_now()); });
  };
  const auto opened =
      connection_ ? connection_->check_file() : files_.check_log().and_then(connect);
  if (const auto doubt = files_.take_doubt(mono_now()))
    options_.note(LogCode::warning("relay.file_changed"), *doubt);
  return asked(opened.and_then([&] { return survey_.repeat(*connection_, mono_now()); }));
}

Result<Lease::Claim> Relay::claim(Seq first) {
  auto claimed = asked(lease_.claim(*connection_, first, mono_now()));
  if (!claimed) return claimed;
  const bool mine = *claimed != Lease::Claim::kRefused;
  const auto other = mine ? std::string() : lease_.holder();
  if (other != stands_behind_) {
    options_.note(mine ? LogCode::info("relay.took_over") : LogCode::info("relay.standing_by"),
                  mine ? "takes over from node " + printable(stands_behind_)
                       : "stands by while node " + printable(other) + " relays");
  }
  stands_behind_ = other;
  return claimed;
}

// Numbers must ascend within one mark, because the sequence may have started again.
Result<void> Relay::mark_before(const Batch& batch) {
  const auto passed = [&](const RowKey& key) { return key.seq >= batch.rows.front().key.seq; };
  return std::ranges::any_of(unmarked_.keys(), passed) ? mark() : Result<void>{};
}

// Sets `taken` to the node's answer, and returns any error of the database. Over a slow link a batch
// can take longer than the lease. So a second thread waits for the node, and this thread, which
// alone may use the connection, runs `meanwhile` and then renews the lease.
Result<void> Relay::deliver(const Batch& batch, Result<void>& taken,
                            const std::function<Result<void>()>& meanwhile) {
  const auto began = mono_now();
  const auto before = unmarked_.size();
  std::stop_source abandoned;
  std::packaged_task<Result<void>()> task([&] {
    runtime::interrupt_by(abandoned.get_token());
    return delivery_.deliver(batch.rows, unmarked_);
  });
  auto answer = task.get_future();
  auto helper = transport::start_thread("hr-relay", std::ref(task));
  if (!helper) return fail(helper.error());
  auto kept = meanwhile ? meanwhile() : Result<void>{};
  runtime::let_go_to_wait();
  MonoTime look_at = began + kLookForProgress;
  bool advances = false;
  for (MonoTime stop_by = kNever; answer.wait_for(kLook) != std::future_status::ready;) {
    const auto now = mono_now();
    if (stop_.stop_requested())
      stop_by = std::min<MonoTime>(stop_by, now + timers::kRelayEndsBatchWithin);
    if (now >= stop_by || runtime::interrupted()) abandoned.request_stop();
    if (now >= look_at) {
      look_at = now + kLookForProgress;
      // Sending a refused batch again and again is no progress.
      advances = !was_refused_ && runtime::is_sending(node_);
      if (advances) heartbeat_->beat();
      if (advances) watchdog_.on_progress();
    }
    if (kept) kept = asked(lease_.renew_early(*connection_, now, advances));
  }
  helper->join();
  taken = answer.get();
  if (!taken && abandoned.stop_requested()) {
    options_.note(LogCode::warning("relay.rows_unmarked"),
                  "the relay stops before its node has confirmed " +
                      count_of(batch.rows.size() + before - unmarked_.size(), "row") +
                      ", which will be relayed again");
  }
  was_refused_ = !taken && unmarked_.size() == before;
  // A standby's node lacks the queue too, and a takeover would divide one key's jobs between two stores.
  const bool is_nodes_fault = !taken && taken.error().reason != Reason::kNoSuchQueue;
  if (!was_refused_ || !is_nodes_fault) refused_since_.reset();
  if (is_nodes_fault && !refused_since_) refused_since_ = began;
  return kept;
}

// While the node stores one batch of a backlog, the next is read.
Result<void> Relay::relay(Batch& batch) {
  if (auto marked = mark_before(batch); !marked) return marked;
  auto known = batch.more ? unmarked_.keys() : std::vector<RowKey>();
  Batch next;
  const auto read_ahead = [&]() -> Result<void> {
    if (!batch.more) return {};
    for (const Row& row : batch.rows) known.push_back(row.key);
    return asked(reader(std::move(known)).batch(options_.batch)).map([&](Batch read) {
      next = std::move(read);
    });
  };
  Result<void> taken;
  if (auto kept = deliver(batch, taken, read_ahead); !kept) return kept;
  if (auto marked = batch.more ? mark() : mark_if_due(); !marked) return marked;
  if (!taken && delays_only_destination(taken.error())) {
    delays_.emplace();
    destinations_.begin_delays();
    horizon_.reset();
    return {};
  }
  if (!taken) return fail(taken.error().code, "the node: " + taken.error().message);
  if (!next.rows.empty()) ahead_ = std::move(next);
  return {};
}

// In SQLite each commit of the relay fails the application's transactions that have read and are
// yet to write. So the marks of a steady flow are collected.
Result<void> Relay::mark_if_due() {
  const bool due =
      !connection_->is_sqlite() || mono_now() >= mark_at_ || unmarked_.size() >= options_.batch;
  return due ? mark() : Result<void>{};
}

Result<void> Relay::mark() {
  if (unmarked_.size() == 0) return {};
  const auto began = mono_now();
  if (auto marked = asked(marker().mark(unmarked_, options_.keep_sent > Millis{0})); !marked)
    return marked;
  mark_at_ = began + std::min(kSqliteMarks, options_.lease / 5);
  const auto done = std::exchange(unmarked_, {});
  sent_ += done.sent.size() + done.duplicates.size();
  add_to_metrics(node_, done, 0);
  if (done.dead.size() < done.size()) {
    heartbeat_->beat();
  } else {
    heartbeat_->explain("its rows become DEAD");
  }
  const auto logged = std::min(done.dead.size(), kDeadRowsLogged);
  for (const RowError& row : std::span(done.dead).first(logged))
    options_.note(LogCode::warning("relay.row_dead"),
                  "row " + std::to_string(row.key.seq) + " is DEAD: " + row.text);
  if (logged < done.dead.size()) {
    options_.note(LogCode::warning("relay.row_dead"),
                  std::to_string(done.dead.size() - logged) +
                      " more rows are DEAD. Their column `error` says why");
  }
  return asked(lease_.renew_early(*connection_, mono_now()));
}

Result<void> Relay::purge() {
  if (mono_now() < purge_at_) return {};
  const Millis keep = options_.keep_sent;
  purge_at_ =
      mono_now() + (keep > Millis{0} ? std::clamp(keep, kSqliteMarks, kPurgeEvery) : kPurgeEvery);
  auto more = marker().purge("DUPLICATE", std::max(keep, kKeepDuplicates));
  if (more == false && keep > Millis{0}) more = marker().purge("SENT", keep);
  if (more == true) purge_at_ = {};
  return asked(std::move(more)).map([](bool) {});
}

Result<void> Relay::inspect() {
  if (!connection_ || mono_now() < inspect_at_ || over()) return {};
  inspect_at_ = mono_now() + kInspectTableEvery;
  if (auto same = asked(connection_->check_file()); !same) return same;
  return asked(inspect_table(*connection_, options_.table)).map([&](call::RelayedTable facts) {
    full_name_ = facts.name;
    heartbeat_->describe(std::move(facts));
  });
}

// Waits until the next pass is due.
Result<void> Relay::rest(const Pass& pass) {
  const auto now = mono_now();
  if (pass.rows > 0 || pass.left != Left::kHeld) moved_ = now;
  const bool stands_by = pass.left == Left::kToAnother;
  if (pass.rows == 0 && (!delays_ || stands_by)) refused_since_.reset();
  if (stands_by && now >= trusts_holder_from_) delays_.reset();
  const auto delay = delays_ ? delays_->longest() : std::nullopt;
  heartbeat_->delay(delay ? delay->since : MonoTime::max(), delay ? delay->cause->message : "");
  if (now - moved_ > kHeldLong) {
    const auto writer = asked(reader({}).oldest_writer());
    if (!writer) return fail(writer.error());
    report_trouble(*writer + " has written to the table and is still open", now);
  } else if (delay) {
    if (now - delay->since > kDelayedLong) trouble_.report(delay->cause->message, now);
  } else if (!stands_by) {
    trouble_.end();
  } else if (lease_.holder_is_stuck(now)) {
    const char* fault = options_.order == RelayOrder::kTable ? "relays nothing" : "delays a row";
    report_trouble("node " + printable(lease_.holder()) + " keeps the lease but " + fault +
                       ". The log of that node says why",
                   now);
  }
  // The node that has the lease reports its own stall.
  const bool holder_works = stands_by && now >= trusts_holder_from_ && !lease_.holder_is_stuck(now);
  if (pass.left == Left::kEmpty || holder_works) heartbeat_->beat();
  if (stands_by) {
    pause(kLook);
  } else if (pass.rows == 0 && pass.left != Left::kMore) {
    const auto idle = pace_.after_nothing(connection_->dialect(), pass.poll_took);
    if (pass.left == Left::kEmpty) return asked(connection_->wait(idle));
    pause(idle);
  } else if (const auto gather = pace_.after_rows(pass.rows); pass.left != Left::kMore) {
    pause(gather);
  }
  return asked(connection_->wait(Millis{0}));  // notifications pile up unless they are taken
}

// A relay whose node accepts no rows releases the lease, since a standby's node may do better.
// Letting the lease expire instead would allow both to relay the same batch.
bool Relay::gives_way() {
  if (connection_) static_cast<void>(asked(connection_->wait(Millis{0})));
  if (!connection_ || !refused_since_ || mono_now() - *refused_since_ < options_.lease * 3 / 4)
    return false;
  refused_since_.reset();
  // If the next holder is refused too, the lease comes back by then, and the stall goes on.
  trusts_holder_from_ = mono_now() + 2 * options_.lease;
  return mark() && asked(lease_.release(*connection_));
}

}  // namespace

Result<NoDestination> parse_no_destination(std::string_view text) {
  const auto name = plain_name(text);
  if (name == "keep") return NoDestination::kKeep;
  if (name == "drop") return NoDestination::kDrop;
  if (name == "wait") return NoDestination::kWait;
  if (name == "dead") return NoDestination::kDead;
  return fail(Code::kInvalid, "give keep, drop, wait or dead, not " + shown(text));
}

Result<RelayOrder> parse_order(std::string_view text) {
  if (plain_name(text) == "table") return RelayOrder::kTable;
  if (plain_name(text) == "destination") return RelayOrder::kDestination;
  return fail(Code::kInvalid, "give table or destination, not " + shown(text));
}

void run_relay(Node& node, const Connect& connect, const RelayOptions& options,
               const std::stop_token& stop) {
  Relay relay(node, connect, options, stop);
  relay.run();
  relay.leave(false);
}

Result<std::uint64_t> relay_once(Node& node, const Connect& connect, const RelayOptions& options,
                                 bool keep_lease) {
  Relay relay(node, connect, options, {});
  auto sent = relay.once();
  relay.leave(keep_lease);
  return sent;
}

}  // namespace headrace::database
