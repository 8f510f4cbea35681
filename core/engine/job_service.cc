#include "core/engine/job_service.h"

#include "core/router/authorize.h"
#include "core/rows/hosts.h"
#include "core/topic/system_topics.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

// Of the parents that fail because of a part, only the root raises an alarm.
bool passes_failure_on(const job::Job& job) {
  const PartsMode mode = job.wait->mode;
  return job.state == JobState::kError && job.wait->unsuccessful > 0 && !job.link->key.is_zero() &&
         (mode == PartsMode::kFail || mode == PartsMode::kTakeOver);
}

BytesView outputs_of(const wire::JobDone& done) {
  return done.result.substr(done.result.size() - done.outputs);
}

// A successful completion that outlasts the frame in which it has arrived.
class HeldCompletion final {
 public:
  explicit HeldCompletion(const wire::JobDone& done)
      : result_(done.result), notes_(done.notes), done_(done) {
    done_.result = done_.notes = done_.error = done_.traceback = {};
  }

  std::size_t bytes() const { return result_.size() + notes_.size(); }
  wire::JobDone done() const {  // Its views point into this object.
    wire::JobDone whole = done_;
    whole.result = result_;
    whole.notes = notes_;
    return whole;
  }

 private:
  Bytes result_, notes_;
  wire::JobDone done_;
};

}  // namespace

Result<void> JobService::open(const Snapshot& store, job::QueueTablePtr queues) {
  const PeerConfig& config = node_.config;
  const job::OwnerConfig owner{config.id, config.incarnation, config.jobs, std::move(queues),
                               config.reopened};
  parts_.owner = std::make_unique<job::JobOwner>(
      node_.random, owner, [this](Turn&, const job::Job& job) { ended(job); });
  parts_.owner->outcomes().name_credentials_by([this](const NodeId& node) {
    using Credential = job::JobOutcomes::Credential;
    if (node == node_.config.id) return Credential{node_.config.credential};
    const IdentityPtr identity = router_.node_identities().find(node);
    return Credential{std::string(credential_of(identity)), std::string(holder_of(identity)),
                      !tenant_of(identity).empty()};
  });
  return parts_.owner->open(turn_, store);
}

void JobService::tick() {
  parts_.owner->tick(turn_);
  partial_adds_.forget_silent(turn_.mono, router_.payloads());
}

// --- Calls.

void JobService::serve(Ticket ticket, call::AddJobs& call) {
  PendingCalls::Entry& entry = pending_calls_.at(ticket);
  // The program's own calls are limited where the program makes them.
  if (entry.caller.kind != Caller::Kind::kProgram) {
    for (const auto& job : call.jobs) entry.bytes += call::bytes_of(job);
    parts_.for_adds.take(entry.bytes);
  }
  if (call.hears && entry.caller.kind == Caller::Kind::kNode)
    parts_.owner->notifier().set_listening(entry.caller.node, true);
  const auto admitted = [this, ticket](Result<Added> added) {
    const auto* open = pending_calls_.find(ticket);
    if (open == nullptr) return;  // The program's call has timed out.
    parts_.for_adds.hand_on(open->bytes);
    if (!added) return router_.close_call(ticket, fail(added.error()));
    const bool any_stored = added->refused.size() < added->ids.size();
    const auto after = any_stored ? turn_.after(added->level) : After{};
    router_.close_call(ticket, std::move(*added), after);
  };
  const auto from = origin_of(entry.caller, call.label);
  entry.is_being_stored = true;
  call.joined
      ? parts_.owner->admission().add_joined(turn_, std::move(call.jobs), call.repeat, admitted,
                                             from)
      : parts_.owner->admission().add(turn_, std::move(call.jobs), call.repeat, admitted, from);
}

void JobService::serve(Ticket ticket, call::AddPart& call) {
  if (auto good = check_new(call.jobs); !good)
    return router_.close_call(ticket, fail(good.error()));
  const auto here = partial_adds_.take(turn_.mono, pending_calls_.at(ticket).caller, call);
  if (!here) return router_.close_call(ticket, fail(here.error()));
  // An add's last part may be repeated during its sync. The answer 0 must not overtake the success.
  if (*here < call.total)
    return router_.close_call(ticket, part_answer(*here),
                              *here == 0 ? turn_.after(Level::kDisk) : After{});
  pending_calls_.at(ticket).last_part = true;
  call::Any whole = call::AddJobs{call.look_up, std::move(call.jobs)};
  if (router_.forwards_adds()) return router_.dispatch(ticket, whole);
  serve(ticket, std::get<call::AddJobs>(whole));
}

