#include "nodes/control/queue_risks.h"

#include <algorithm>
#include <set>

#include "core/base/reason.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/queue/queue_table.h"
#include "core/rows/hosts.h"
#include "headrace/settings.h"
#include "nodes/control/fan_out_calls.h"

namespace headrace::control {
namespace {

constexpr Millis kOwnersAnswerWithin{3'000};
constexpr std::size_t kJobsSearchedForKeys = 1'000;

FanOut owners_behind(const Line& ask) {
  return {ask.target, std::min(ask.timeout, kOwnersAnswerWithin)};
}

job::QueueSpec spec_from(const QueueInfo& queue) {
  job::QueueSpec spec{queue.name};
  static_cast<void>(job::read_options(spec, queue.options));  // An owner skips invalid options too.
  return spec;
}

bool is_one_line(const job::QueueSpec& queue) {
  return queue.shape.type == job::QueueType::kOrdered;
}
bool keeps_key_order(const job::QueueSpec& queue) {
  return is_one_line(queue) || queue.shape.per_key == 0;
}
// Whether a job without a key has a place in an order too.
bool orders_every_job(const job::QueueSpec& queue) {
  return is_one_line(queue) ||
         (queue.shape.type == job::QueueType::kKeyed && keeps_key_order(queue));
}

// The one queue that would get all unfinished jobs of `removed`, if there is such a queue.
std::optional<job::QueueSpec> only_successor(const QueueInfo& removed, const QueueReport& all) {
  std::vector<job::QueueSpec> others;
  for (const QueueInfo& queue : all.queues) {
    if (queue.name != removed.name) others.push_back(spec_from(queue));
  }
  const job::QueueTable table(std::move(others));
  std::set<const job::QueueSpec*> successors;
  for (const QueuePart& topic : removed.topics) {
    if (topic.figures.queued + topic.figures.delayed + topic.figures.active > 0)
      successors.insert(&table.of(topic.name, ""));
  }
  return successors.size() == 1 ? std::optional(**successors.begin()) : std::nullopt;
}

// The order of a cluster queue rests on its home, which another queue does not share.
bool keeps_order_of(const job::QueueSpec& removed, const job::QueueSpec& successor) {
  if (removed.cluster) return false;
  if (is_one_line(removed)) return is_one_line(successor);
  return orders_every_job(removed) ? orders_every_job(successor) : keeps_key_order(successor);
}

std::uint64_t jobs_at_offline_owners(const QueueReport& report, const std::string& queue) {
  std::uint64_t jobs = 0;
  for (const OwnerInfo& owner : report.away) {
    for (const OwnerInfo::Backlog& backlog : owner.queues)
      jobs += backlog.queue == queue ? backlog.jobs : 0;
  }
  return jobs;
}

Result<bool> may_have_keyed_jobs(const Line& ask, const std::string& queue) {
  FanOut owners = owners_behind(ask);
  const JobFilter waiting{.limit = kJobsSearchedForKeys,
                          .states = {JobState::kQueued, JobState::kDelayed},
                          .queue = queue,
                          .everywhere = true};
  return search_jobs(owners, waiting).map([](const JobPage& page) {
    return page.jobs.size() >= kJobsSearchedForKeys ||
           std::ranges::any_of(page.jobs, [](const JobInfo& job) { return !job.key.empty(); });
  });
}

}  // namespace

Result<void> check_queue_removal(const Line& ask, const std::string& name) {
  const auto report = show_queue(owners_behind(ask), name);
  if (!report && report.error().code == Code::kNotFound) return {};  // The removal reports that.
  if (!report) return fail(report.error());
  const QueueInfo& queue = report->queues.front();
  const job::QueueSpec spec = spec_from(queue);
  const auto unseen = jobs_at_offline_owners(*report, name);
  const auto waiting = queue.figures.queued + queue.figures.delayed + unseen;
  if (waiting > 0 && spec.suspended) {
    return fail(needs_force("cannot remove the suspended queue " + name + ", because " +
                            count_of(waiting, "waiting job") +
                            " would start in other queues; first run `headrace queue resume " +
                            name + "` or `headrace queue purge " + name + "`"));
  }
  if (waiting == 0 || !keeps_key_order(spec)) return {};
  if (unseen == 0) {
    const auto all = list_queues(owners_behind(ask));
    if (!all) return fail(all.error());
    const auto successor = only_successor(queue, *all);
    if (successor && keeps_order_of(spec, *successor)) return {};
    const auto is_ordered = orders_every_job(spec) ? true : may_have_keyed_jobs(ask, name);
    if (!is_ordered) return fail(is_ordered.error());
    if (!*is_ordered) return {};
  }
  return fail(needs_force("cannot remove queue " + name + ", because " +
                          count_of(waiting, "waiting job") + (unseen == 0 ? " would" : " may") +
                          " lose the queue's order; first run `headrace queue drain " + name +
                          "` or `headrace queue purge " + name + "`"));
}

// A forgotten home is not among the offline owners, and a new node may have taken its name.
Result<void> check_force_is_needed(const Line& ask, const std::string& name,
                                   const std::string& to) {
  // PlacementTable writes this record.
  const auto setting = Settings(ask.target).get("$home." + name, ask.timeout);
  if (!setting && setting.error().code != Code::kNotFound) return fail(setting.error());
  const auto* record = setting ? setting->get_if<ParamSet>() : nullptr;
  if (record == nullptr) return {};
  const auto members = ask(call::ListMembers{});
  if (!members) return fail(members.error());
  const auto named_by = [&](const char* field) {
    return find_member(*members, record->get<std::string>(field).value_or(""));
  };
  const auto home = named_by("node");
  const auto next = record->contains("next") ? named_by("next") : home;
  if (!home || !next || !is_live(*home) || !is_live(*next)) return {};
  const auto target = find_member(*members, to);
  if (!target || (target->id == home->id && next->id == home->id)) return {};
  const auto report = list_queues(owners_behind(ask));
  if (!report) return fail(report.error());
  const auto is_needed = [&](const OwnerInfo& away) {
    return away.id == home->id || away.id == next->id;
  };
  if (std::ranges::any_of(report->away, is_needed)) return {};
  return fail(Code::kInvalid, Reason::kNeedsForce,
              "the home " + printable(home->name) +
                  " is online, and a forced move can break the order, limits and deduplication of "
                  "queue " +
                  name + "; a move without --force keeps them; to force it anyway, pass --yes");
}

}  // namespace headrace::control
