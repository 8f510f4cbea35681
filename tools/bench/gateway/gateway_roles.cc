#include "tools/bench/gateway/gateway_roles.h"

#include <future>
#include <thread>

#include "headrace/client.h"
#include "tools/bench/must.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr const char* kTrialTopic = "bench.gateway";
constexpr unsigned kTrialConnections = 32, kTrialSlots = 64;
constexpr std::uint64_t kTrialBatch = 1'000;
constexpr Millis kTrialIdleTime{2};

Client trial_client(const GatewayTrial& trial) {
  return must(Client::connect({.endpoint = must(trial.board->owner.wait())}));
}

// One connection that adds jobs. Each job has its number as the only parameter.
class TrialProducer final {
 public:
  explicit TrialProducer(const GatewayTrial& trial) {
    if (trial.gateway) {
      link_.emplace(*trial.gateway);
    } else {
      client_.emplace(trial_client(trial));
    }
    add(0, "bench.warm_up");  // The gateway connects to the node at the first request.
  }

  void add(std::uint64_t number, const char* topic = kTrialTopic) {
    if (link_) {
      link_->post("/v1/jobs", json_of(number, topic));
    } else {
      must(client_->add(spec_of(number, topic), kCase));
    }
  }

  void add_in_batches(std::uint64_t count) {
    for (std::uint64_t first = 0; first < count; first += kTrialBatch)
      add_batch(first, std::min(first + kTrialBatch, count));
  }

 private:
  static JobSpec spec_of(std::uint64_t number, const char* topic) {
    return {.topic = topic, .params = {{"n", number}}};
  }

  static std::string json_of(std::uint64_t number, const char* topic) {
    std::string json = R"({"topic":")";
    json.append(topic).append(R"(","params":{"n":)").append(std::to_string(number)).append("}}");
    return json;
  }

  void add_batch(std::uint64_t first, std::uint64_t end) {
    if (link_) {
      std::string body = R"({"jobs":[)";
      for (auto n = first; n < end; ++n)
        body.append(json_of(n, kTrialTopic)).append(n + 1 < end ? "," : "]}");
      link_->post("/v1/transactions", body);
    } else {
      std::vector<JobSpec> jobs;
      jobs.reserve(end - first);
      for (auto n = first; n < end; ++n) jobs.push_back(spec_of(n, kTrialTopic));
      must(client_->add_many(std::move(jobs), kCase));
    }
  }

  std::optional<HttpLink> link_;
  std::optional<Client> client_;
};

void record_trial_start(const GatewayTrial& trial, std::uint64_t number) {
  const auto now = now_ns();
  WorkerBoard& worker = trial.board->workers[0];
  if (number >= trial.count || trial.starts[number].exchange(now) != 0) {
    ++worker.repeated;
  } else if (worker.ran++ == 0) {
    worker.first_ns = now;
  }
}

// Returns the text of a number or a string that follows `key` in compact JSON, or an empty text.
std::string_view scalar_after(std::string_view line, std::string_view key) {
  const auto at = line.find(key);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + key.size());
  return line.substr(0, line.find_first_of(",}"));
}

void report_on_jobs(HttpLink& link, const std::vector<std::string_view>& lines,
                    std::string_view keys) {
  std::string body;
  for (const auto line : lines) {
    body.append(body.empty() ? R"({"reports":[)" : ",").append(R"({"delivery":)");
    body.append(scalar_after(line, R"("delivery":)")).append(keys).append("}");
  }
  link.post("/v1/work/reports", body.append("]}"));
}

