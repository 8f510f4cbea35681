// Queues and owners as shared records, and the calls about them.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/job/job_owner.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/schedule/scheduler.h"
#include "core/settings/shared_settings.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/queues.h"

namespace headrace {
namespace {

// And its id: its name, and how many jobs it has not finished, since when. For the time in which it is away.
constexpr std::string_view kOwnerRecords = "$owner.";
// Each costs every other owner a sync.
constexpr Millis kLookAtBacklog{500}, kTellBacklog{3000}, kForEachMember{200};

template <typename Use>
void each_record(const SharedSettings& settings, std::string_view prefix, const Use& use) {
  const auto& all = settings.table().all();
  for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at) {
    if (const auto& bytes = at->second.value)
      use(at->first.substr(prefix.size()), decode_value(*bytes).value_or(Value{}));
  }
}

ParamSet map_at(const SharedSettings& settings, const std::string& name) {
  const StoredSetting* record = settings.find(name);
  return decode_params(record != nullptr ? record->value.value_or(Bytes{}) : Bytes{})
      .value_or(ParamSet{});
}

}  // namespace

job::QueueTablePtr Peer::read_queues() {
  std::vector<job::QueueSpec> queues;
  each_record(*settings_, job::kQueueRecords, [&](const std::string& name, const Value& options) {
    auto good = job::check_queue_name(name);
    if (good)
      good = read_options(queues.emplace_back(job::QueueSpec{name}),
                          options.as<ParamSet>().value_or(ParamSet{}));
    if (!good) turn_.note(good.error().message + "; the invalid value is ignored");
  });
  std::set<std::string> suspended;
  each_record(*settings_, job::kSuspendedRecords, [&](const std::string&, const Value& node) {
    suspended.insert(fit_text(node.as_text().value_or(""), limits::kNameBytes));
  });
  return std::make_shared<job::QueueTable>(std::move(queues), std::move(suspended));
}

bool Peer::queues_refuse_adds() const { return owner_->queues().shapes_adds(); }

void Peer::follow_records(const Now& now) {
  const auto names = settings_->take_own_changed();
  const auto counts = [](const std::string& name) {
    return name.starts_with(job::kQueueRecords) || name.starts_with(job::kSuspendedRecords);
  };
  if (std::any_of(names.begin(), names.end(), counts)) {
    owner_->set_queues(at(now), read_queues());
    porter_->on_queues_changed();
  }
  if (std::ranges::any_of(names, Whereabouts::concerns)) follow_whereabouts();
  for (const auto& name : names) {
    follow_generation_record(name);
    follow_durable(name);
    scheduler_->follow_record(at(now), name);
    if (name.starts_with(kStoreNames))
      tell_scheduler(NodeId::parse(name.substr(kStoreNames.size())).value_or(NodeId{}));
  }
}

void Peer::follow_queues(const Now& now) {
  // It may have missed that a queue was suspended, or keeps an order now.
  owner_->hold_dispatches(settings_->catches_up(now.mono) || generation_.is_asking() ||
                          generation_.is_held() || scheduler_->holds_jobs());
  follow_hand_over(now);
  if (now.mono >= backlog_.look_at) look_at_backlog(now);
}

void Peer::look_at_backlog(const Now& now) {
  backlog_.look_at = now.mono + kLookAtBacklog;
  const auto counts = owner_->counts();
  const std::pair state(counts.unfinished, counts.dispatched);
  if (!settings_->has_company() || std::exchange(backlog_.seen, state) == state) return;
  backlog_.look_at = kNever;
  const JobFilter first{.limit = 1,
                        .states = {JobState::kQueued, JobState::kDelayed, JobState::kActive}};
  const auto found = [this](Turn& later, const Result<FoundJobs>& oldest) {
    if (oldest)
      backlog_.since =
          oldest->jobs.empty() ? std::nullopt : std::optional(oldest->jobs.front().added);
    backlog_.look_at = later.mono + kTellBacklog + kForEachMember * membership_.live();
    tell_backlog(later);
  };
  owner_->find(at(now), {*job::Filter::make(first, {JobQuery::Detail::kBrief}), SIZE_MAX,
                         [] { return true; }, found});
}

void Peer::tell_backlog(const Now& now) {
  if (!settings_ || !settings_->has_company() || !room_) return;
  const auto unfinished = owner_->counts().unfinished;
  ParamSet backlog{{"name", config_.name}, {"unfinished", unfinished}};
  if (unfinished > 0) backlog.set("since", backlog_.since.value_or(now.wall));
  const auto name = std::string(kOwnerRecords) + config_.id.hex();
  const auto bytes = encode(backlog);
  // Where there is no room for it, the others tell that they don't know.
  if (bytes && backlog != map_at(*settings_, name))
    static_cast<void>(settings_->change(name, *bytes, random_id<wire::ChangeId>(random_)));
}

