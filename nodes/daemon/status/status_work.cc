// The troubles of queues, schedules and durable events. status_stalls.h adds their stalls.
#include <algorithm>
#include <map>
#include <set>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/words.h"
#include "nodes/daemon/status/status_forward.h"
#include "nodes/daemon/status/status_troubles.h"
#include "nodes/daemon/status/status_workflows.h"

namespace headrace::status {
namespace {

class WorkChecker final : Finder {
 public:
  WorkChecker(const Survey& survey, const std::vector<QueueStatus>& queues,
              const Criteria& criteria)
      : Finder(survey, criteria), queues_(queues) {}

  std::vector<Trouble> find() && {
    for (const QueueStatus& queue : queues_) check_queue(queue);
    for_each_queue(survey_, [this](const auto& node, const auto& queue) {
      check_length(node, queue);
      check_target(node, queue);
    });
    if (survey_.schedules) {
      for (const ScheduleInfo& schedule : *survey_.schedules) check_schedule(schedule);
    }
    for (const SurveyedNode& node : survey_.nodes) {
      for (const auto& destination : node.outbox.destinations) check_destination(node, destination);
      check_unmatched(node);
    }
    return std::move(found_);
  }

 private:
  using Work = call::WaitingWork;

  static constexpr unsigned kHalfFull = 50, kFull = 100;  // Percent of a backlog's limit.

