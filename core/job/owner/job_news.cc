// The events of `$sys.job`: made only while somebody listens.
#include "core/job/owner/job_news.h"

#include <algorithm>
#include <array>

#include "core/base/words.h"
#include "core/call/job_value.h"
#include "core/job/owner/job_owner.h"
#include "core/value/value_codec.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

// The fields that a notification has, if they are set.
constexpr auto kNewsFields = std::to_array<std::string_view>(
    {"id", "topic", "queue", "state", "attempt", "owner", "added", "consumer", "started",
     "finished", "not_before", "error", "title"});

const auto& news_fields() {
  static const auto kFields = [] {
    std::array<JobField, kNewsFields.size()> fields;
    std::ranges::transform(kNewsFields, fields.begin(), [](std::string_view name) {
      const auto all = job_fields();
      return *std::ranges::find(all, name, &JobField::name);
    });
    return fields;
  }();
  return kFields;
}

}  // namespace

Bytes news_of(const Job& job, const ViewContext& from) {
  JobInfo info = to_listed(job, from, JobQuery::Detail::kBrief);
  if (job.state == JobState::kSucceeded) ++info.attempt;
  info.error = fit_text(job.error, limits::kErrorBytes);
  info.title = job.extras->title;
  ParamSet news;
  for (const auto& field : news_fields()) {
    if (auto value = field.of(info); !value.is_nil())
      news.set(std::string(field.name), std::move(value));
  }
  if (const auto& progress = job.notes->progress)
    news.set("done", progress->done).set("total", progress->total);
  if (!job.params_dropped && job.params.size() <= limits::kToldParams) {
    if (auto whole = encode(news.set("params", decode_params(job.params).value_or(ParamSet{}))))
      return std::move(*whole);
    news.erase("params");  // they are as deep as a value may be
  }
  return encode(news).value_or(Bytes{});
}

void JobOwner::set_listening(const NodeId& node, bool listens) {
  if (listens) {
    listeners_.insert(node);
  } else {
    listeners_.erase(node);
  }
}

void JobOwner::send_news(Turn& turn, News::What what, const Job& job, const NodeId& runner) {
  const auto ran = job.dispatch ? job.dispatch->consumer : job.consumer.value_or(NodeId{});
  News news{what};
  for (const auto& node : std::set{config_.self, job.adder.node, runner.is_zero() ? ran : runner}) {
    if (!listeners_.contains(node)) continue;
    if (news.params.empty()) news.params = news_of(job, viewpoint(turn));
    if (node == config_.self) {
      turn.act(news.event(), turn.after(job.level));
    } else {
      turn.send(node, wire::Lane::kData, to_message(news), turn.after(job.level));
    }
  }
}

}  // namespace headrace::job
