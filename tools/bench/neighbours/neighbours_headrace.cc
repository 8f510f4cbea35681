// The heavy work and the small adds in an owner node or a replica set.
#include <thread>

#include "headrace/client.h"
#include "tools/bench/cluster/replica_rig.h"
#include "tools/bench/must.h"
#include "tools/bench/neighbours/neighbour_round.h"

namespace headrace::bench {
namespace {

constexpr const char* kHeavyQueue = "batch";

std::uint64_t flood_with_adds(Client& client, std::uint64_t count) {
  std::vector<JobSpec> jobs;
  for (std::uint64_t n = 0; n < count; ++n) {
    JobSpec& job = jobs.emplace_back(JobSpec{.topic = "batch.item", .params = {{"n", n}}});
    job.tags.push_back('t' + std::to_string(n % kNeighbourTags));
    if (jobs.size() == kNeighbourBatch || n + 1 == count)
      must(client.add_many(std::exchange(jobs, {}), kCase));
  }
  return count;
}

std::uint64_t add_wide_workflow(Client& client, std::uint64_t count) {
  Workflow workflow{.job = {.topic = "batch.root"}};
  workflow.parts.reserve(count);
  for (std::uint64_t n = 0; n < count; ++n)
    workflow.parts.push_back({JobSpec{.topic = "batch.part", .params = {{"n", n}}}});
  must(client.add_workflow(std::move(workflow), kCase));
  return count;
}

// The subscriber is a client, so each event passes through the node of the small adds. Returns the
// events that have arrived when the last event is published.
std::uint64_t flood_with_events(Node& publisher, Client& client, std::uint64_t count) {
  auto subscription = must(client.subscribe("flood"));
  must(publisher.wait_listener("flood", kStart));
  std::atomic<std::uint64_t> arrived{0};
  const std::jthread reader([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (const auto event = subscription.next(Millis{10}); event && *event) ++arrived;
    }
  });
  const Bytes payload(100, 'x');
  for (std::uint64_t n = 0; n < count; ++n) must(publisher.publish("flood", {}, payload, kCase));
  must_reach("an event", [&] { return arrived > 0; });
  return arrived;
}

std::uint64_t return_large_results(Node& worker, Client& client, const Value& result,
                                   std::uint64_t count) {
  const Consumer consumer = must(
      worker.consume("batch.result", [result](RunningJob&) { return JobOutcome::ok(result); }));
  const JobSpec spec{.topic = "batch.result"};
  for (const auto& job : must(client.add_many(std::vector(count, spec), kCase))) {
    if (must(client.wait(job.id, kCase)).result != result)
      throw std::runtime_error("a job has not returned its large result");
  }
  return count;
}

void load_headrace(const NeighbourRound& round, const ReplicaRig& rig, unsigned host, Node& node) {
  Client client =
      must(Client::connect({.endpoint = must(rig.board().hosts.at(host).point.wait())}));
  must(client.queues().set(kHeavyQueue, {{"topics", "batch.>"}}));
  const JobSpec large{.topic = "batch.large", .payload = round.large_payload()};
  HeavyWork work;
  work["flood_of_adds"] = [&](auto count) { return flood_with_adds(client, count); };
  work["large_payloads"] = [&](auto count) {
    for (std::uint64_t n = 0; n < count; ++n) must(client.add(large, kCase));
    return count;
  };
  work["add_workflow"] = [&](auto count) { return add_wide_workflow(client, count); };
  work["count_by_tag"] = [&](auto count) {
    for (std::uint64_t n = 0; n < count; ++n) must(client.jobs().count({.tag = "none"}, kCase));
    return count;
  };
  work["stop_by_tag"] = [&](auto) {
    return must(client.jobs().stop_all({.tag = "t0"}, kCase)).count;
  };
  work["backup"] = [&](auto count) {
    const std::string data = rig.file(ReplicaRig::host_name(host));
    if (!run_headrace({"store", "backup", rig.file("backup"), "--data", data, "--yes"},
                      rig.file("log")))
      throw std::runtime_error("`headrace store backup` has failed");
    return count;
  };
  work["purge"] = [&](auto) { return must(client.queues().purge(kHeavyQueue, kCase)).count; };
  work["flood_of_events"] = [&](auto count) { return flood_with_events(node, client, count); };
  work["large_results"] = [&](auto count) {
    return return_large_results(node, client, Blob{large.payload}, count);
  };
  round.do_heavy_work(work);
}

}  // namespace

Result<NeighbourFigures> neighbours_in_headrace(const NeighboursOptions& options, bool replicated) {
  ReplicaRig rig({.hosts = replicated ? kRigHosts : 1,
                  .replicas = replicated ? kRigHosts : 0,
                  .jobs = kMostSmallAdds});
  const NeighbourRound round(options, [&](std::uint64_t number) { return rig.start_ns(number); });
  const Shared<MeetingPoint> store;
  const auto add_small_jobs = [&] {
    return await(store->told, 1, kCase, "the store").map([&] {
      Client client = must(Client::connect({.endpoint = must(store->wait())}));
      round.add_small_jobs(
          [&](auto number) { return client.add(ReplicaRig::job(number)).has_value(); });
    });
  };
  const auto lead = [&](Node& node) {
    const unsigned host = replicated ? await_healthy_primary(node) : 0;
    store->tell(must(rig.board().hosts.at(host).point.wait()));
    load_headrace(round, rig, host, node);
  };
  Crew crew;
  return crew.start("small adds", {}, add_small_jobs)
      .and_then([&] { return rig.run(options.directory, lead, [](double) {}); })
      .and_then([&] { return crew.wait(kCase); })
      .map([&] { return round.figures(); });
}

}  // namespace headrace::bench
