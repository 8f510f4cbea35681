// The events of `$sys.job`: made only while somebody listens.
#include "core/base/words.h"
#include "core/job/job_owner.h"
#include "core/value/value_codec.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

Bytes news_of(const Job& job, const Viewpoint& from) {
  const JobInfo info = to_listed(job, from, JobQuery::Detail::kBrief);
  ParamSet news{{"id", info.id.hex()},
                {"topic", info.topic},
                {"queue", info.queue},
                {"state", to_string(info.state)},
                {"attempt", info.attempt + (job.state == JobState::kSucceeded ? 1 : 0)},
                {"owner", info.owner.hex()},
                {"added", info.added}};
  if (info.consumer) news.set("consumer", info.consumer->hex());
  if (info.started) news.set("started", *info.started);
  if (info.finished) news.set("finished", *info.finished);
  if (info.not_before) news.set("not_before", *info.not_before);
  if (!job.error.empty()) news.set("error", fit_text(job.error, limits::kErrorBytes));
  if (!job.extras->title.empty()) news.set("title", job.extras->title);
  if (const auto& progress = job.notes->progress)
    news.set("done", progress->done).set("total", progress->total);
  if (!job.params_dropped && job.params.size() <= limits::kToldParams) {
    if (auto whole = encode(news.set("params", decode_params(job.params).value_or(ParamSet{}))))
      return std::move(*whole);
    news.erase("params");  // they are as deep as a value may be
  }
  return encode(news).value_or(Bytes{});
}

}  // namespace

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