void JobService::serve(Ticket ticket, call::GetJob& call) {
  look_at(ticket, call.id, call.payload);
}

void JobService::serve(Ticket ticket, call::FindJobs& call) {
  // The caller knows only the workers that are still members.
  for (const NodeId& node : parts_.owner->queries().worker_names().matching(call.filter.worker))
    call.query.workers.push_back(node);
  const PlacementTable& where = parts_.job_transfer->where();
  const bool has_other_owners = call.query.owner.is_zero() && !where.other_owners().empty();
  const auto queue = has_other_owners ? queue_elsewhere(call.filter) : "";
  auto filter = job::Filter::make(std::move(call.filter), call.query);
  if (!filter) return router_.close_call(ticket, fail(filter.error()));
  const bool own = pending_calls_.at(ticket).caller.kind == Caller::Kind::kProgram;
  const auto answer = [this, ticket, has_other_owners, queue](Turn& later,
                                                              Result<FoundJobs> found) {
    if (found) found->has_other_owners = has_other_owners;
    if (found) found->queue_elsewhere = queue;
    router_.close_call(ticket, std::move(found), later.visible());
  };
  parts_.owner->queries().find(
      turn_, {std::move(*filter), own ? SIZE_MAX : limits::kReplyBytes,
              [this, ticket] { return pending_calls_.find(ticket) != nullptr; }, answer});
}

// A queue without topics gets the jobs that name it, so it may have any topic.
std::string JobService::queue_elsewhere(const JobFilter& filter) const {
  const auto wanted = TopicPattern::parse(filter.topic);
  const auto could_match = [&](const TopicPattern& topics) { return wanted->overlaps(topics); };
  const PlacementTable& where = parts_.job_transfer->where();
  for (const auto& [name, queue] : parts_.owner->queues().all()) {
    if (!queue.cluster || (!filter.queue.empty() && filter.queue != name)) continue;
    const auto& topics = queue.shape.topics;
    if (wanted && filter.queue.empty() && !topics.empty() &&
        std::ranges::none_of(topics, could_match))
      continue;
    const Home home = where.home(name);
    if (where.successor(home.node) != node_.config.id || !home.next.is_zero()) return name;
  }
  return {};
}

void JobService::serve(Ticket ticket, call::ChangeJobs& call) {
  pending_calls_.set_deadline(ticket, kNever);  // The store always reports the outcome.
  const auto answer = [this, ticket](ChangedJobs changed, const After& after) {
    router_.close_call(ticket, std::move(changed), after);
  };
  if (call.how == call::ChangeJobs::How::kAmend)
    return parts_.owner->amender().amend(turn_, std::move(call), answer);
  parts_.owner->changer().change(turn_, call, adder_of(pending_calls_.at(ticket).caller), answer);
}

void JobService::serve(Ticket ticket, call::WaitJob& call) {
  pending_calls_.wait_for(ticket, call.id);
  // A caller that may not see the job is refused now, and not when the job finishes.
  if (is_limited(pending_calls_.at(ticket).caller.identity) ||
      !parts_.owner->queries().surely_runs(call.id))
    look_at(ticket, call.id);
}

// The alarm commits in the same turn as the job's end, so no crash comes between the two. It is
// stored even if the disk is nearly full, as the outputs of a job are.
void JobService::raise_alarm(const job::Job& job) {
  if (parts_.relay && parts_.relay->registrations().size() == 0) return;
  auto news = decode_params(job::notification_params(job, parts_.owner->viewpoint(turn_)))
                  .value_or(ParamSet{});
  news.set("owner_name", node_.config.name);
  if (!news.contains("error")) news.set("error", "");  // An action fails without a value.
  const auto* worker = job.consumer ? node_.membership.find(*job.consumer) : nullptr;
  if (!job.extended->worker.empty()) {
    news.set("worker", display_name(job.extended->host, job.extended->worker));
  } else if (worker != nullptr) {
    const auto& about = worker->about();
    news.set("worker", display_name(host_of(about.name, about.tags), about.name));
  } else {
    news.set("worker", job.consumer ? job.consumer->hex() : "");
  }
  const auto params = encode(news).value_or(Bytes{});
  const EventRow alarm{.id = EventId::from_raw(job.id.raw()),
                       .node = node_.config.id,
                       .time = turn_.wall,
                       .topic = kJobAlarmTopic,
                       .params = params};
  alarms_.push_back(alarm.bytes());
  if (parts_.relay) publish_alarms();
}