// Reports the outcomes of all jobs that have arrived in one request. Each job ends at once, so no
// job needs a timer for heartbeats.
[[noreturn]] void work_over_http(const GatewayTrial& trial) {
  HttpLink stream(*trial.gateway), reporter(*trial.gateway);
  stream.post("/v1/work", std::string(R"({"topics":[")") + kTrialTopic + R"("],"parallel":)" +
                              std::to_string(kTrialSlots) + '}');
  for (;;) {
    const std::string lines = stream.read_lines();
    std::vector<std::string_view> jobs;
    for (std::string_view rest = lines; !rest.empty();) {
      const auto line = rest.substr(0, rest.find('\n'));
      rest.remove_prefix(line.size() + 1);
      if (scalar_after(line, R"("type":)") == R"("job")") jobs.push_back(line);
    }
    if (jobs.empty()) continue;
    if (trial.confirm) report_on_jobs(reporter, jobs, "");
    for (const auto line : jobs)
      record_trial_start(trial, std::stoull(std::string(scalar_after(line, R"("n":)"))));
    report_on_jobs(reporter, jobs, R"(,"outcome":"succeeded")");
  }
}

void await_trial_outcomes(const GatewayTrial& trial, Client& client) {
  must_reach("all jobs to start", [&] { return trial.board->ran() == trial.count; });
  must_reach("all outcomes",
             [&] { return must(client.find({.state = JobState::kActive, .limit = 1})).empty(); });
}

void verify_trial(const GatewayTrial& trial, JobState state) {
  const auto found =
      must(trial_client(trial).jobs().count({.state = state, .topic = kTrialTopic}, kCase)).count;
  if (found != trial.count) {
    throw std::runtime_error("the store has " + std::to_string(found) + " instead of " +
                             std::to_string(trial.count) + " jobs in the state " +
                             std::string(to_string(state)));
  }
  if (trial.board->repeated() > 0)
    throw std::runtime_error("a job has run twice, or with a wrong parameter");
}

double verified_rate(const GatewayTrial& trial, std::int64_t began, JobState state) {
  const double seconds = elapsed(began);
  verify_trial(trial, state);
  return static_cast<double>(trial.count) / seconds;
}

}  // namespace

void run_trial_worker(const GatewayTrial& trial) {
  must(await(trial.board->consume, 1, kCase, "the producer"));
  if (trial.gateway) work_over_http(trial);
  Node node = must(join(trial.board->owner, {.note = [](const NodeNote&) {}, .leaf = true}));
  const auto run = [&](RunningJob& job) {
    record_trial_start(trial, job.params().get<std::uint64_t>("n").value_or(trial.count));
    return JobOutcome::ok();
  };
  const Consumer consumer =
      must(node.consume(kTrialTopic, run, {.parallel = kTrialSlots, .one_thread = true}));
  std::this_thread::sleep_for(kCase);
}

double time_single_adds(const GatewayTrial& trial) {
  std::vector<TrialProducer> producers;
  for (unsigned i = 0; i < kTrialConnections; ++i) producers.emplace_back(trial);
  std::atomic<std::uint64_t> next{0};
  std::vector<std::future<void>> threads;
  const auto began = now_ns();
  for (auto& producer : producers) {
    threads.push_back(std::async(std::launch::async, [&] {
      for (auto n = next++; n < trial.count; n = next++) producer.add(n);
    }));
  }
  for (auto& thread : threads) thread.get();
  return verified_rate(trial, began, JobState::kQueued);
}

double time_batched_adds(const GatewayTrial& trial) {
  TrialProducer producer(trial);
  const auto began = now_ns();
  producer.add_in_batches(trial.count);
  return verified_rate(trial, began, JobState::kQueued);
}

double time_empty_jobs(const GatewayTrial& trial) {
  TrialProducer(trial).add_in_batches(trial.count);
  Client client = trial_client(trial);
  trial.board->consume = 1;
  await_trial_outcomes(trial, client);
  return verified_rate(trial, trial.board->first_start_ns(), JobState::kSucceeded);
}

double time_job_starts(const GatewayTrial& trial) {
  TrialProducer producer(trial);
  trial.board->consume = 1;
  std::vector<double> samples;
  for (std::uint64_t n = 0; n < trial.count; ++n) {
    const auto began = now_ns();
    producer.add(n);
    must_reach("a job to start", [&] { return trial.starts[n] != 0; });
    // The first job also waits for the worker to connect.
    if (n > 0) samples.push_back(static_cast<double>(trial.starts[n] - began) / 1e3);
    std::this_thread::sleep_for(kTrialIdleTime);
  }
  Client client = trial_client(trial);
  await_trial_outcomes(trial, client);
  verify_trial(trial, JobState::kSucceeded);
  return median(std::move(samples));
}

}  // namespace headrace::bench
