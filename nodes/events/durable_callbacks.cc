#include "nodes/events/durable_callbacks.h"

#include "core/call/event_row.h"
#include "core/value/value_codec.h"
#include "headrace/channel.h"
#include "nodes/events/aligned_payload.h"
#include "nodes/events/reading.h"
#include "nodes/events/waits.h"
#include "nodes/threads/host_lock.h"
#include "nodes/threads/interrupt.h"
#include "transport/system/forks.h"
#include "transport/system/thread.h"

namespace headrace::runtime {
namespace {

// The time limit of a run. After a crash, the events of the last run are delivered again.
constexpr Millis kDurableTurn{10};

// Returns the error if the callback fails.
std::optional<std::string> call_with(const std::function<void(const Event&)>& callback,
                                     BytesView bytes, std::uint64_t failed, bool& is_hopeless) {
  const auto row = EventRow::read(bytes);
  if (!row) return "the stored event cannot be read";
  const auto params = decode_params(row->params);
  if (!params) return params.error().message;
  try {
    const transport::ChildEndsHere forked;
    const auto headers = decode_headers(row->headers);
    Event event{row->topic,
                *params,
                row->payload,
                row->node,
                row->id,
                row->time,
                row->seq,
                headers,
                nullptr,
                !row->has(EventRow::kPlain),
                row->has(EventRow::kLocal),
                static_cast<unsigned>(failed + 1)};
    const AlignedPayload aligned(event);
    callback(event);
    return {};
  } catch (const UndecodableEvent& error) {
    is_hopeless = true;
    return error.what();
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

}  // namespace

// Passes rows to the reader of a buffer, each when the one before it is finished. The run ends
// with the last reference to this object.
class DurableCallbacks::BufferedRun final : public Handling,
                                            public std::enable_shared_from_this<BufferedRun> {
 public:
  BufferedRun(DurableCallbacks& callbacks, std::shared_ptr<Entry> entry, HandleRows rows, Done done)
      : callbacks_(callbacks),
        entry_(std::move(entry)),
        rows_(std::move(rows)),
        done_(std::move(done)) {}
  BufferedRun(const BufferedRun&) = delete;
  BufferedRun& operator=(const BufferedRun&) = delete;
  ~BufferedRun() override {
    const auto owner = entry_->owner.lock();
    if (!owner || forks_ != transport::forks()) return;
    callbacks_.end_run(rows_.name);
    done_(std::move(outcome_));
  }

  void finish(const std::optional<std::string>& failure) override {
    outcome_.error = failure;
    if (failure || forks_ != transport::forks()) return;
    ++outcome_.handled;
    if (mono_now() < until_) pass_next();
  }

  void give_up(const std::string& failure) override {
    outcome_.give_up = true;
    finish(failure);
  }

  // The reader may call finish() before this function has returned.
  void pass_next() {
    const auto buffer = entry_->buffer.lock();
    if (!buffer || in_.at_end() || entry_->removed) return;
    auto error = call_with([&](const Event& event) { buffer->push(event, {}, shared_from_this()); },
                           in_.bin(rows_.rows.size()), outcome_.handled == 0 ? rows_.failed : 0,
                           outcome_.give_up);
    if (error) outcome_.error = std::move(error);
  }

 private:
  DurableCallbacks& callbacks_;
  const std::shared_ptr<Entry> entry_;
  const HandleRows rows_;
  const Done done_;
  const unsigned forks_ = transport::forks();
  const MonoTime until_ = mono_now() + kDurableTurn;
  wire::Reader in_{rows_.rows};
  Outcome outcome_;
};

Result<void> DurableCallbacks::add(const std::shared_ptr<Entry>& entry) {
  std::shared_ptr<Entry> before;  // Destroyed after the unlock, because it may call the node.
  const transport::MutexLock lock(mutex_);
  if (closed_) return fail(Code::kClosed, "the node is closed");
  auto& place = entries_[entry->name];
  if (place && !place->ended)
    return fail(Code::kInUse,
                "the durable registration " + entry->name + " has a callback in this node already");
  before = std::exchange(place, entry);
  if (before) before->removed = true;
  return {};
}

bool DurableCallbacks::remove(Entry& entry) {
  transport::MutexLock lock(mutex_);
  const bool first = !entry.removed.exchange(true);
  if (first) entries_.erase(entry.name);
  if (entry.buffered) return first;
  const auto over = [&]() HEADRACE_REQUIRES(mutex_) {
    const auto at = running_.find(entry.name);
    return at == running_.end() || at->second != &entry;
  };
  if (const Waiting waiting(&entry); waiting.possible())
    wait_until(left_, lock.native(), kNever, over);
  return first;
}

bool DurableCallbacks::has(const std::string& name) const {
  const transport::MutexLock lock(mutex_);
  const auto at = entries_.find(name);
  return at != entries_.end() && at->second->plain != 0;
}

std::uint64_t DurableCallbacks::end(const std::string& name) {
  const transport::MutexLock lock(mutex_);
  const auto at = entries_.find(name);
  if (at == entries_.end() || at->second->plain == 0) return 0;  // It is being registered again.
  at->second->ended = true;
  return at->second->plain;
}

std::vector<std::string> DurableCallbacks::names() const {
  const transport::MutexLock lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, entry] : entries_) names.push_back(name);
  return names;
}

std::set<std::string> DurableCallbacks::running() const {
  const transport::MutexLock lock(mutex_);
  std::set<std::string> names;
  for (const auto& [name, entry] : running_) names.insert(name);
  return names;
}

void DurableCallbacks::close() {
  std::map<std::string, std::shared_ptr<Entry>> over;
  const transport::MutexLock lock(mutex_);
  closed_ = true;
  over.swap(entries_);
  for (const auto& [name, entry] : over) entry->removed = true;
}

void DurableCallbacks::run(const HandleRows& rows, Done done) {
  std::shared_ptr<Entry> entry;
  transport::MutexLock lock(mutex_);
  // Wait for a run that began before the store was reopened.
  left_.wait(lock.native(),
             [&]() HEADRACE_REQUIRES(mutex_) { return !running_.contains(rows.name); });
  const auto at = entries_.find(rows.name);
  if (at != entries_.end()) {
    entry = at->second;
    running_[rows.name] = entry.get();
  }
  lock.unlock();
  if (!entry) return done({});
  if (entry->buffered)
    return std::make_shared<BufferedRun>(*this, entry, rows, std::move(done))->pass_next();
  Outcome outcome;
  const Running here(entry.get());
  const auto until = mono_now() + kDurableTurn;
  for (wire::Reader in(rows.rows); !in.at_end() && !entry->removed;) {
    outcome.error = call_with(entry->callback, in.bin(rows.rows.size()),
                              outcome.handled == 0 ? rows.failed : 0, outcome.give_up);
    if (outcome.error) break;
    ++outcome.handled;
    if (mono_now() >= until) break;
  }
  let_go();
  end_run(rows.name);
  done(std::move(outcome));
}

void DurableCallbacks::end_run(const std::string& name) {
  const transport::MutexLock lock(mutex_);
  running_.erase(name);
  left_.notify_all();
}

}  // namespace headrace::runtime