void JobService::publish_alarms() {
  for (const Bytes& row : std::exchange(alarms_, {})) {
    const auto alarm = EventRow::read(row);
    if (alarm && parts_.relay->has_destination(*alarm))
      static_cast<void>(parts_.relay->publish(turn_, {row}, outbox::Relay::Source::kJob));
  }
}

// Waiting callers are answered as soon as the outcome has reached the job's durability level.
void JobService::ended(const job::Job& job) {
  if (job.has_failed() && !passes_failure_on(job)) raise_alarm(job);
  const bool gave_way = job.state == JobState::kDropped && job.extended->gives_way;
  if (job.extras && parts_.scheduler && !gave_way)
    parts_.scheduler->ended(job.extras->tags, {job.id, job.state, job.added, turn_.wall});
  for (const auto ticket : pending_calls_.take_waiters(job.id)) {
    const auto* call = pending_calls_.find(ticket);
    if (call == nullptr) continue;
    const auto most = std::min<std::uint64_t>(call->caller.result_bytes, limits::kResultInRow);
    if (job.stored() && (job.result_bytes > most || job.params_dropped)) {
      look_at(ticket, job.id);  // Too large to be read and copied on this thread.
    } else {
      auto info = job::to_info(job, parts_.owner->viewpoint(turn_));
      parts_.owner->queries().name_workers(info);
      router_.close_call(ticket, std::move(info), turn_.after(job.level));
    }
  }
}

void JobService::look_at(Ticket ticket, const JobId& id, bool payload) {
  using Look = job::JobQueries::Look;
  const auto seen = [this, ticket, id, payload](Result<JobInfo> info) {
    auto* call = pending_calls_.find(ticket);
    if (call == nullptr) return;
    if (info && call->waits && !is_terminal(info->state) && authorize_job(call->caller, *info))
      return;
    if (info) return router_.close_call(ticket, std::move(*info), turn_.visible());
    if (info.error().code != Code::kNotFound || call->caller.kind == Caller::Kind::kNode ||
        (parts_.owner->queries().made(id) && !node_.jobs_travel && !router_.forwards_adds())) {
      return router_.close_call(ticket, fail(info.error()));
    }
    call::Any question = call::GetJob{.id = id, .payload = payload};
    if (call->waits) question = call::WaitJob{id};
    router_.seek_elsewhere(ticket, std::move(question), info.error());
  };
  parts_.owner->queries().look(turn_, id, seen,
                               pending_calls_.at(ticket).waits ? Look::kAwaited
                               : payload                       ? Look::kWithPayload
                                                               : Look::kPlain,
                               pending_calls_.at(ticket).caller.result_bytes_to_read(),
                               [this, ticket] { return pending_calls_.find(ticket) != nullptr; });
}

// --- Messages.

bool JobService::receive(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in) {
  using wire::Kind;
  job::JobOwner& owner = *parts_.owner;
  switch (kind) {
    case Kind::kWindowState: {
      wire::WindowId window;
      wire::WindowState state;
      decode(in, window);
      decode(in, state);
      if (in.ok()) owner.consumers().on_state(turn_, from, life, window, state);
      return true;
    }
    case Kind::kJobDone: on_done(from, in); return true;
    case Kind::kJobHandBack:
      if (wire::JobHandBack back; decode(in, back))
        owner.consumers().on_hand_back(turn_, from, back);
      return true;
    case Kind::kJobClaims:
      if (wire::JobClaims claims; decode(in, claims))
        owner.consumers().on_claims(turn_, from, life, claims);
      return true;
    case Kind::kJobReport:
      if (job::Report report; read_message(in, report))
        owner.reports().on_report(turn_, from, std::move(report));
      return true;
    case Kind::kJobFence:
      if (job::Fence fence; read_message(in, fence)) on_fence(from, fence);
      return true;
    default: return false;
  }
}

