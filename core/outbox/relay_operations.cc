// Relay: the operator commands and statistics.
#include "core/base/utf8.h"
#include "core/outbox/relay.h"

namespace headrace::outbox {
namespace {

Error no_such_destination(const std::string& destination, const std::string& node) {
  return {Code::kNotFound, "node " + node + " knows no durable registration " + shown(destination)};
}

RowPage to_shown(const Page& page, const call::ViewOutbox& call, const Head& head) {
  RowPage shown{{}, page.next};
  for (const ArchivedRow& one : page.rows) {
    const auto event = one.damaged ? std::nullopt : EventRow::read(one.row);
    if (!event || (call.id && event->id != call.id)) continue;
    const bool front = call.state == RowState::kPending && one.number == head.done + 1;
    shown.rows.push_back(
        {one.number, call.state, front ? head.front.attempts : one.attempts,
         front ? head.front.error : one.error, event->id, std::string(event->topic), event->time,
         decode_params(event->params).value_or(ParamSet{}), decode_headers(event->headers),
         event->payload.size(), Bytes(call.id ? event->payload : BytesView{})});
    if (shown.rows.size() < call.limit) continue;
    shown.next = one.number;
    break;
  }
  return shown;
}

// Returns a callback that sums the counts of `lines` lines, and calls `done` after the last one.
Line::Counted sum_of(std::size_t lines, Line::Counted done) {
  auto state = std::make_shared<std::pair<std::size_t, Result<std::uint64_t>>>(lines, 0);
  return [state, done = std::move(done)](Turn& turn, const Result<std::uint64_t>& count) {
    auto& [left, sum] = *state;
    if (sum) sum = count ? *sum + *count : count;
    if (--left == 0) done(turn, sum);
  };
}

}  // namespace

DestinationInfo Relay::info_of(const Line& line, MonoTime now) const {
  auto info = line.info(now);
  if (info.inbox) info.node = config_.self;
  const Registered* registration = registrations_.find(info.node, info.name);
  info.node_name = registration != nullptr ? registration->record.node_name : info.node.hex();
  if (registration == nullptr) return info;
  info.topic = registration->record.wanted.topic;
  if (!info.inbox)
    info.backlog_percent = percent_of_limit(registration->backlog_bytes(), line.backlog_limit());
  return info;
}

// `destination` is NAME, NAME@NODE or NAME/inbox, or empty for all lines.
std::vector<Line*> Relay::named(const std::string& destination) const {
  const auto name = destination.substr(0, destination.find_first_of("@/"));
  std::vector<Line*> lines;
  const auto look_at = [&](Line& line) {
    if (line.name().name == kTransfers) return;
    if (destination.empty()) return lines.push_back(&line);
    if (line.name().name != name) return;
    const auto info = info_of(line, {});
    if (destination == name || destination == info.label() ||
        destination == name + "@" + line.name().node.hex())
      lines.push_back(&line);
  };
  for (const auto& [to, stream] : streams_) look_at(*stream);
  for (const auto& [of, inbox] : inboxes_) look_at(*inbox);
  return lines;
}

OutboxInfo Relay::info(MonoTime now, const std::string& only) const {
  OutboxInfo all{running_, conditions_.held, unrouted_->pending()};
  all.no_destination = unrouted_->no_destination();
  unmatched_.describe(all);
  for (const Line* line : named(only)) {
    auto info = info_of(*line, now);
    if (!info.topic.empty() || info.pending + info.dead > 0)
      all.destinations.push_back(std::move(info));
  }
  std::ranges::stable_sort(all.destinations, {}, &DestinationInfo::name);
  return all;
}

void Relay::look(Turn& turn, const call::ViewOutbox& call,
                 std::function<void(Result<Bytes>)> seen) {
  const auto lines = named(call.destination);
  if (lines.empty() && (call.limit > 0 || !call.destination.empty()))
    return seen(fail(no_such_destination(call.destination, config_.name)));
  if (call.limit == 0) return seen(call::to_body(info(turn.mono, call.destination)));
  Line& line = *lines.front();
  line.look(turn, call.state, call.after,
            [&line, call, seen = std::move(seen)](Turn&, const Result<Page>& page) {
              seen(page.map([&](const Page& rows) {
                return call::to_body(to_shown(rows, call, line.head()));
              }));
            });
}

void Relay::change(Turn& turn, const call::ChangeOutbox& call, Line::Counted done) {
  using How = call::ChangeOutbox::How;
  if (call.how == How::kRelayOnce) return begin_pass(std::move(done));
  if (call.how == How::kForward) return forward(turn, call, std::move(done));
  if (call.how == How::kDrop && call.destination == kTransfers)
    return done(turn, drop_unreadable_transfers(turn));
  if (call.how == How::kDrop && call.destination.ends_with(kUnmatchedSuffix)) {
    const auto topics = TopicPattern::parse(
        call.destination.substr(0, call.destination.size() - kUnmatchedSuffix.size()));
    return done(turn, topics.map([&](const auto& some) { return unmatched_.drop(turn, some); }));
  }
  const auto lines = named(call.destination);
  if (lines.empty() && !call.destination.empty())
    return done(turn, fail(no_such_destination(call.destination, config_.name)));
  if (call.how == How::kStart || call.how == How::kStop) running_ = call.how == How::kStart;
  const auto counted = sum_of(lines.size() + 1, std::move(done));
  for (Line* line : lines) {
    switch (call.how) {
      case How::kRetry: line->retry(turn, call.id, counted, call.most); continue;
      case How::kDiscard: line->discard(turn, call.id, counted, call.most); continue;
      case How::kPurgeOnce: line->purge(turn, counted); continue;
      case How::kDrop: counted(turn, line->drop(turn)); continue;
      case How::kPause: line->pause(turn, true); break;
      case How::kResume: line->pause(turn, false); break;
      case How::kNudge: line->nudge(); break;
      default: bound(*line);
    }
    counted(turn, 1);
  }
  counted(turn, 0);
}

// A readable batch stays, because only its receiver can tell where the jobs belong.
std::uint64_t Relay::drop_unreadable_transfers(Turn& turn) {
  std::uint64_t count = 0;
  for (const auto& [to, stream] : streams_) {
    if (stream->has_unreadable_row()) count += stream->drop(turn);
  }
  return count;
}

// `call.destination` is the name of one of this node's own registrations.
void Relay::replay(Turn& turn, const call::ChangeOutbox& call, Inbox::Replayed done) {
  if (!call.since || !call.id || call.id->is_zero())
    return done(turn, fail(Code::kInvalid, "a replay needs a time and an ID"));
  if (registrations_.find(config_.self, call.destination) == nullptr)
    return done(turn, fail(no_such_destination(call.destination, config_.name)));
  Inbox& own = inbox(call.destination);
  if (!conditions_.room && own.head().replay.id != call.id) {
    return done(
        turn, fail(Code::kFull, "the disk of node " + config_.name + " is full; free some space"));
  }
  own.replay(turn, *call.id, *call.since, std::move(done));
}

void Relay::begin_pass(Line::Counted done) {
  Pass& pass = passes_.emplace_back(Pass{{}, 0, std::move(done)});
  for (const auto& [to, stream] : streams_) {
    if (stream->pending() == 0 || conditions_.held || to.second == kTransfers) continue;
    pass.until.emplace_back(stream.get(), stream->head().tail);
    pass.sent_before += stream->head().counts.sent;
    if (!running_) stream->set_bound(stream->head().tail, "the relay is stopped");
  }
}

// A pass ends when each of its streams has sent the rows that were pending, or is stalled.
void Relay::end_passes(Turn& turn) {
  std::erase_if(passes_, [&](const Pass& pass) {
    std::uint64_t sent = 0;
    for (const auto& [stream, last] : pass.until) {
      if (stream->head().done < last && stream->why().empty()) return false;
      sent += stream->head().counts.sent;
    }
    pass.done(turn, sent - pass.sent_before);
    return true;
  });
  if (!passes_.empty()) return;
  for (const auto& [to, stream] : streams_) bound(*stream);
}

void Relay::count_links(call::LinkTotals& links) const {
  for (const auto& [to, stream] : streams_) {
    if (to.second == kTransfers) {
      links[to.first].jobs_moved = stream->head().stream.jobs;
    } else {
      links[to.first].durable_events_sent += stream->head().counts.sent;
    }
  }
}

void Relay::metrics(MetricList& out) const {
  std::uint64_t outgoing = 0, sent = 0, incoming = 0, handled = 0;
  std::uint64_t dead = 0, dropped = 0, diverged = 0;
  const auto sum = [&](const Line& line, std::uint64_t& pending, std::uint64_t& done) {
    const Head::Counts& counts = line.head().counts;
    pending += line.pending();
    done += counts.sent;
    dead += counts.dead;
    dropped += counts.dropped;
    diverged += counts.diverged;
  };
  for (const auto& [to, stream] : streams_) {
    if (to.second != kTransfers) sum(*stream, outgoing, sent);
  }
  for (const auto& [name, inbox] : inboxes_) sum(*inbox, incoming, handled);
  out.gauge("headrace_durable_registrations", registrations_.size(),
            "Durable registrations in the cluster that this node knows.");
  out.gauge("headrace_durable_events_unrouted", unrouted_->pending(),
            "Durable events that wait until this node knows the cluster's registrations.");
  out.counter("headrace_durable_events_unwanted_total", unrouted_->no_destination(),
              "Durable events that matched no durable registration and did not need one.");
  out.gauge("headrace_durable_events_unmatched", unmatched_.count(),
            "Durable events that are kept until a durable registration matches.");
  out.gauge("headrace_durable_events_outgoing", outgoing,
            "Copies of durable events that wait to be sent.");
  out.counter("headrace_durable_events_sent_total", sent,
              "Copies of durable events that their destination has stored.");
  out.gauge("headrace_durable_events_incoming", incoming,
            "Durable events that wait for a callback on this node.");
  out.counter("headrace_durable_events_handled_total", handled,
              "Durable events that callbacks on this node have handled.");
  out.gauge("headrace_durable_events_dead", dead,
            "DEAD durable events (dead letters) on this node.");
  out.gauge("headrace_durable_events_dropped", dropped,
            "Durable events that were dropped and are not known to have arrived.");
  out.counter("headrace_durable_divergences_total", diverged,
              "Times that a delivery stream found that a store was restored from a copy.");
}

}  // namespace headrace::outbox
