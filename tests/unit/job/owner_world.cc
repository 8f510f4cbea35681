#include "tests/unit/job/owner_world.h"

#include <algorithm>

#include "core/flow/period.h"
#include "core/store/keys.h"
#include "core/wire/blob.h"
#include "core/wire/kinds.h"

namespace headrace::job {
namespace {

const Error kNoFiles{Code::kStore, "Too many open files"};

struct BadCursor final : Cursor {
  void seek(BytesView) override {}
  void seek_before(BytesView) override {}
  bool valid() const override { return false; }
  void next() override {}
  void previous() override {}
  BytesView key() const override { return {}; }
  BytesView value() const override { return {}; }
  Result<void> status() const override { return fail(kNoFiles); }
};
struct BadSnapshot final : Snapshot {
  Result<std::optional<Bytes>> get(BytesView) const override { return fail(kNoFiles); }
  std::unique_ptr<Cursor> cursor() const override { return std::make_unique<BadCursor>(); }
};

}  // namespace

OwnerWorld::OwnerWorld(Retention retention, OwnerOptions options, const std::function<void(OwnerWorld&)>& before)
    : options_(std::move(options)) {
  options_.retention = retention;
  options_.early_dispatch = false;  // tests/unit/peer has that
  if (before) before(*this);
  open();
}

NewJob spec(const std::string& topic, int priority) {
  NewJob job;
  job.topic = topic;
  job.priority = static_cast<std::uint8_t>(priority);
  return job;
}

void OwnerWorld::open() {
  OwnerConfig config{self, life, options_};
  owner = std::make_unique<JobOwner>(
      random, config, [this](Turn&, const Job& job) { ends.emplace_back(job.id, job.state); });
  auto snapshot = store.snapshot();
  REQUIRE(snapshot);
  const auto opened = owner->open(now, **snapshot);
  INFO((opened ? std::string("opened") : opened.error().message));
  REQUIRE(opened);
  turn();  // as the Peer sees to it that nothing is told before
}

void OwnerWorld::reopen() {
  owner.reset();
  now.end();
  log_ = {};
  store.reopen();
  ++life;
  open();
}

TestConsumer& OwnerWorld::consumer(std::uint64_t node, const std::string& topics, Marks marks,
                                   ConsumerNumber number) {
  consumers.push_back(std::make_unique<TestConsumer>(node_id(node), node_id(node) == self ? life : 1000, number, marks));
  advertise(*consumers.back(), topics);
  settle();
  return *consumers.back();
}

void OwnerWorld::advertise(const TestConsumer& consumer, const std::string& topics) {
  owner->consumers().set_consumers(now, consumer.node, consumer.life, {{consumer.number, topics, 1}});
}

JobId OwnerWorld::add(NewJob job, bool look_up) {
  std::vector<NewJob> jobs;
  jobs.push_back(std::move(job));
  return add_many(std::move(jobs), look_up).front();
}

std::vector<JobId> OwnerWorld::add_many(std::vector<NewJob> jobs, bool look_up) {
  const auto number = ++last_add;
  begin_add(number, std::move(jobs), look_up);
  settle();
  const auto at = answers.find(number);
  REQUIRE(at != answers.end());
  REQUIRE(at->second.ids);
  return *at->second.ids;
}

void OwnerWorld::begin_add(std::uint64_t number, std::vector<NewJob> jobs, bool look_up) {
  owner->admission().add(now, std::move(jobs), look_up, [this, number](const Result<Added>& added) {
    const AddAnswer answer{added.map([](const Added& all) { return all.ids; }), added ? added->level : Level::kMemory};
    REQUIRE(answers.emplace(number, answer).second);  // once each
  });
}

TurnLog& OwnerWorld::log() {
  log_.take(now);
  return log_;
}

bool OwnerWorld::turn() {
  owner->end_turn(now);
  if (owner->counts().lanes <= 1000) owner->invariants();  // else the checks would take the time
  auto& asked = log();
  if (!asked.pending.empty()) REQUIRE(store.write(asked.pending, asked.sync));
  asked.pending.clear();
  asked.sync = false;
  const auto later = std::exchange(asked.later, {});
  for (const auto& [after, continuation] : later) continuation(now);
  return !later.empty();
}

void OwnerWorld::read_early() {
  if (log().reads.empty()) return;
  auto snapshot = store.snapshot();
  REQUIRE(snapshot);
  for (auto& task : std::exchange(log_.reads, {})) {
    read_.push_back(read_fails && read_fails() ? task(BadSnapshot()) : task(**snapshot));
  }
}

void OwnerWorld::settle() {
  for (int rounds = 0;; ++rounds) {
    REQUIRE(rounds < 10'000);
    bool moved = turn();
    read_early();
    moved |= !read_.empty();
    for (auto& result : std::exchange(read_, {})) result(now);
    moved |= deliver();
    moved |= collect();
    if (!moved && log().pending.empty()) return;
  }
}

bool OwnerWorld::deliver() {
  auto& sent = log().sent;
  const bool any = !sent.empty();
  for (; !sent.empty(); sent.pop_front()) {
    for (auto& one : consumers) {
      if (one->node == sent.front().to && !one->deaf) receive(*one, sent.front());
    }
  }
  return any;
}

void OwnerWorld::receive(TestConsumer& consumer, const TurnLog::Sent& sent) {
  auto bytes = std::make_shared<Bytes>(sent.message);
  wire::Reader in(*bytes);
  in.array(64);
  const auto kind = static_cast<wire::Kind>(in.u64());
  wire::WindowId id;
  if (kind == wire::Kind::kJobItem) {
    wire::JobItem item;
    REQUIRE(decode(in, item));
    if (item.window.consumer != consumer.number) return;
    if (consumer.window.on_item({self, item.window.queue}, life, item.head) != Arrival::kTaken) return;
    consumer.held.push_back({bytes, item});
    consumer.history.push_back(item);
    consumer.kept.push_back(bytes);
  } else if (kind == Order::kKind) {
    REQUIRE(read_message(in, consumer.orders.emplace_back()));
  } else if (kind == wire::Kind::kAnnounce) {
    wire::Announce announce;
    decode(in, id);
    decode(in, announce);
    if (id.consumer == consumer.number) consumer.window.on_announce({self, id.queue}, life, announce);
  } else if (kind == wire::Kind::kMark) {
    wire::Mark mark;
    decode(in, id);
    decode(in, mark);
    if (id.consumer == consumer.number) consumer.window.on_mark({self, id.queue}, life, mark);
  } else if (kind == wire::Kind::kJobDoneAck) {
    wire::JobDoneAck ack;
    REQUIRE(decode(in, ack));
    for (const auto number : ack.accepted) consumer.answers[{ack.life, number}] = true;
    for (const auto number : ack.refused) consumer.answers[{ack.life, number}] = false;
  } else if (kind == wire::Kind::kJobClaimsAck) {
    wire::JobClaimsAck ack;
    REQUIRE(decode(in, ack));
    ++consumer.claims_answered;
    for (const auto& claim : ack.refused) consumer.claims_refused.push_back(claim);
  } else if (kind != wire::Kind::kJobRecall) {  // which it ignores
    REQUIRE(kind == wire::Kind::kBlob);
    wire::BlobPiece piece;
    REQUIRE(decode(in, piece));
    REQUIRE(blobs[piece.blob].size() == piece.offset);
    blobs[piece.blob].append(piece.bytes);
  }
  REQUIRE(in.ok());
}

bool OwnerWorld::collect() {
  bool any = false;
  for (auto& one : consumers) {
    std::vector<WindowReceiver::Outgoing> states;
    std::vector<WindowReceiver::Dropped> dropped;
    one->window.collect(states, dropped);
    for (const auto& drop : dropped) {
      std::erase_if(one->held, [&](const auto& job) { return job.item.head.id() == drop.item; });
    }
    if (one->deaf) continue;
    for (const auto& outgoing : states) {
      if (outgoing.state.sender != life) continue;
      owner->consumers().on_state(now, one->node, one->life, {one->number, outgoing.to.queue}, outgoing.state);
      any = true;
    }
  }
  return any;
}

void OwnerWorld::advance(Nanos duration) {
  const auto end = now.mono + duration;
  while (now.mono < end) {
    const auto step = std::min<Nanos>(kWindowPeriod, end - now.mono);
    now.mono += step;
    now.wall += std::chrono::duration_cast<Micros>(step);
    for (auto& one : consumers) {
      if (one->window.period_needed()) one->window.on_period();
    }
    if (owner->next_timer(now) <= now.mono) owner->tick(now);
    settle();
  }
}

void OwnerWorld::remove_dead_letters() {
  const auto found = find({.limit = 1'000, .states = {JobState::kGivenUp, JobState::kError}});
  for (const JobInfo& job : found.value()) {
    owner->changer().change(now, {{}, call::ChangeJobs::How::kErase, {job.number}}, {},
                            [](const auto&...) {});
  }
  settle();
}

void OwnerWorld::skip(Micros duration) {
  now.at({now.mono + duration, now.wall + duration});
  owner->consumers().held_up(duration);
  advance(Millis{1});
}

wire::JobDone OwnerWorld::finish(TestConsumer& consumer, std::size_t i, JobEnd::Kind kind,
                                 const std::string& error, std::optional<Millis> retry_after,
                                 BytesView result) {
  const Arrived arrived = consumer.held.at(i);
  consumer.held.erase(consumer.held.begin() + static_cast<std::ptrdiff_t>(i));
  const SenderKey from{self, arrived.item.window.queue};
  consumer.window.on_started(from, arrived.item.head.id());
  consumer.window.on_ended(from, arrived.item.head.id());
  wire::JobDone done;
  done.token = arrived.item.token;
  done.job_number = arrived.item.job_number;
  done.end = static_cast<std::uint8_t>(kind);
  static std::deque<std::string> texts;  // `done` holds views
  done.error = texts.emplace_back(error);
  done.retry_after = retry_after;
  done.result = result;
  if (kind != JobEnd::Kind::kOk) done.took = Slowdown::kQuick;  // so that no worker is slowed
  this->done(consumer, done);
  consumer.window.on_acknowledged(from, life, arrived.item.head.id());
  settle();
  return done;
}

void OwnerWorld::done(const TestConsumer& from, const wire::JobDone& message) {
  owner->completions().on_done(now, from.node, message);
  settle();
}

std::optional<JobInfo> OwnerWorld::info(const JobId& id) {
  Result<JobInfo> seen = fail(Code::kTimeout, "no answer");
  owner->queries().look(now, id, [&](Result<JobInfo> info) { seen = std::move(info); });
  settle();
  if (seen) return *seen;
  REQUIRE(seen.error().code == Code::kNotFound);
  return {};
}

Result<std::vector<JobInfo>> OwnerWorld::find(const JobFilter& filter, std::size_t most_bytes,
                                              JobQuery::Detail detail) {
  Result<std::vector<JobInfo>> found = fail(Code::kTimeout, "no answer");
  const auto made = Filter::make(filter, {detail});
  if (!made) return fail(made.error());
  owner->queries().find(now, {*made, most_bytes, [] { return true; },
                    [&](Turn&, const auto& rows) { found = rows.map([](const FoundJobs& all) { return all.jobs; }); }});
  settle();
  return found;
}

std::size_t OwnerWorld::stored(std::optional<JobState> state) {
  const auto snapshot = store.snapshot().value();
  const auto at = snapshot->cursor();
  std::size_t count = 0;
  for (at->seek(keys::standings({0, UINT64_MAX})); at->valid() && keys::parse_standings(at->key());) {
    Segment segment(*at, keys::parse_standings(at->key())->segment);
    segment.each([&](const Standing& job, BytesView) {
      count += !job.purged && (!state || state == state_of(job, owner->viewpoint(now)));
    });
    at->seek(keys::standings({segment.number() + 1, UINT64_MAX}));
  }
  return count;
}

JobState OwnerWorld::state(const JobId& id) {
  const auto known = info(id);
  REQUIRE(known);
  return known->state;
}

bool OwnerWorld::has(BytesView key) {
  auto snapshot = store.snapshot();
  REQUIRE(snapshot);
  const auto row = (*snapshot)->get(key);
  REQUIRE(row);
  return row->has_value();
}

std::size_t OwnerWorld::rows(keys::Space space) {
  auto snapshot = store.snapshot();
  REQUIRE(snapshot);
  const auto cursor = (*snapshot)->cursor();
  std::size_t count = 0;
  for (cursor->seek(keys::space(space)); cursor->valid() && keys::in_space(cursor->key(), space);
       cursor->next()) {
    ++count;
  }
  return count;
}

}  // namespace headrace::job