void JobService::on_done(const NodeId& from, wire::Reader& in) {
  wire::JobDone done;
  if (!decode(in, done)) return;
  std::optional<Bytes> result;
  if (done.blob != 0) {
    result = router_.payloads().take(Bytes(from.raw()), {{}, done.blob});
    if (!result) return;  // A piece was lost, so the consumer will send the result again.
    done.result = *result;
  }
  if (done.outputs > done.result.size() || done.result.size() - done.outputs > limits::kResultBytes)
    in.fail();
  if (!in.ok() || (for_results_.used_up() && done.result.size() > job::kResultInStanding)) return;
  if (!parts_.owner->fit_on_disk(turn_, from, done)) return;
  if (done.result.empty()) result.reset();
  for_results_.take(done.result.size());
  for_results_.hand_on(done.result.size());
  if (done.outputs > 0 && static_cast<JobEnd::Kind>(done.end) == JobEnd::Kind::kOk)
    return inquire_outputs(from, done);
  if (result && parts_.owner->result_stager().take(turn_, from, done, *result)) return;
  parts_.owner->completions().on_done(turn_, from, done);
}

// The consumer repeats a completion that cannot be held.
std::function<wire::JobDone()> JobService::hold(const NodeId& from, const wire::JobDone& done) {
  if (bytes_in_lookup_ >= limits::kUnwrittenBytes || in_lookup_.size() >= limits::kPendingCalls)
    return {};
  const auto held = std::make_shared<HeldCompletion>(done);
  in_lookup_.emplace(from, done.job_number);
  bytes_in_lookup_ += held->bytes();
  return [this, from, held] {
    in_lookup_.erase({from, held->done().job_number});
    bytes_in_lookup_ -= held->bytes();
    return held->done();
  };
}

// Another owner may hold the unique key of a job that the handler has added.
void JobService::inquire_outputs(const NodeId& from, const wire::JobDone& done) {
  if (in_lookup_.contains({from, done.job_number})) return;
  const IdentityPtr worker = router_.node_identities().find(from);
  Result<std::vector<JobId>> ids;
  if (is_limited(worker))
    ids = authorize_outputs(*worker, outputs_of(done), router_.cluster_facts());
  if (!ids) return refuse_outputs(from, done, ids.error());
  job::InquiryPtr inquiry;
  if (AddInquiries& inquiries = parts_.job_transfer->inquiries(); inquiries.is_active()) {
    if (const auto items = read_items(outputs_of(done), limits::kOutputJobs))
      inquiry = inquiries.inquire(items->jobs, false);
  }
  if (!inquiry) return check_outputs(from, std::move(*ids), done, inquiry);
  const auto release = hold(from, done);
  if (!release) return;
  inquiry->on_answered = [this, from, ids, release, answers = std::weak_ptr(inquiry)](Turn&) {
    check_outputs(from, *ids, release(), answers.lock());
  };
}

// The owner adds a handler's jobs without lookups, so a limited worker's new job could take over the
// ID of a stored job.
void JobService::check_outputs(const NodeId& from, std::vector<JobId> ids,
                               const wire::JobDone& done, const job::InquiryPtr& inquiry) {
  if (ids.empty()) return parts_.owner->completions().on_done(turn_, from, done, inquiry);
  const auto release = hold(from, done);
  if (!release) return;
  const auto checked = [this, from, release, inquiry](Turn&, const Result<void>& unused) {
    const wire::JobDone held = release();
    if (unused) return parts_.owner->completions().on_done(turn_, from, held, inquiry);
    if (unused.error().code == Code::kInvalid) refuse_outputs(from, held, unused.error());
  };
  parts_.owner->admission().check_unused(std::move(ids), checked);
}

void JobService::refuse_outputs(const NodeId& from, wire::JobDone done, const Error& why) {
  const std::string error = job::outputs_error(why);
  done.end = static_cast<std::uint8_t>(JobEnd::Kind::kFail);
  done.error = error;
  done.result = {};
  done.outputs = 0;
  parts_.owner->completions().on_done(turn_, from, done);
}

// A fence halts the queue. A consumer sends one only in answer to a job of that queue.
void JobService::on_fence(const NodeId& from, const job::Fence& fence) {
  if (is_limited(router_.node_identities().find(from)) &&
      !parts_.owner->consumer_nodes().has_got_job(from, fence.queue))
    return;
  parts_.job_transfer->on_fence(turn_, fence);
}

}  // namespace headrace
