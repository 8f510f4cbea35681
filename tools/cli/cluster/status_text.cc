#include "tools/cli/cluster/status_text.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/help_page.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

using status::HostStatus;
using status::QueueStatus;
using status::Severity;

constexpr std::size_t kTroublesOnScreen = 10;
constexpr std::size_t kLeafHostsOnScreen = 20;
constexpr std::size_t kParentsOnScreen = 5;

std::string status_headline(const status::Status& all) {
  std::string text = cell(all.cluster) + ": ";
  if (all.severity == Severity::kOk) {
    text += "OK";
  } else {
    text += all.severity == Severity::kCritical ? "CRITICAL, " : "WARNING, ";
    text += std::to_string(all.troubles.size());
    text += all.troubles.size() == 1 ? " trouble" : " troubles";
  }
  return text + " (asked " + cell(all.asked) + " at " + format_time(all.time) + ")\n";
}

// A command is never wrapped, so that it can be copied.
std::string trouble_text(const status::Trouble& trouble, std::size_t width) {
  auto text = wrapped(trouble.severity == Severity::kCritical ? "! " : "- ",
                      printable(trouble.message), 2, width);
  for (const auto& remedy : trouble.remedies) {
    const auto purpose = "    " + remedy.purpose + ':';
    const auto command = printable(remedy.command);
    const bool fits = display_width(purpose) + 1 + display_width(command) <= width;
    text.append(purpose).append(fits ? " " : "\n      ").append(command) += '\n';
  }
  return text;
}

std::string troubles_text(const std::vector<status::Trouble>& troubles, bool wide) {
  const auto count = wide ? troubles.size() : std::min(troubles.size(), kTroublesOnScreen);
  const auto width = stdout_is_terminal() ? terminal_width() : 80;
  std::string text;
  for (std::size_t i = 0; i < count; ++i) text += trouble_text(troubles[i], width);
  if (count < troubles.size())
    text += "... and " + std::to_string(troubles.size() - count) + " more, which --wide lists.\n";
  return text;
}

std::string host_state_cell(const HostStatus& host) {
  if (host.draining && host.state == "up") return "drained";
  return host.since ? cell(host.state) + ' ' + format_age(*host.since) : cell(host.state);
}

std::string host_disk_cell(const HostStatus& host) {
  if (!host.has_store) return "-";
  if (!host.disk) return "?";
  return format_size(host.disk->free) + (status::is_low(*host.disk) ? " !" : "");
}

std::string host_backup_cell(const HostStatus& host) {
  if (!host.has_store) return "-";
  if (!host.backup_known) return "?";
  return host.last_backup ? format_age(*host.last_backup) : "never";
}

std::string host_workers_cell(const HostStatus& host) {
  if (host.workers == 0) return host.workers_known ? "-" : "?";
  auto text = std::to_string(host.workers) + (host.workers_known ? "" : "?");
  if (host.paused_workers == 0) return text;
  if (host.paused_workers == host.workers) return text + " paused";
  return text + ", " + std::to_string(host.paused_workers) + " paused";
}

std::string host_running_cell(const HostStatus& host) {
  if (host.workers == 0) return host.workers_known ? "-" : "?";
  const auto ratio = [](auto busy, auto all) {
    return std::to_string(busy) + '/' + std::to_string(all);
  };
  if (host.async_slots == 0 || host.async_slots == host.slots)
    return ratio(host.running, host.slots);
  return ratio(host.running - host.async_running, host.slots - host.async_slots) + '+' +
         ratio(host.async_running, host.async_slots);
}

std::string host_owns_cell(const HostStatus& host) {
  if (!host.has_store) return "-";
  return (host.owns ? std::to_string(*host.owns) : "") + (host.last_known ? "?" : "");
}

// Whether a sum can stand for the host's row.
bool is_plain_leaf_host(const HostStatus& host) {
  return !host.id && host.state == "up" && !host.draining && host.paused_workers == 0;
}

