#include "tools/cli/jobs/job_filter.h"

#include <algorithm>
#include <array>
#include <iostream>
#include <sstream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/new_job.h"
#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "tools/cli/events/selector_hints.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr std::array kFilterOptions{"state",        "topic",         "queue",  "where",
                                    "key",          "tag",           "since",  "until",
                                    "min-attempts", "max-attempts",  "failed", "not-retried",
                                    "worker",       "by-credential", "tenant"};

// An owner adds the missed deadlines to the failed states only for jobs that were not retried.
bool omits_missed_deadlines(const JobFilter& filter) {
  return !filter.failed && !filter.retried &&
         std::ranges::is_permutation(filter.states, kFailedStates);
}

}  // namespace

Result<WallTime> time_or_age(const std::string& text) {
  if (const auto age = parse_duration(text))
    return std::chrono::floor<Micros>(std::chrono::system_clock::now()) - *age;
  if (auto time = parse_time(text)) return time;
  return fail(
      Code::kInvalid,
      shown(text) +
          " is neither a time (such as 2026-11-30 or 2026-11-30T12:00) nor an age (such as 2h)");
}

Result<void> read_states(const std::vector<std::string>& lists, JobFilter& filter) {
  for (const auto& list : lists) {
    std::istringstream names(list + ',');
    for (std::string name; std::getline(names, name, ',');) {
      if (plain_name(name) == "failed") {
        filter.states.insert(filter.states.end(), std::begin(kFailedStates),
                             std::end(kFailedStates));
        continue;
      }
      const auto state = parse_job_state(name);
      if (!state) return fail(Code::kInvalid, state.error().message + ", or 'failed'");
      filter.states.push_back(*state);
    }
  }
  return {};
}

void declare_filter(Options& options) {
  auto outcome = options.group("Select by outcome");
  outcome("failed", "Jobs that failed permanently and have not been retried.");
  outcome("state", texts_value("STATE"),
          "Jobs that are QUEUED, DELAYED, ACTIVE, SUCCEEDED, STOPPED, GIVEN_UP, ERROR, DROPPED or "
          "EXPIRED. The word \"failed\" means GIVEN_UP, ERROR and EXPIRED. Separate several states "
          "with commas.");
  outcome("not-retried", "Leave out the jobs that \"headrace job retry\" has copied.");
  outcome("worker", text_value("NAME"),
          "Jobs that this worker runs or ran last. A host's name selects all its workers.");
  outcome("min-attempts", number_value(), "Jobs with at least N failed or running attempts.");
  outcome("max-attempts", number_value(), "Jobs with at most N failed or running attempts.");
  auto contents = options.group("Select by contents");
  contents("topic", text_value("TOPIC"), "Jobs with this topic or wildcard pattern.");
  contents("queue", text_value("NAME"), "Jobs of this queue.");
  contents("where", text_value("SELECTOR"),
           "Jobs whose parameters match, such as \"width > 640\".");
  contents("key", text_value("KEY"), "Jobs with this ordering key.");
  contents("tag", text_value("TAG"), "Jobs with this tag.");
  contents("since", text_value("TIME|AGE"),
           "Jobs added at or after a time in UTC, such as 2026-11-30T12:00, or within an age, such "
           "as 2h.");
  contents("until", text_value("TIME|AGE"), "Jobs added before a time, or older than an age.");
  auto origin = options.group("Select by origin");
  origin("by-credential", text_value("NAME"), "Jobs that the credential with this name has added.");
  origin("tenant", text_value("NAME"),
         "Jobs that this credential with topic limits has added, and their follow-up jobs and "
         "retried copies.");
  options.group("Scope")("everywhere", "Cover all jobs of all stores in the cluster.");
}

bool narrows(const Options& options) {
  return std::any_of(kFilterOptions.begin(), kFilterOptions.end(),
                     [&](const char* name) { return options.has(name); });
}

Result<JobFilter> filter_of(const Options& options) {
  JobFilter filter{.everywhere = options.has("everywhere"), .failed = options.has("failed")};
  if (options.has("not-retried")) filter.retried = false;
  for (const auto& [name, text] : {std::pair{"topic", &filter.topic},
                                   {"queue", &filter.queue},
                                   {"where", &filter.where},
                                   {"key", &filter.key},
                                   {"tag", &filter.tag},
                                   {"worker", &filter.worker},
                                   {"by-credential", &filter.credential},
                                   {"tenant", &filter.tenant}}) {
    *text = options.text_or_empty(name);
    if (options.has(name) && text->empty())
      return fail(Code::kInvalid, std::string("option --") + name + " is empty");
  }
  for (const auto& [name, time] : {std::pair{"since", &filter.since}, {"until", &filter.until}}) {
    if (!options.has(name)) continue;
    const auto given = time_or_age(options.text(name));
    if (!given) return fail(given.error());
    *time = *given;
  }
  for (const auto& [name, attempts] :
       {std::pair{"min-attempts", &filter.min_attempts}, {"max-attempts", &filter.max_attempts}}) {
    const auto given = options.has(name) ? options.number(name, 0, kUnlimited) : *attempts;
    if (!given) return fail(given.error());
    *attempts = static_cast<unsigned>(*given);
  }
  const auto good =
      read_states(options.all("state"), filter).and_then([&] { return check_filter(filter); });
  if (!good) return fail(good.error());
  if (omits_missed_deadlines(filter)) {
    print_hint(
        "the state \"failed\" leaves out the jobs that missed their deadline, because they "
        "are STOPPED; --failed includes them");
  }
  return filter;
}

