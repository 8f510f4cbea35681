#include "headrace/queues.h"

#include <algorithm>
#include <set>

#include "core/base/utf8.h"
#include "core/control/bulk_change.h"
#include "core/control/owner_search.h"
#include "core/queue/queue_table.h"
#include "core/rows/hosts.h"
#include "headrace/limits/fields.h"
#include "headrace/settings.h"
#include "nodes/control/fan_out_calls.h"
#include "nodes/control/member_survey.h"
#include "nodes/control/queue_risks.h"
#include "nodes/threads/poll.h"

namespace headrace {
namespace {

using QueueChange = call::ChangeQueue::How;
using Part = call::ViewQueues::Part;

constexpr Millis kDrainLook{100};
constexpr Millis kConsumerAnswers{1000};

Result<ParamSet> change_queue(const control::Line& ask, QueueChange how, std::string name,
                              ParamSet options) {
  const auto encoded = job::check_queue_name(name).and_then(
      [&] { return encode(Value(options), limits::kSettingBytes); });
  if (!encoded) return fail(encoded.error());
  return ask(call::ChangeQueue{{}, how, std::move(name), std::move(options)})
      .and_then(decode_params);
}

// A record's name takes no blanks, which a node's may have.
std::string suspended_record(std::string_view node) {
  return (std::string(job::kSuspendedRecords) + to_hex(node)).substr(0, limits::kSettingNameBytes);
}

using ConsumerTotals = std::map<std::pair<NodeId, std::uint32_t>, QueueConsumer>;

// Adds what one owner reports about a consumer.
void add_consumer(ConsumerTotals& totals, const QueueConsumer& part) {
  const auto [at, is_new] = totals.try_emplace({part.node, part.number}, part);
  if (is_new) return;
  QueueConsumer& total = at->second;
  if (total.reason.empty()) std::tie(total.reason, total.why) = std::tie(part.reason, part.why);
  total.run.merge(part.run);
  total.succeeded += part.succeeded;
  total.failed += part.failed;
  if (part.failures_in_a_row > total.failures_in_a_row || total.last_error.empty())
    total.last_error = part.last_error;
  total.failures_in_a_row = std::max(total.failures_in_a_row, part.failures_in_a_row);
  total.paused_until = std::max(total.paused_until, part.paused_until);
}

// One queue, over its owners.
struct QueueTotal {
  QueueInfo info;
  std::map<std::string, JobFigures> topics;
  ConsumerTotals consumers, failing;

