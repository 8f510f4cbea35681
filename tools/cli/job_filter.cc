#include "tools/cli/job_filter.h"

#include <unistd.h>

#include <array>
#include <iostream>
#include <sstream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/new_job.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr std::array kFilterOptions{"state", "topic", "queue", "where",        "key",
                                    "tag",   "since", "until", "min-attempts", "max-attempts"};

Result<WallTime> time_or_age(const std::string& text) {
  if (const auto age = parse_duration(text))
    return std::chrono::floor<Micros>(std::chrono::system_clock::now()) - *age;
  if (auto time = parse_rfc3339(text)) return time;
  return fail(
      Code::kInvalid,
      shown(text) + " is neither a time (such as 2026-11-30T12:00:00Z) nor an age (such as 2h)");
}

Result<void> read_states(const Options& options, JobFilter& filter) {
  for (const auto& list : options.all("state")) {
    std::istringstream names(list + ',');
    for (std::string name; std::getline(names, name, ',');) {
      const auto state = parse_job_state(name);
      if (!state) return fail(state.error());
      filter.states.push_back(*state);
    }
  }
  if (filter.states.size() == 1)
    filter.state = std::exchange(filter.states, {}).front();  // as release 0.1 knows it
  return {};
}

}  // namespace

void declare_filter(Options& options) {
  auto add = options.add();
  add("state", texts_value("STATE"),
      "only QUEUED, DELAYED, ACTIVE, SUCCEEDED, STOPPED, GIVEN_UP, ERROR, DROPPED or EXPIRED ones; "
      "several with commas");
  add("topic", text_value("TOPIC"), "only those of a topic or a pattern");
  add("queue", text_value("NAME"), "of a queue");
  add("where", text_value("SELECTOR"), "whose parameters fit, as \"width > 640\"");
  add("key", text_value("KEY"), "of an ordering key");
  add("tag", text_value("TAG"), "with a tag");
  add("since", text_value("TIME|AGE"), "added then or later: 2026-11-30T12:00:00Z, or 2h");
  add("until", text_value("TIME|AGE"), "added before");
  add("min-attempts", po::value<std::int64_t>()->value_name("N"), "that have failed, or run");
  add("max-attempts", po::value<std::int64_t>()->value_name("N"), "likewise");
  add("everywhere", "at all owners of the cluster, not only the node's own");
}

bool narrows(const Options& options) {
  return std::any_of(kFilterOptions.begin(), kFilterOptions.end(),
                     [&](const char* name) { return options.has(name); });
}

Result<JobFilter> filter_of(const Options& options) {
  JobFilter filter{.everywhere = options.has("everywhere")};
  for (const auto& [name, text] : {std::pair{"topic", &filter.topic},
                                   {"queue", &filter.queue},
                                   {"where", &filter.where},
                                   {"key", &filter.key},
                                   {"tag", &filter.tag}}) {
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
  if (auto good = read_states(options, filter).and_then([&] { return check_filter(filter); });
      !good)
    return fail(good.error());
  return filter;
}

Result<void> check_id_part(const std::string& text) {
  constexpr std::size_t kLeast = 4;
  if (plain_name(text).size() >= kLeast) return check_filter({.id_part = plain_name(text)});
  return fail(Code::kInvalid, "invalid job id " + shown(text) +
                                  ": give all 32 hex digits, or at least the first or last four");
}

Result<JobId> resolve_id(const Client& client, const std::string& text) {
  if (auto whole = JobId::parse(plain_name(text))) return whole;
  const auto page =
      client.jobs().search({.limit = 2, .id_part = plain_name(text), .everywhere = true});
  if (!page) return fail(page.error());
  const auto& jobs = page->jobs;
  if (jobs.size() == 1) return jobs.front().id;
  tell_away(page->away);
  if (jobs.empty()) return fail(Code::kNotFound, "no job's id begins or ends with " + shown(text));
  return fail(Code::kInvalid, "several ids begin or end with " + shown(text) + ", for example " +
                                  jobs[0].id.hex() + " and " + jobs[1].id.hex());
}

std::optional<int> confirm(const Options& options, const std::string& deed) {
  if (::isatty(STDIN_FILENO) == 0)
    return options.wrong("this would " + deed + "; pass --yes to confirm");
  std::cerr << "headrace: " << deed << "? [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  return plain_name(answer) == "y" || plain_name(answer) == "yes" ? std::nullopt
                                                                  : std::optional<int>(kFailure);
}

void tell_away(const std::vector<OwnerInfo>& away) {
  for (const auto& owner : away) {
    std::cerr << "headrace: owner " << cell(owner.name) << " (" << owner.id.hex()
              << ") is offline or does not answer";
    if (owner.unfinished) std::cerr << "; it last had " << *owner.unfinished << " unfinished jobs";
    if (owner.oldest)
      std::cerr << ", the oldest added " << format_duration(*owner.oldest) << " ago";
    std::cerr << '\n';
  }
}

int tell_tally(const Options& options, const Result<JobTally>& tally, std::string_view done) {
  if (!tally) return ended(options, tally.error());
  if (options.json()) {
    std::cout << line({{"count", tally->count},
                       {"refused", tally->refused},
                       {"why", tally->why},
                       {"away", cli::to_json(to_value(tally->away))}})
              << '\n';
  } else {
    std::cout << done << (done.empty() ? "" : " ") << tally->count << '\n';
  }
  tell_away(tally->away);
  if (tally->refused > 0)
    std::cerr << "headrace: " << tally->refused << " could not be " << done << ": "
              << printable(tally->why) << '\n';
  return tally->refused > 0 || !tally->away.empty() ? kFailure : kDone;
}

}  // namespace headrace::cli