std::string leaf_hosts_sentence(const std::vector<HostStatus>& hosts) {
  HostStatus sum;
  for (const HostStatus& host : hosts) {
    if (!is_plain_leaf_host(host)) continue;
    sum.workers_known &= host.workers_known;
    sum.workers += host.workers;
    sum.running += host.running;
    sum.slots += host.slots;
    sum.async_running += host.async_running;
    sum.async_slots += host.async_slots;
  }
  return std::to_string(std::ranges::count_if(hosts, is_plain_leaf_host)) +
         " more hosts have only leaves: " + host_workers_cell(sum) + " workers, running " +
         host_running_cell(sum) + ". --wide lists them.\n";
}

std::string hosts_text(const std::vector<HostStatus>& hosts, bool wide) {
  Table table({{"HOST", Fit::kShrink},
               {"STATE"},
               {"VERSION", Fit::kDrop},
               {"DISK FREE", Fit::kKeep, Align::kRight},
               {"BACKUP", Fit::kDrop, Align::kRight},
               {"WORKERS", Fit::kKeep, Align::kRight},
               {"RUNNING", Fit::kKeep, Align::kRight},
               {"OWNS", Fit::kKeep, Align::kRight},
               {"CLOCK", Fit::kDrop, Align::kRight}});
  const bool folds = !wide && std::cmp_greater(std::ranges::count_if(hosts, is_plain_leaf_host),
                                               kLeafHostsOnScreen);
  for (const HostStatus& host : hosts) {
    if (folds && is_plain_leaf_host(host)) continue;
    table.add({cell(host.name), host_state_cell(host),
               host.version.empty() ? "?" : cell(host.version), host_disk_cell(host),
               host_backup_cell(host), host_workers_cell(host), host_running_cell(host),
               host_owns_cell(host), skew_text(host.clock_skew)});
  }
  return table.text(wide) + (folds ? leaf_hosts_sentence(hosts) : "");
}

std::string set_hosts_cell(const ReplicaSetInfo& set) {
  std::string text;
  for (const ReplicaInfo& host : set.hosts) {
    text += (text.empty() ? "" : ", ") + cell(host.name);
    if (host.state != "primary" && host.state != "backup") text += " (" + host.state + ')';
  }
  return text.empty() ? "?" : text;
}

std::string replica_sets_text(const std::vector<status::ReplicaSetStatus>& sets, bool wide) {
  Table table({{"REPLICA SET", Fit::kShrink},
               {"STATE"},
               {"PRIMARY", Fit::kShrink},
               {"SURVIVES", Fit::kKeep, Align::kRight},
               {"OWNS", Fit::kKeep, Align::kRight},
               {"HOSTS", Fit::kShrink}});
  for (const auto& [set, owns, last_known] : sets) {
    table.add({cell(set.name), set.state, set.primary.empty() ? "-" : cell(set.primary),
               set.primary.empty() ? "-" : std::to_string(set.survives),
               (owns ? std::to_string(*owns) : "") + (last_known || !owns ? "?" : ""),
               set_hosts_cell(set)});
  }
  return table.text(wide);
}

std::string queue_note_cell(const QueueStatus& queue) {
  if (queue.home_offline) return "home " + cell(queue.home) + " is unreachable";
  if (queue.draining) return "draining";
  if (queue.suspended) return "suspended";
  if (queue.unreachable > 0) return std::to_string(queue.unreachable) + " unreachable";
  if (queue.figures.unconsumed > 0)
    return std::to_string(queue.figures.unconsumed) + " without a worker";
  if (queue.waiting_parents > 0)
    return std::to_string(queue.waiting_parents) + " waiting for parts";
  if (queue.figures.delayed > 0) return std::to_string(queue.figures.delayed) + " delayed";
  return "-";
}