  void add(const OwnerInfo& owner, const QueueInfo& part) {
    if (info.owners.empty()) info = {part.name, part.type, part.options};
    if (info.home.empty()) info.home = part.home;
    if (info.why.empty() || part.figures.oldest > info.figures.oldest) info.why = part.why;
    info.figures.merge(part.figures);
    info.owners.push_back({owner.name, part.figures});
    for (const auto& topic : part.topics) topics[topic.name].merge(topic.figures);
    for (const auto& consumer : part.consumers) add_consumer(consumers, consumer);
    for (const auto& consumer : part.failing) add_consumer(failing, consumer);
  }
  QueueInfo take() {
    for (auto& [name, figures] : topics) info.topics.push_back({name, std::move(figures)});
    for (auto& [key, consumer] : consumers) info.consumers.push_back(std::move(consumer));
    for (auto& [key, consumer] : failing) info.failing.push_back(std::move(consumer));
    return std::move(info);
  }
};

// Asks each owner for its part of the queue `only`, or of all queues. Returns the owners that are away.
Result<std::vector<OwnerInfo>> view_all_owners(
    control::FanOut& nodes, const std::string& only,
    const std::function<Result<void>(const OwnerInfo&, QueueView&)>& use) {
  auto known = nodes.line()(call::ViewQueues{});
  if (!known) return fail(known.error());
  const auto done = control::ask_owners(
      nodes, known->owners,
      [&](const OwnerInfo& owner) {
        return call::ViewQueues{Part::kQueues, owner.id, only};
      },
      [&](const OwnerInfo& owner, Result<Answer> view) -> Result<void> {
        if (view) return use(owner, std::get<QueueView>(*view));
        // An owner may not have heard of the queue yet.
        return view.error().code == Code::kNotFound ? Result<void>{} : fail(view.error());
      });
  return done.map([&] { return control::away_among(std::move(known->owners)); });
}

Result<QueueReport> gather(control::FanOut& nodes, const std::string& only) {
  std::map<std::string, QueueTotal> totals;
  QueueReport report;
  auto away = view_all_owners(nodes, only, [&](const OwnerInfo& owner, QueueView& view) {
    for (const auto& queue : view.queues) totals[queue.name].add(owner, queue);
    report.suspended_nodes = std::move(view.suspended_nodes);
    return Result<void>{};
  });
  if (!away) return fail(away.error());
  if (totals.empty()) return fail(job::no_such_queue(only));
  report.away = std::move(*away);
  for (auto& [name, total] : totals)
    report.figures.merge(report.queues.emplace_back(total.take()).figures);
  return report;
}

void ask_consumers(control::FanOut nodes, std::vector<QueueConsumer>& consumers) {
  std::map<NodeId, QueueView> views;
  for (const auto& consumer : consumers) views.try_emplace(consumer.node);
  for (auto& [node, view] : views) {
    nodes.ask(
        node, call::ViewQueues{Part::kConsumers, node},
        [&kept = view](const Result<QueueView>& answer) { kept = answer.value_or(QueueView{}); });
  }
  nodes.wait();
  for (auto& consumer : consumers) {
    for (const auto& load : views[consumer.node].consumers) {
      if (load.number != consumer.number) continue;
      std::tie(consumer.hwm, consumer.lwm, consumer.held, consumer.running) =
          std::tie(load.hwm, load.lwm, load.held, load.running);
    }
  }
}

}  // namespace

Result<QueueReport> control::list_queues(FanOut nodes) { return gather(nodes, {}); }

Result<QueueReport> control::show_queue(FanOut nodes, const std::string& name) {
  auto report = job::check_queue_name(name).and_then([&] { return gather(nodes, name); });
  // An owner that was silent because its disk hangs still answers for its consumers.
  if (report)
    ask_consumers({nodes.line().target, kConsumerAnswers}, report->queues.front().consumers);
  return report;
}

Result<ParamSet> Queues::set(std::string name, ParamSet options, Millis timeout) {
  return change_queue({target_, timeout}, QueueChange::kSet, std::move(name), std::move(options));
}

Result<ParamSet> Queues::declare(std::string name, ParamSet options, bool replace, Millis timeout) {
  if (auto good = job::change_options(name, {}, options); !good) return good;
  return change_queue({target_, timeout}, replace ? QueueChange::kReplace : QueueChange::kDeclare,
                      std::move(name), std::move(options));
}

Result<void> Queues::remove(const std::string& name, Millis timeout) {
  return remove(name, false, timeout);
}

Result<void> Queues::remove(const std::string& name, bool force, Millis timeout) {
  if (auto good = job::check_queue_name(name); !good) return good;
  if (!force) {
    if (auto safe = control::check_queue_removal({target_, timeout}, name); !safe) return safe;
  }
  auto gone = Settings(target_).remove(std::string(job::kQueueRecords) + name, timeout);
  if (gone || gone.error().code != Code::kNotFound) return gone;
  return name == job::kDefaultQueue ? Result<void>{} : fail(job::no_such_queue(name));
}

Result<void> Queues::suspend(std::string name, Millis timeout) {
  return change_queue({target_, timeout}, QueueChange::kAmend, std::move(name),
                      {{"suspended", true}})
      .map([](const auto&) {});
}

Result<void> Queues::resume(std::string name, Millis timeout) {
  return change_queue({target_, timeout}, QueueChange::kAmend, std::move(name),
                      {{"suspended", nullptr}, {"draining", nullptr}})
      .map([](const auto&) {});
}

Result<std::vector<OwnerInfo>> Queues::drain(const std::string& name,
                                             std::optional<Millis> timeout) {
  const auto deadline = timeout ? runtime::deadline_after(runtime::mono_now(), *timeout) : kNever;
  const control::Line ask{target_, Millis{30000}};
  if (auto set = change_queue(ask, QueueChange::kAmend, name, {{"draining", true}}); !set)
    return fail(set.error());
  const auto continues =
      ". The queue is still draining and refuses new jobs. To accept jobs again, run "
      "`headrace queue resume " +
      name + "` or call resume()";
  for (;;) {
    runtime::Poll(kDrainLook)
        .pause();  // Before the first look too, so that the other owners hear of the drain.
    control::FanOut nodes(target_, ask.timeout);
    auto report = gather(nodes, name);
    if (!report && report.error().code == Code::kNotFound) return fail(report.error());
    const bool waits_on = runtime::mono_now() < deadline && !runtime::interrupted();
    if (!report && report.error().code == Code::kTimeout && waits_on) continue;
    if (!report) return fail(report.error().code, report.error().message + continues);
    const auto left = report->figures.queued + report->figures.delayed + report->figures.active;
    if (left == 0) return std::move(report->away);
    if (waits_on) continue;
    const auto& why = report->queues.front().why;
    auto message = "queue " + name + " still has " + std::to_string(left) +
                   (left == 1 ? " unfinished job" : " unfinished jobs");
    if (!why.empty()) message += ": " + why;
    return fail(Code::kTimeout, message + continues);
  }
}

Result<JobTally> Queues::purge(const std::string& name, Millis timeout) {
  control::FanOut ask(target_, timeout);
  const auto there = job::check_queue_name(name).and_then([&] {
    return ask(call::ViewQueues{Part::kQueues, {}, name});
  });
  if (!there) return fail(there.error());
  return control::change_all(
      ask,
      {.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive},
       .queue = name,
       .everywhere = true},
      [](const JobInfo&) { return std::optional(control::How::kDropWaiting); },
      control::Scope::kWorkflows);
}