std::vector<OwnerInfo> Peer::owners(const Now& now) const {
  std::map<NodeId, OwnerInfo> all;
  for (const auto& member : membership_.members()) {
    if (member.about().has_store)
      all[member.id()] = {member.id(), member.about().name,
                          !member.live() && member.id() != config_.id};
  }
  if (settings_) {
    each_record(*settings_, kStoreNames, [&](const std::string& hex, const Value&) {
      const auto id = NodeId::parse(hex);
      if (!id) return;
      OwnerInfo& owner = all.try_emplace(*id, OwnerInfo{*id, hex, true}).first->second;
      const auto told = map_at(*settings_, std::string(kOwnerRecords) + hex);
      if (owner.away)
        owner.name =
            fit_text(told.get<std::string>("name").value_or(owner.name), limits::kNameBytes);
      if (const auto count = told.get<std::uint64_t>("unfinished")) owner.unfinished = *count;
      if (const auto since = told.get<WallTime>("since"))
        owner.oldest = now.wall - std::clamp(*since, WallTime{}, now.wall);
      if (owner.away && settings_->is_retired(*id)) all.erase(*id);
    });
  }
  std::vector<OwnerInfo> rows;
  rows.reserve(all.size());
  for (auto& [id, owner] : all) rows.push_back(std::move(owner));
  return rows;
}

// --- Calls.

void Peer::serve(const Now& now, Ticket ticket, call::ChangeQueue& call) {
  if (call.change.is_zero()) call.change = random_id<wire::ChangeId>(random_);
  if (!settings_) return forward(now, ticket, std::move(call), any_owner());
  changes_.emplace_back(ticket, std::move(call));
}

void Peer::make_change(Ticket ticket, const call::ChangeQueue& call) {
  using How = call::ChangeQueue::How;
  follow_records(turn_);
  const auto name = std::string(job::kQueueRecords) + call.name;
  const bool there = settings_->find(name) != nullptr;
  if (!there && call.name != job::kDefaultQueue) {
    if (call.how == How::kAmend) return close_call(ticket, fail(job::no_such_queue(call.name)));
    std::size_t queues = 1;
    each_record(*settings_, job::kQueueRecords, [&](const std::string& one, const Value&) {
      queues += one != job::kDefaultQueue ? 1U : 0U;
    });
    if (queues >= limits::kQueues) {
      return close_call(
          ticket,
          fail(Code::kFull, "there are " + std::to_string(limits::kQueues) +
                                " queues already: remove some, or separate jobs by `key` instead"));
    }
  }
  const auto before = map_at(*settings_, name);
  ParamSet kept;
  for (const auto& [option, value] : before) {
    if (call.how != How::kReplace || option == "suspended" || option == "draining")
      kept.set(option, value);
  }
  const auto options = there && call.how == How::kDeclare
                           ? before
                           : job::change_options(call.name, kept, call.options);
  auto bytes = options.and_then([](const ParamSet& all) { return encode(Value(all)); });
  if (!bytes) return close_call(ticket, fail(bytes.error()));
  if (job::QueueSpec queue{call.name}; read_options(queue, *options) && queue.cluster) {
    const job::QueueSpec* was = owner_->queues().find(call.name);
    if (auto given =
            was != nullptr && was->cluster ? Result<void>{} : porter_->give_home(call.name);
        !given)
      return close_call(ticket, fail(given.error()));
  }
  if (!there || *options != before) {
    if (auto made = settings_->change(name, *bytes, call.change); !made)
      return close_call(ticket, fail(made.error()));
  }
  close_call(ticket, std::move(*bytes), settings_->stored(turn_));
}

void Peer::serve(const Now& now, Ticket ticket, call::ViewQueues& call) {
  using Part = call::ViewQueues::Part;
  if (call.part == Part::kConsumers && call.node == config_.id)
    return close_call(ticket, QueueView{.consumers = intake_.loads()});
  if (!owns(call.node))
    return forward(now, ticket, call, call.node.is_zero() ? any_owner() : call.node);
  if (call.part == Part::kOwners) return close_call(ticket, QueueView{.owners = owners(now)});
  owner_->view(at(now), call.name, [this, ticket](Result<QueueView> view) {
    if (!view) return close_call(ticket, fail(view.error()));
    for (QueueInfo& info : view->queues) {
      const job::QueueSpec* queue = owner_->queues().find(info.name);
      if (queue != nullptr && queue->cluster) info.home = porter_->where().home(info.name).name;
    }
    close_call(ticket, std::move(view));
  });
}

}  // namespace headrace
