#include "core/job/owner/tables/job_notifier.h"

#include <algorithm>
#include <array>

#include "core/base/words.h"
#include "core/call/job/job_value.h"
#include "core/value/value_codec.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

// The fields that a notification has, if they are set.
constexpr auto kNotifiedFields = std::to_array<std::string_view>(
    {"id", "topic", "queue", "state", "attempt", "owner", "added", "consumer", "started",
     "finished", "not_before", "error", "title"});

const auto& notified_fields() {
  static const auto kFields = [] {
    std::array<JobField, kNotifiedFields.size()> fields;
    std::ranges::transform(kNotifiedFields, fields.begin(), [](std::string_view name) {
      const auto all = job_fields();
      return *std::ranges::find(all, name, &JobField::name);
    });
    return fields;
  }();
  return kFields;
}

}  // namespace

Bytes notification_params(const Job& job, const ViewContext& from) {
  JobInfo info = to_listed(job, from, JobQuery::Detail::kBrief);
  if (job.state == JobState::kSucceeded) ++info.attempt;
  info.error = fit_text(job.error, limits::kErrorBytes);
  info.title = job.extras->title;
  ParamSet fields;
  for (const auto& field : notified_fields()) {
    if (auto value = field.of(info); !value.is_nil())
      fields.set(std::string(field.name), std::move(value));
  }
  if (const auto& progress = job.notes->progress)
    fields.set("done", progress->done).set("total", progress->total);
  if (!job.params_dropped && job.params.size() <= limits::kToldParams) {
    if (auto whole = encode(fields.set("params", decode_params(job.params).value_or(ParamSet{}))))
      return std::move(*whole);
    fields.erase("params");  // One more level would nest them too deeply.
  }
  return encode(fields).value_or(Bytes{});
}

void JobNotifier::set_listening(const NodeId& node, bool listens) {
  if (listens) {
    listeners_.insert(node);
  } else {
    listeners_.erase(node);
  }
}

void JobNotifier::send(Turn& turn, News::What what, const Job& job, const NodeId& runner) {
  const auto ran = job.dispatch ? job.dispatch->consumer : job.consumer.value_or(NodeId{});
  News message{what};
  for (const auto& node :
       std::set{storage_.self(), job.adder.node, runner.is_zero() ? ran : runner}) {
    if (!listeners_.contains(node)) continue;
    if (message.params.empty()) message.params = notification_params(job, storage_.viewpoint(turn));
    if (node == storage_.self()) {
      turn.act(message.event(), turn.after(job.level));
    } else {
      turn.send(node, wire::Lane::kData, to_message(message), turn.after(job.level));
    }
  }
}

}  // namespace headrace::job