Result<void> check_id_part(const std::string& text) {
  constexpr std::size_t kLeast = 4;
  if (plain_name(text).size() >= kLeast) return check_filter({.id_part = plain_name(text)});
  return fail(Code::kInvalid, "invalid job id " + shown(text) +
                                  ": give all 32 hex digits, or at least the first or last four");
}

control::FanOut job_fan_out(const Client& client, Millis timeout) {
  return {client::connection_of(client), timeout};
}

Result<JobId> resolve_id(const Client& client, const std::string& text) {
  auto nodes = job_fan_out(client);
  return resolve_id(nodes, text);
}

Result<JobId> resolve_id(control::FanOut& nodes, const std::string& text) {
  if (auto whole = JobId::parse(plain_name(text))) return whole;
  const auto page =
      control::search_jobs(nodes, {.limit = 2, .id_part = plain_name(text), .everywhere = true});
  if (!page) return fail(page.error());
  const auto& jobs = page->jobs;
  tell_away(page->away);
  if (jobs.size() == 1) return jobs.front().id;
  if (jobs.empty() && !page->away.empty()) {
    return fail(Code::kUnreachable, "node " + cell(page->away.front().name) +
                                        " may have a job whose id begins or ends with " +
                                        shown(text) + "; try again when that node answers");
  }
  if (jobs.empty()) return fail(Code::kNotFound, "no job's id begins or ends with " + shown(text));
  return fail(Code::kInvalid, "several ids begin or end with " + shown(text) + ", for example " +
                                  jobs[0].id.hex() + " and " + jobs[1].id.hex());
}

void tell_away(const std::vector<OwnerInfo>& away) {
  for (const auto& owner : away) {
    std::cerr << "headrace: store " << cell(owner.name) << " (" << owner.id.hex()
              << ") is offline or does not answer";
    if (owner.unfinished) std::cerr << "; it last had " << *owner.unfinished << " unfinished jobs";
    if (owner.oldest)
      std::cerr << ", the oldest added " << format_duration(*owner.oldest) << " ago";
    std::cerr << '\n';
  }
}

void tell_partial(bool partial) {
  if (partial) print_hint("jobs in other stores were left out; pass --everywhere to include them");
}

void explain_no_match(Client& client, const JobFilter& filter) {
  if (!filter.where.empty()) print_selector_hints(filter.where);
  if (filter.worker.empty()) return;
  std::vector<std::string> names;
  for (const auto& member : client.members().value_or(std::vector<Member>())) {
    names.insert(names.end(), {member.name, member.host, display_name(member), member.id.hex()});
  }
  if (std::ranges::find(names, filter.worker) != names.end()) return;
  print_hint("no member or host is named " + shown(filter.worker) +
             did_you_mean(filter.worker, names));
}

Json tally_json(const JobTally& tally, bool with_ids) {
  Json json{{"count", tally.count},
            {"refused", tally.refused},
            {"why", tally.why},
            {"away", cli::to_json(to_value(tally.away))},
            {"partial", tally.partial}};
  if (with_ids) json["ids"] = Json::array();
  for (const auto& id : tally.ids) json["ids"].push_back(id.hex());
  return json;
}

int tell_tally(const Options& options, const Result<JobTally>& tally, std::string_view done) {
  if (!tally) return ended(options, tally.error());
  if (options.json()) {
    std::cout << line(tally_json(*tally, done == "retried")) << '\n';
  } else {
    std::cout << done << (done.empty() ? "" : " ") << tally->count << '\n';
    if (stdout_is_terminal()) {  // Scripts read the count as the only line.
      for (const auto& id : tally->ids) std::cout << id.hex() << '\n';
    }
  }
  tell_away(tally->away);
  tell_partial(tally->partial);
  if (tally->refused > 0)
    std::cerr << "headrace: " << tally->refused << " could not be " << done << ": "
              << printable(tally->why) << '\n';
  return tally->refused > 0 || !tally->away.empty() ? kFailure : kDone;
}

Result<JobId> resolve_copy(Client& client, const std::string& text, bool latest) {
  auto id = resolve_id(client, text);
  if (!id || !latest) return id;
  return client.jobs().latest(*id).map([](const JobInfo& copy) { return copy.id; });
}

}  // namespace headrace::cli
