#include "tools/bench/command/bench_console.h"

#include <curl/curl.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>
#include <thread>
#include <vector>

#include "tools/bench/command/in_range.h"
#include "tools/bench/jobs/jobs_roles.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"
#include "tools/console/web_files.h"

namespace headrace::bench {
namespace {

constexpr Millis kPagePeriod{2'000};                   // A page asks for its data this often.
constexpr std::uint64_t kMostJobsInRound = 4'000'000;  // No machine runs more.

// The requests of ten different pages. Each page also reads the status.
constexpr std::array<std::array<std::string_view, 2>, 10> kPageRequests{
    {{"/api/history"},
     {"/api/cluster"},
     {"/api/topics"},
     {"/api/queues", "/api/tags"},
     {"/api/queue?name=default"},
     {"/api/jobs"},
     {"/api/jobs?state=active"},
     {"/api/failures"},
     {"/api/durable"},
     {"/api/schedules"}}};

struct ConsoleBoard {
  JobsBoard jobs;
  std::atomic<std::uint32_t> backlog_stands{0}, first_page_shown{0}, pages_ended{0};
  std::atomic<std::uint32_t> open_periods{0};  // Each page asks once in each of these periods.
  std::atomic<std::uint32_t> last_period_over{0};
  std::atomic<std::uint64_t> requests{0};
  std::atomic<pid_t> console{0};
  ConsoleResult result;
};

struct ConsoleAddress {
  std::string url, token;
};

Result<void> request_page_part(const ConsoleAddress& console, std::string_view path) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(curl_easy_init(),
                                                                 curl_easy_cleanup);
  const curl_write_callback discard = [](char*, std::size_t, std::size_t bytes, void*) {
    return bytes;
  };
  const std::string url = console.url + std::string(path);
  curl_easy_setopt(curl.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(curl.get(), CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
  curl_easy_setopt(curl.get(), CURLOPT_XOAUTH2_BEARER, console.token.c_str());
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, discard);
  curl_easy_setopt(curl.get(), CURLOPT_FAILONERROR, 1L);
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  std::array<char, CURL_ERROR_SIZE> error{};
  curl_easy_setopt(curl.get(), CURLOPT_ERRORBUFFER, error.data());
  const bool answered = curl_easy_perform(curl.get()) == CURLE_OK;
  curl_easy_setopt(curl.get(), CURLOPT_ERRORBUFFER, nullptr);
  if (answered) return {};
  return fail(Code::kInternal, "the request for " + url + " failed: " + error.data());
}

Result<void> refresh_page(ConsoleBoard& board, const ConsoleAddress& console, std::size_t page) {
  const auto& own = kPageRequests.at(page % kPageRequests.size());
  for (const auto path : std::array<std::string_view, 3>{"/api/status", own[0], own[1]}) {
    if (path.empty()) continue;
    if (auto answered = request_page_part(console, path); !answered) return answered;
    ++board.requests;
  }
  return {};
}

Result<void> show_first_page(ConsoleBoard& board, const ConsoleAddress& console) {
  const auto began = now_ns();
  for (const auto& file : console::web_files()) {
    if (auto answered = request_page_part(console, file.path); !answered) return answered;
  }
  auto shown = request_page_part(console, "/api/session");
  if (shown) shown = refresh_page(board, console, 0);
  board.result.first_page_ms = static_cast<double>(now_ns() - began) / 1e6;
  board.first_page_shown = 1;
  return shown;
}

// The pages ask one after the other over the period, which makes the least use of shared answers.
Result<void> keep_page_open(ConsoleBoard& board, const ConsoleAddress& console, unsigned page,
                            unsigned pages) {
  for (std::uint32_t seen = 0;; ++seen) {
    const auto due = [&] { return board.open_periods > seen || board.last_period_over != 0; };
    if (auto came = await_that(due, kCase, "the next period", Millis{50}); !came) return came;
    if (board.open_periods == seen) return {};
    std::this_thread::sleep_for(kPagePeriod * page / (pages + 1));
    if (auto refreshed = refresh_page(board, console, page); !refreshed) return refreshed;
  }
}

Result<void> browse(ConsoleBoard& board, const std::string& printed, unsigned pages) {
  if (auto laid = await(board.backlog_stands, 1, kCase, "the backlog"); !laid) return laid;
  nlohmann::json line;
  const auto listens = [&] {
    line = nlohmann::json::parse(std::ifstream(printed), nullptr, false);
    return line.is_object();
  };
  if (auto started = await_that(listens, kStart, "the console to start"); !started) return started;
  const ConsoleAddress console{line.value("address", ""), line.value("token", "")};
  if (auto shown = show_first_page(board, console); !shown) return shown;
  std::vector<std::future<Result<void>>> open;
  for (unsigned page = 0; page < pages; ++page) {
    open.push_back(std::async(std::launch::async,
                              [&, page] { return keep_page_open(board, console, page, pages); }));
  }
  Result<void> state;
  for (auto& page : open) {
    if (auto ended = page.get(); !ended) state = ended;
  }
  return state;
}

// Replaces this process with `headrace console`, whose output goes into the file `printed`.
Result<void> become_console(ConsoleBoard& board, const std::string& printed) {
  if (auto laid = await(board.backlog_stands, 1, kCase, "the backlog"); !laid) return laid;
  const auto node = board.jobs.owner.wait();
  if (!node) return fail(node.error());
  board.console = ::getpid();
  if (std::freopen(printed.c_str(), "w", stdout) != nullptr) {
    const char* program = std::getenv("HEADRACE_BENCH_LAUNCHER");
    ::execl(program, "headrace", "console", "--json", "--http", "0", "--timeout", "20s", "--node",
            node->c_str(), nullptr);
  }
  return fail(Code::kInternal, "cannot start `headrace console`");
}

Result<void> lay_console_backlog(Producer& producer, std::uint64_t count) {
  const JobsOptions plain;
  Pipeline pipeline(producer, plain.window);
  Result<void> state;
  for (std::uint64_t number = 0; state && number < count; ++number) {
    auto spec = job_number(number, plain);
    spec.topic = "bench.waiting";  // Nobody consumes this topic.
    state = pipeline.add(std::move(spec));
  }
  auto finished = pipeline.finish();
  return state ? finished : state;
}

// Adds jobs as fast as they run, for one period. Returns the jobs that ran in each second. If the
// workers have stalled, the period lasts until a job has run.
Result<double> run_for_period(const JobsBoard& board, Pipeline& pipeline, std::uint64_t& added) {
  const JobsOptions plain;
  const auto began = now_ns();
  const auto before = board.ran();
  while (now_ns() - began < Nanos(board.ran() == before ? kStart : kPagePeriod).count()) {
    const auto allowed = board.ran() + kStandingAhead;
    if (added >= allowed) std::this_thread::sleep_for(Millis{1});
    for (; added < allowed; ++added) {
      if (auto sent = pipeline.add(job_number(added, plain)); !sent) return fail(sent.error());
    }
  }
  return static_cast<double>(board.ran() - before) * 1e9 / static_cast<double>(now_ns() - began);
}

// The order of the two periods alternates, so that a drifting machine affects both alike.
Result<void> run_rounds(ConsoleBoard& board, Pipeline& pipeline, unsigned rounds) {
  std::uint64_t added = 0;
  if (auto warm = run_for_period(board.jobs, pipeline, added); !warm) return fail(warm.error());
  std::vector<double> ratios;
  for (unsigned round = 0; round < rounds && board.pages_ended == 0; ++round) {
    std::array<double, 2> rates{};  // Without pages, and with pages.
    for (const unsigned open : {round % 2, 1 - round % 2}) {
      board.open_periods += open;
      const auto rate = run_for_period(board.jobs, pipeline, added);
      if (!rate) return fail(rate.error());
      rates.at(open) = *rate;
    }
    board.result.jobs_per_s += rates[0] / rounds;
    board.result.jobs_with_pages_per_s += rates[1] / rounds;
    if (rates[0] > 0) ratios.push_back(rates[1] / rates[0]);
  }
  if (!ratios.empty()) board.result.median_ratio = median(ratios);
  return {};
}

Result<void> lead_console(ConsoleBoard& board, Producer& producer, const ConsoleOptions& options) {
  if (auto laid = lay_console_backlog(producer, options.waiting); !laid) return laid;
  board.backlog_stands = 1;
  const auto shown = [&] { return board.first_page_shown != 0 || board.pages_ended != 0; };
  auto state = await_that(shown, kCase, "the first page");
  board.jobs.consume = 1;
  Pipeline pipeline(producer, JobsOptions{}.window);
  if (state) state = run_rounds(board, pipeline, options.rounds);
  auto finished = pipeline.finish();
  board.last_period_over = 1;
  if (state) state = await(board.pages_ended, 1, kCase, "the last requests");
  if (board.console != 0) ::kill(board.console, SIGTERM);
  return state ? finished : state;
}

}  // namespace

Result<ConsoleOptions> checked(ConsoleOptions options) {
  for (const auto& good :
       {in_range("waiting", options.waiting, 0, 20'000'000),
        in_range("pages", options.pages, 1, 100), in_range("rounds", options.rounds, 1, 100),
        check_directory(options.directory)}) {
    if (!good) return fail(good.error());
  }
  return options;
}

Result<ConsoleResult> measure_console(const ConsoleOptions& options, const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const std::string printed = (*scratch)->file("console.json");
  const Shared<ConsoleBoard> board;
  Starts starts((options.rounds + 1) * kMostJobsInRound);
  const auto browse_once = [&] {
    auto browsed = browse(*board, printed, options.pages);
    board->pages_ended = 1;
    return browsed;
  };
  const auto lead = [&](Producer& producer) { return lead_console(*board, producer, options); };
  const auto tick = [&] {
    const auto done = static_cast<double>(board->open_periods) / options.rounds;
    if (progress) progress(board->backlog_stands == 0 ? "adding" : "running", done);
  };
  const JobsOptions plain;
  Crew watchers;
  auto state = watchers.start("console", {}, [&] { return become_console(*board, printed); });
  if (state) state = watchers.start("pages", {}, browse_once);
  if (state) {
    state =
        run_roles(board->jobs, starts, plain, (*scratch)->file("owner"), plain.workers, lead, tick);
  }
  if (state) {
    state = watchers.wait(kCase);
  } else if (const auto watching = watchers.running(); !watching) {
    state.error().message += "; " + watching.error().message;  // Either may be the cause.
  }
  if (!state) return fail(state.error());
  board->result.requests = board->requests;
  return board->result;
}

nlohmann::json to_json(const ConsoleOptions& options, const ConsoleResult& result) {
  return {{"waiting", options.waiting},
          {"pages", options.pages},
          {"rounds", options.rounds},
          {"directory", options.directory.string()},
          {"first_page_ms", result.first_page_ms},
          {"jobs_per_s", result.jobs_per_s},
          {"jobs_with_pages_per_s", result.jobs_with_pages_per_s},
          {"median_ratio", result.median_ratio},
          {"requests", result.requests}};
}

}  // namespace headrace::bench