  // The waits that have lasted for the limit by the node's clocks. Nothing if the age of the work
  // must decide, because the node has not reported, or the limit is finer than its clocks.
  std::optional<std::vector<Work>> long_waits(const SurveyedNode& node, Work::Cause cause,
                                              const std::string& subject) const {
    if (!node.progress || criteria_.max_wait <= Millis{1'000}) return std::nullopt;
    std::vector<Work> waits;
    std::ranges::copy_if(node.progress->waits, std::back_inserter(waits), [&](const Work& work) {
      return work.cause == cause && work.subject == fit_text(subject, Work::kSubjectBytes) &&
             std::chrono::floor<Millis>(work.age) >= criteria_.max_wait;
    });
    return waits;
  }

  Millis longest_wait_in(const QueueInfo& queue) const {
    return std::max(criteria_.max_wait, spec_of(queue).target_wait);
  }

  // The figures of a topic count from the start of each owner.
  std::string worst_topic_sentence(const std::string& queue) const {
    std::map<std::string, JobFigures> topics;
    for_each_queue(survey_, [&](const SurveyedNode&, const QueueInfo& info) {
      if (info.name != queue) return;
      for (const QueuePart& topic : info.topics) topics[topic.name].merge(topic.figures);
    });
    const auto worst = std::ranges::max_element(
        topics, {}, [](const auto& topic) { return topic.second.failed_jobs; });
    if (worst == topics.end() || worst->second.failed_jobs == 0) return {};
    return " Since the last restart, topic " + worst->first +
           " has failed most often: " + std::to_string(worst->second.failed_jobs) + " failed and " +
           std::to_string(worst->second.succeeded) + " succeeded.";
  }

  void check_queue(const QueueStatus& queue) {
    const JobFigures& figures = queue.figures;
    const auto word = shell_word(queue.name);
    if (figures.unhandled > 0) {
      const auto selection = " --failed --queue " + word + " --everywhere";
      add("jobs.failed", kWarning, queue.name,
          count_of(figures.unhandled, "job") + " of queue " + queue.name + " failed for good." +
              worst_topic_sentence(queue.name),
          {{"To see why", command("job list" + selection)},
           {"To retry", command("job retry" + selection)},
           {"To dismiss", command("job remove" + selection)}});
    }
    if (queue.draining) {
      add("queue.draining", kWarning, queue.name,
          "Queue " + queue.name + " is draining, so it refuses new jobs.",
          {{"To accept jobs again", command("queue resume " + word)}});
    } else if (queue.suspended && figures.oldest >= criteria_.max_wait) {
      add("queue.suspended", kWarning, queue.name,
          "Queue " + queue.name + " is suspended with " + count_of(figures.queued, "waiting job") +
              ". The oldest has waited " + format_age(figures.oldest.value_or(Micros{})) + '.',
          {{"To continue", command("queue resume " + word)}});
    }
    if (!queue.home_offline && !queue.suspended) check_consumers(queue);
  }

  void check_target(const SurveyedNode& node, const QueueInfo& queue) {
    const auto spec = spec_of(queue);
    const Micros oldest = queue.figures.oldest.value_or(Micros{});
    if (spec.target_wait == Millis{} || oldest <= spec.target_wait) return;
    add("queue.late", kWarning, queue.name,
        "The oldest of " + count_of(queue.figures.queued, "due job") + " of queue " + queue.name +
            " at " + node.member.name + " has waited " + format_age(oldest) +
            ", which is longer than the queue's target_wait of " +
            format_duration(spec.target_wait) + (queue.why.empty() ? "" : ": " + queue.why) + '.',
        {{"To see its workers and limits", command("queue show " + shell_word(queue.name))}});
  }

  // The owner's own account of why no worker takes a topic. Null in the topic's first second.
  const Work* reason_for(const std::string& queue, const std::string& topic) const {
    for (const SurveyedNode& node : survey_.nodes) {
      if (!node.progress) continue;
      for (const Work& work : node.progress->waits) {
        if (work.cause == Work::Cause::kNoWorker && work.subject == queue && !work.detail.empty() &&
            work.topic == fit_text(topic, Work::kSubjectBytes))
          return &work;
      }
    }
    return nullptr;
  }

  void add_reason(const Work& work, std::string& message, std::vector<Remedy>& remedies) const {
    const auto related = shell_word(work.related);
    if (work.reason != "no_worker") {
      message += " The reason is that " + work.detail + '.';
    } else if (!work.related.empty() && work.related != work.topic) {
      message += " Did you mean " + work.related + '?';
      return;
    }
    if (work.reason == "drained") {
      remedies.push_back({"To use that host again", command("host resume " + related)});
    } else if (work.reason == "suspended") {
      remedies.push_back({"To use that node again", command("queue resume --at " + related)});
    } else if (work.reason == "lost" || work.reason == "no_worker") {
      message += " The jobs run as soon as you start a worker for them.";
      remedies.push_back({"To see which workers are offline", command("members --all")});
    }
  }

  // The topics of a queue that no worker takes, over all owners.
  struct Unconsumed {
    std::set<std::string> topics{};
    QueuePart worst{};
    std::optional<Micros> age{}, losses{};  // Empty below the limit.
  };

  void add_unconsumed(const SurveyedNode& node, const QueueInfo& queue, Unconsumed& all) {
    const auto note = [&](const std::string& topic, Micros age) {
      stuck_topics_.insert(topic);
      if (all.age >= age) return;
      const auto part = std::ranges::find(queue.topics, topic, &QueuePart::name);
      all.worst = part != queue.topics.end() ? *part : QueuePart{topic};
      all.age = age;
    };
    const Millis limit = longest_wait_in(queue);
    const auto waits = long_waits(node, Work::Cause::kNoWorker, queue.name);
    for (const Work& work : waits.value_or(std::vector<Work>{})) {
      if (work.loses_jobs) all.losses = std::max(all.losses, std::optional(work.age));
      if (work.loses_jobs || (queue.figures.unconsumed > 0 && work.age >= limit))
        note(work.topic, work.age);
    }
    for (const QueuePart& topic : queue.topics) {
      const auto& age = topic.figures.oldest_unconsumed;
      if (age) all.topics.insert(topic.name);
      if (!age || *age < limit) continue;
      if (!waits) note(topic.name, *age);
      if (all.age) stuck_topics_.insert(topic.name);
    }
    if (const auto& age = queue.figures.oldest_unconsumed;
        !waits && queue.topics.empty() && age && *age >= limit)
      note({}, *age);
  }

  void check_consumers(const QueueStatus& queue) {
    Unconsumed all;
    for_each_queue(survey_, [&](const SurveyedNode& node, const QueueInfo& info) {
      if (info.name == queue.name) add_unconsumed(node, info, all);
    });
    if (!all.age) return;
    const JobFigures& figures = queue.figures;
    std::string message = "No worker takes " +
                          (all.losses ? "the jobs" : count_of(figures.unconsumed, "job")) +
                          " of queue " + queue.name;
    if (!all.worst.name.empty()) message += " at " + all.worst.name;
    all.topics.erase(all.worst.name);
    if (!all.topics.empty()) message += " and " + count_of(all.topics.size(), "other topic");
    const Micros oldest = figures.oldest_unconsumed.value_or(Micros{});
    if (all.losses) {
      message += ". For " + format_age(*all.losses) +
                 ", such jobs have been dropped or have run out of time.";
    } else if (oldest < criteria_.max_wait) {
      message += ". That topic has had jobs and no worker for " + format_age(*all.age) + '.';
    } else {
      message += ". The oldest has waited " + format_age(oldest) + '.';
    }
    std::vector<Remedy> remedies{
        {"To see topics and workers", command("queue show " + shell_word(queue.name))}};
    if (const Work* work = reason_for(queue.name, all.worst.name))
      add_reason(*work, message, remedies);
    add("jobs.unconsumed", kWarning, queue.name, std::move(message), std::move(remedies));
  }

  void check_length(const SurveyedNode& node, const QueueInfo& queue) {
    const auto spec = spec_of(queue);
    const auto parents = std::min(waiting_parents_in(node, queue.name), queue.figures.delayed);
    const auto length = queue.figures.queued + queue.figures.delayed - parents;
    if (spec.drop_oldest) return note_drops(node, queue, length, spec.max_length);
    if (length < spec.max_length) return;
    // A producer that adds a bulk of jobs keeps the queue full on purpose.
    const JobFigures& figures = queue.figures;
    const bool flows = figures.succeeded_last_hour > 0 && figures.unconsumed == 0 &&
                       !spec.suspended && figures.oldest &&
                       *figures.oldest < longest_wait_in(queue);
    add("queue.full", flows ? Severity::kOk : kWarning, queue.name,
        "Queue " + queue.name + " has reached its max_length of " +
            std::to_string(spec.max_length) + " at " + node.member.name +
            ", so it refuses new jobs there.",
        {{"To raise the limit", command("queue set " + shell_word(queue.name) +
                                        " max_length=" + std::to_string(2 * length))}});
  }

  // Dropping is what the queue was asked to do, so this is no trouble.
  void note_drops(const SurveyedNode& node, const QueueInfo& queue, std::uint64_t length,
                  std::uint64_t max_length) {
    if (queue.figures.stopped == 0 || 2 * length < max_length) return;
    add("queue.dropping", Severity::kOk, queue.name,
        "Queue " + queue.name + " drops its oldest jobs at a length of " +
            std::to_string(max_length) + ", and has " + std::to_string(length) + " at " +
            node.member.name + ". Since the last restart, it has dropped or stopped " +
            count_of(queue.figures.stopped, "job") + '.',
        {{"To see its workers and limits", command("queue show " + shell_word(queue.name))}});
  }

  void check_schedule(const ScheduleInfo& schedule) {
    const auto& job = schedule.spec.job;
    const Remedy show{"To see the schedule", command("schedule show " + shell_word(schedule.name))};
    // A remark can also be a harmless note about the schedule's times.
    const bool lacks_queue = job && !job->queue.empty() &&
                             std::ranges::count(queues_, job->queue, &QueueStatus::name) == 0;
    const bool loses_runs =
        !schedule.remark.empty() && (lacks_queue || schedule.counts.refused > 0);
    if (schedule.state == ScheduleState::kSuspended) return;
    if (schedule.state == ScheduleState::kWaiting || loses_runs) {
      add("schedule.blocked", kWarning, schedule.name,
          "Schedule " + schedule.name + " cannot run: " + schedule.remark + '.', {show});
    } else if (job && schedule.last && stuck_topics_.contains(job->topic) &&
               (!schedule.outcome || schedule.outcome->job != schedule.last->id)) {
      add("schedule.late", kWarning, schedule.name,
          "The job of schedule " + schedule.name + " that was due at " +
              format_time(schedule.last->due) + " has not started. No worker takes " + job->topic +
              '.',
          {show});
    }
  }

  void check_unmatched(const SurveyedNode& node) {
    constexpr std::size_t kNamedTopics = 5;
    const OutboxInfo& outbox = node.outbox;
    const auto discard = [&](const std::string& topic) {
      return command_at(node.member, "outbox drop " + shell_word(topic + "/unmatched"));
    };
    std::uint64_t others = outbox.unmatched;
    for (std::size_t named = 0; const auto& [topic, count] : outbox.unmatched_topics) {
      if (named++ == kNamedTopics) break;
      others -= std::min(others, count);
      add("durable.unmatched", kWarning, topic,
          node.member.name + " keeps " + count_of(count, "durable event") + " at " + topic +
              " until a durable registration matches.",
          {{"If no receiver will register, to discard them", discard(topic)}});
    }
    const Remedy list{"To see their topics", command_at(node.member, "outbox list")};
    const Remedy all{"To discard all unmatched events", discard(">")};
    if (others > 0) {
      add("durable.unmatched", kWarning, node.member.name,
          node.member.name + " keeps " + count_of(others, "durable event") +
              " at further topics until a durable registration matches.",
          {list, all});
    }
    check_backlog(node, "unmatched events", outbox.unmatched_percent, {list, all});
  }

  void check_backlog(const SurveyedNode& node, const std::string& of, unsigned percent,
                     std::vector<Remedy> remedies) {
    if (percent < kHalfFull) return;
    add("durable.backlog", percent < kFull ? kWarning : kCritical, of,
        "The backlog of " + of + " at " + node.member.name +
            (percent < kFull ? " takes " + std::to_string(percent) +
                                   "% of its limit. At the limit, further events are refused."
                             : " has reached its limit, so further events are refused."),
        std::move(remedies));
  }

  void check_destination(const SurveyedNode& node, const DestinationInfo& destination) {
    const Member& member = node.member;
    const auto label = destination.label();
    const auto outbox = [&](const std::string& verb) {
      return command_at(member, "outbox " + verb + ' ' + shell_word(label));
    };
    if (destination.dead > 0) {
      add("durable.dead", kWarning, label,
          member.name + " has given up " + count_of(destination.dead, "durable event") + " for " +
              label + '.',
          {{"To see why", outbox("rows")},
           {"To retry", outbox("retry")},
           {"To dismiss", outbox("discard")}});
    }
    // The backlog of a node's own registration is in its inbox, unless the stream holds events.
    const bool is_in_inbox = destination.node == member.id && destination.pending == 0;
    const auto whole = is_in_inbox ? destination.name + "/inbox" : label;
    check_backlog(node, label, destination.backlog_percent,
                  {{"To see why it waits", command_at(member, "outbox list " + shell_word(whole))},
                   {"If the receiver does not need the events, to delete them",
                    command_at(member, "outbox drop " + shell_word(whole))}});
    const bool stopped = !node.outbox.running && !destination.inbox;
    if (destination.pending == 0 || (!stopped && destination.why.empty())) return;
    const auto waits = stopped || destination.paused
                           ? std::nullopt
                           : long_waits(node, Work::Cause::kUndelivered, label);
    if (waits ? waits->empty() : destination.oldest < criteria_.max_wait) return;
    const auto dropped = waits && destination.dropped > 0
                             ? " None has been delivered for " + format_age(waits->front().age) +
                                   ", and " + std::to_string(destination.dropped) +
                                   " have been dropped in all."
                             : "";
    Remedy remedy{"To see the destination", outbox("list")};
    if (destination.paused) remedy = {"To continue", outbox("resume")};
    if (stopped) remedy = {"To continue", command_at(member, "outbox start")};
    auto remedies = suggest_forward(survey_, node, destination);
    remedies.insert(remedies.begin(), std::move(remedy));
    add("durable.stalled", kWarning, label,
        member.name + " has held " + count_of(destination.pending, "durable event") + " for " +
            label + " for up to " + format_age(destination.oldest.value_or(Micros{})) + ": " +
            (stopped ? "sending is stopped" : destination.why) + '.' + dropped,
        std::move(remedies));
  }

  const std::vector<QueueStatus>& queues_;
  std::set<std::string> stuck_topics_;  // Filled by check_queue(), for check_schedule().
};

}  // namespace

std::vector<Trouble> find_waiting_work(const Survey& survey, const std::vector<QueueStatus>& queues,
                                       const Criteria& criteria) {
  return WorkChecker(survey, queues, criteria).find();
}

}  // namespace headrace::status