Result<void> Queues::suspend_node(const std::string& node, Millis timeout) {
  const auto is_named = [&](const Member& one) { return one.name == node || one.id.hex() == node; };
  const auto members = control::members_including({target_, timeout}, is_named);
  if (!members) return fail(members.error());
  if (std::ranges::none_of(*members, is_named)) {
    return fail(Code::kNotFound, "no node has the name or id " + shown(node) +
                                     "; `headrace members` lists the nodes");
  }
  return Settings(target_).set(suspended_record(node), node, timeout);
}

Result<void> Queues::resume_node(const std::string& node, Millis timeout) {
  auto gone = Settings(target_).remove(suspended_record(node), timeout);
  if (gone || gone.error().code != Code::kNotFound) return gone;
  return fail(Code::kNotFound, "no node is suspended as " + shown(node) +
                                   "; `headrace queue list` shows the suspended nodes");
}

// An owner is asked only about the consumers that it reports.
Result<std::size_t> Queues::resume_workers(const std::vector<NodeId>& nodes, Millis timeout) {
  control::FanOut owners(target_, timeout);
  std::size_t resumed = 0;
  const auto resume_at = [&](const OwnerInfo& owner, const QueueView& view) -> Result<void> {
    std::set<NodeId> failing;
    for (const auto& queue : view.queues) {
      for (const auto& consumer : queue.failing) failing.insert(consumer.node);
    }
    for (const auto& node : nodes) {
      if (!failing.contains(node)) continue;
      const auto answer = owners.line()(call::ResumeWorkers{owner.id, node});
      if (!answer) return fail(answer.error());
      if (call::ResumeWorkers::Resumed done; call::from_bytes(*answer, done)) resumed += done.count;
    }
    return {};
  };
  const auto members = owners.line()(call::ListMembers{});
  const auto away =
      members.and_then([&](const auto&) { return view_all_owners(owners, {}, resume_at); });
  if (!away) return fail(away.error());
  for (const Member& member : *members) {
    if (!is_live(member) || std::ranges::count(*away, member.id, &OwnerInfo::id) == 0) continue;
    return fail(Code::kOutcomeUnknown, "node " + printable(member.name) +
                                           " does not answer, and may still pause the workers; "
                                           "resume them again when that node answers");
  }
  return resumed;
}

Result<QueueReport> Queues::list(Millis timeout) const {
  return control::list_queues({target_, timeout});
}

Result<QueueReport> Queues::show(const std::string& name, Millis timeout) const {
  return control::show_queue({target_, timeout}, name);
}

}  // namespace headrace
