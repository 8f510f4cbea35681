// The route behind the charts. Jobs come from the history in each owner's store. Events come
// from the last hour in each node's memory.
#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/console/history_series.h"
#include "tools/console/known_histories.h"
#include "tools/console/member_answers.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

constexpr std::chrono::seconds kSampledRange = std::chrono::hours{1};

Result<HistorySeries::Range> history_range(const Request& request) {
  using std::chrono::floor;
  using std::chrono::seconds;
  const auto length = request.duration("range").value().value_or(kSampledRange);
  const auto stored =
      std::ranges::find(limits::kHistoryResolutions, length, &limits::HistoryResolution::length);
  if (stored == limits::kHistoryResolutions.end())
    return fail(Code::kInvalid, "invalid parameter range: use 1h, 1d or 7d");
  const bool is_hour = length == kSampledRange;
  const auto step =
      request.duration("step").value().value_or(is_hour ? Millis{60'000} : stored->step);
  if (is_hour && !std::set<Millis::rep>{10'000, 30'000, 60'000, 300'000}.contains(step.count()))
    return fail(Code::kInvalid, "invalid parameter step: use 10, 30, 60 or 300 seconds");
  if (!is_hour && step != stored->step) {
    return fail(Code::kInvalid, "invalid parameter step: this range has points of " +
                                    std::to_string(floor<seconds>(stored->step).count()) +
                                    " seconds; leave the step out");
  }
  return HistorySeries::Range{floor<seconds>(length), floor<seconds>(step),
                              floor<seconds>(stored->step)};
}

using SteadyTime = std::chrono::steady_clock::time_point;

Result<KnownHistories::Entry> read_history(const Member& owner, const std::string& queue,
                                           SteadyTime asked, const Result<Bytes>& answer) {
  if (!answer) return fail(answer.error());
  const auto history = std::make_shared<call::QueueHistory>();
  if (!call::from_bytes(*answer, *history))
    return fail(Code::kProtocol, "its answer cannot be read");
  return KnownHistories::Entry{queue, owner.id, display_name(owner), asked, history};
}

// People open the console after an owner has died, so the console asks while no page is open too.
// It takes no survey, which would involve every member.
void refresh_histories(const Request& request, KnownHistories& known) {
  auto nodes = activity_fan_out(request);
  const auto members = nodes.ask_and_wait(call::ListMembers{}).value_or(std::vector<Member>{});
  const auto asked = std::chrono::steady_clock::now();
  for (const Member& member : members) {
    if (!is_live(member) || !member.has_store) continue;
    nodes.ask(member.id, call::ReadQueueHistory{member.id}, [&](const Result<Bytes>& answer) {
      if (auto entry = read_history(member, "", asked, answer)) known.remember(std::move(*entry));
    });
  }
  nodes.wait();
}

// The answer to one request.
class HistoryAnswer final {
 public:
  HistoryAnswer(const status::Survey& survey, const HistorySeries::Range& range, std::string queue)
      : survey_(survey),
        queue_(std::move(queue)),
        with_samples_(queue_.empty() && range.length == kSampledRange),
        series_(now_, range) {}

  void ask_members(control::FanOut nodes, KnownHistories& known) {
    std::vector<std::pair<const Member*, Error>> failures;
    for (const status::SurveyedNode& node : survey_.nodes) {
      if (!node.report || !node.member.has_store) continue;
      const auto use = [&, &member = node.member](const Result<Bytes>& bytes) {
        auto entry = read_history(member, queue_, began_, bytes);
        if (!entry) return failures.push_back({&member, entry.error()});
        add_stored(*entry, std::nullopt);
        answered_.insert(member.id);
        known.remember(std::move(*entry));
      };
      nodes.ask(node.member.id, call::ReadQueueHistory{node.member.id, queue_}, use);
    }
    if (with_samples_) {
      add_samples(collect_answers<call::NodeHistory>(nodes, survey_, call::ReadHistory{}));
    } else {
      nodes.wait();
      missing_ = unasked_members(survey_);
    }
    for (const auto& [member, error] : failures) {
      const auto is_it = [id = member->id.hex()](const Json& row) { return row["id"] == id; };
      if (std::none_of(missing_.begin(), missing_.end(), is_it))
        note_unanswered(missing_, *member, error);
    }
  }

  // Adds the last answers of the owners that have not answered now, unless they have retired.
  void add_last_known(const KnownHistories& known) {
    for (const KnownHistories::Entry& entry : known.of(queue_)) {
      const bool is_owner = std::ranges::count(survey_.owners, entry.owner, &OwnerInfo::id) > 0;
      if (answered_.contains(entry.owner) || (survey_.owners_known && !is_owner)) continue;
      const auto age = std::max(std::chrono::floor<Micros>(began_ - entry.received), Micros{0});
      add_stored(entry, age);
      last_known_.push_back(
          {{"id", entry.owner.hex()}, {"name", entry.name}, {"until", format_rfc3339(now_ - age)}});
    }
  }

  Json json() const {
    Json answer = series_.json(with_samples_);
    answer["time"] = format_rfc3339(now_);
    answer["partial"] = partial_;
    answer["gaps"] = gaps_;
    answer["last_known"] = last_known_;
    answer["missing"] = missing_;
    return answer;
  }

 private:
  void add_stored(const KnownHistories::Entry& entry, std::optional<Micros> age) {
    const auto coverage = series_.add_stored(*entry.history, age);
    if (coverage.since) {
      partial_.push_back({{"id", entry.owner.hex()},
                          {"name", entry.name},
                          {"since", format_rfc3339(*coverage.since)}});
    }
    for (const auto& [from, until] : coverage.gaps) {
      gaps_.push_back({{"id", entry.owner.hex()},
                       {"name", entry.name},
                       {"from", format_rfc3339(from)},
                       {"until", format_rfc3339(until)}});
    }
  }

  void add_samples(MemberAnswers<call::NodeHistory> all) {
    missing_ = std::move(all.missing);
    for (const auto& [member, history] : all.answers) series_.add_samples(history);
  }

  const status::Survey& survey_;
  const std::string queue_;
  const bool with_samples_;
  const SteadyTime began_ = std::chrono::steady_clock::now();
  const WallTime now_ = std::chrono::floor<Micros>(std::chrono::system_clock::now());
  HistorySeries series_;
  std::set<NodeId> answered_;
  Json partial_ = Json::array(), gaps_ = Json::array();
  Json last_known_ = Json::array(), missing_ = Json::array();
};

Result<Json> answer_history(const Request& request, KnownHistories& known) {
  const auto range = history_range(request).value();
  const auto queue = request.text("queue");
  if (queue.size() > limits::kQueueNameBytes) {
    return fail(Code::kInvalid, "invalid parameter queue: a name has at most " +
                                    std::to_string(limits::kQueueNameBytes) + " bytes");
  }
  const auto survey = request.survey().value();
  HistoryAnswer answer(*survey, range, queue);
  answer.ask_members(activity_fan_out(request), known);
  answer.add_last_known(known);
  return answer.json();
}

}  // namespace

void add_history_routes(Routes& routes) {
  const auto known = std::make_shared<KnownHistories>();
  routes.get("/api/history", {"step", "range", "queue"},
             [known](const Request& request) { return answer_history(request, *known); });
  routes.every_minute([known](const Request& request) { refresh_histories(request, *known); });
}

}  // namespace headrace::console