// `complete`: all owner nodes have answered.
std::string queues_text(const std::vector<QueueStatus>& queues, bool complete, bool wide) {
  Table table({{"QUEUE", Fit::kShrink},
               {"WAITING", Fit::kKeep, Align::kRight},
               {"OLDEST", Fit::kKeep, Align::kRight},
               {"RUNNING", Fit::kKeep, Align::kRight},
               {"DONE/1h", Fit::kDrop, Align::kRight},
               {"FAILED", Fit::kKeep, Align::kRight},
               {"NOTE", Fit::kShrink}});
  std::size_t idle = 0;
  for (const QueueStatus& queue : queues) {
    if (queue.idle()) {
      ++idle;
      continue;
    }
    const JobFigures& figures = queue.figures;
    const auto waiting = figures.queued + figures.delayed + queue.unreachable;
    table.add({cell(queue.name), std::to_string(waiting) + (queue.unreachable > 0 ? "?" : ""),
               figures.oldest ? format_age(*figures.oldest) : "-", std::to_string(figures.active),
               std::to_string(figures.succeeded_last_hour),
               std::to_string(figures.unhandled) + (complete ? "" : "?"), queue_note_cell(queue)});
  }
  std::string text = table.empty() ? "" : table.text(wide);
  if (idle == 0) return text;
  return text + std::to_string(idle) + (table.empty() ? "" : " more") +
         (idle == 1 ? " queue is idle.\n" : " queues are idle.\n");
}

std::string waiting_parents_text(const status::WorkflowTotals& totals, bool wide) {
  Table table({{"WAITING PARENT"},
               {"TOPIC", Fit::kShrink},
               {"OWNER", Fit::kDrop},
               {"PARTS LEFT", Fit::kKeep, Align::kRight},
               {"FAILED", Fit::kKeep, Align::kRight}});
  const auto shown = std::min(totals.parents.size(), wide ? SIZE_MAX : kParentsOnScreen);
  for (std::size_t i = 0; i < shown; ++i) {
    const auto& [owner, job] = totals.parents[i];
    const bool known = !job.id.is_zero();
    table.add({known ? job.id.hex() : "?", known ? cell(job.topic) : "?", cell(owner),
               std::to_string(job.unfinished) + " of " + std::to_string(job.parts),
               std::to_string(job.unsuccessful)});
  }
  auto text = table.text(wide);
  if (totals.waiting <= shown) return text;
  const auto more = totals.waiting - shown;
  return text + std::to_string(more) +
         (more == 1 ? " more job waits for its parts.\n" : " more jobs wait for their parts.\n");
}

std::string schedules_sentence(const std::optional<status::ScheduleTotals>& totals) {
  if (!totals) return "Schedules: ?";
  if (totals->total == 0) return "Schedules: none.";
  const auto others = totals->troubled + totals->suspended + totals->failed_last;
  auto text = "Schedules: " + std::to_string(totals->total - others) + " well";
  if (totals->failed_last > 0)
    text += ", " + std::to_string(totals->failed_last) + " whose last job has failed";
  if (totals->troubled > 0) text += ", " + std::to_string(totals->troubled) + " in trouble";
  if (totals->suspended > 0) text += ", " + std::to_string(totals->suspended) + " suspended";
  return text + '.';
}

std::string durable_sentence(const status::Status& all) {
  const std::string doubt = all.durable_known ? "" : "?";
  const auto rows = " Outbox tables: " + count_of(all.dead_outbox_rows, "DEAD row") + '.';
  return "Durable events: " + std::to_string(all.durable_pending) + doubt + " waiting, " +
         std::to_string(all.durable_dead) + doubt + " DEAD." +
         (all.dead_outbox_rows > 0 ? rows : "");
}

}  // namespace

std::string skew_text(const std::optional<Micros>& skew) {
  if (!skew) return "-";
  const auto ms = std::chrono::round<Millis>(*skew).count();
  return (ms > 0 ? "+" : "") + std::to_string(ms) + "ms";
}

std::string status_text(const status::Status& status, bool wide) {
  auto text = status_headline(status) + '\n';
  if (!status.troubles.empty()) text += troubles_text(status.troubles, wide) + '\n';
  text += hosts_text(status.hosts, wide) + '\n';
  if (!status.replica_sets.empty()) text += replica_sets_text(status.replica_sets, wide) + '\n';
  text += queues_text(status.queues, status.durable_known, wide);
  if (!status.workflows.parents.empty())
    text += '\n' + waiting_parents_text(status.workflows, wide) + '\n';
  text += schedules_sentence(status.schedules) + '\n' + durable_sentence(status) + '\n';
  return status.notes.empty() ? text : text + "\nNotes:\n" + troubles_text(status.notes, wide);
}

}  // namespace headrace::cli
