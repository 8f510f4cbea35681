#include "nodes/daemon/status/status_json.h"

#include "nodes/daemon/status/replica_json.h"

namespace headrace::status {
namespace {

using daemon::Json;

template <typename T>
Json value_if(bool known, const T& value) {
  return known ? Json(value) : Json(nullptr);
}

Json seconds_or_null(const std::optional<Micros>& duration) {
  return duration ? Json(std::chrono::duration<double>(*duration).count()) : Json(nullptr);
}

Json json_of(const Trouble& trouble) {
  Json remedies = Json::array();
  for (const Remedy& remedy : trouble.remedies)
    remedies.push_back({{"purpose", remedy.purpose}, {"command", remedy.command}});
  return {{"code", trouble.code},
          {"severity", to_string(trouble.severity)},
          {"subject", trouble.subject},
          {"message", trouble.message},
          {"remedies", std::move(remedies)}};
}

Json json_of(const HostStatus& host) {
  const auto disk = host.disk.value_or(call::NodeReport::Disk{});
  return {{"name", host.name},
          {"id", value_if(host.id.has_value(), host.id.value_or(NodeId{}).hex())},
          {"state", host.state},
          {"state_age", seconds_or_null(host.since)},
          {"version", value_if(!host.version.empty(), host.version)},
          {"has_store", host.has_store},
          {"draining", host.draining},
          {"disk_free", value_if(host.disk.has_value(), disk.free)},
          {"disk_size", value_if(host.disk.has_value(), disk.total)},
          {"backup_age", seconds_or_null(host.last_backup)},
          {"workers", value_if(host.workers_known, host.workers)},
          {"paused_workers", value_if(host.workers_known, host.paused_workers)},
          {"running", value_if(host.workers_known, host.running)},
          {"slots", value_if(host.workers_known, host.slots)},
          {"async_running", value_if(host.workers_known, host.async_running)},
          {"async_slots", value_if(host.workers_known, host.async_slots)},
          {"owns", value_if(host.owns.has_value(), host.owns.value_or(0))},
          {"last_known", host.last_known},
          {"clock_skew", seconds_or_null(host.clock_skew)},
          {"leaves", host.leaves}};
}

Json json_of(const QueueStatus& queue) {
  const JobFigures& figures = queue.figures;
  return {{"name", queue.name},
          {"queued", figures.queued},
          {"delayed", figures.delayed},
          {"waiting_parents", queue.waiting_parents},
          {"active", figures.active},
          {"unconsumed", figures.unconsumed},
          {"unreachable", queue.unreachable},
          {"oldest", seconds_or_null(figures.oldest)},
          {"succeeded_last_hour", figures.succeeded_last_hour},
          {"unhandled", figures.unhandled},
          {"home", value_if(!queue.home.empty(), queue.home)},
          {"home_offline", queue.home_offline},
          {"suspended", queue.suspended},
          {"draining", queue.draining}};
}

Json json_of(const ReplicaSetStatus& set) {
  Json json = daemon::replica_set_json(set.info);
  json["owns"] = value_if(set.owns.has_value(), set.owns.value_or(0));
  json["last_known"] = set.last_known;
  return json;
}

Json json_of(const WorkflowTotals::Parent& parent) {
  const auto& job = parent.job;
  return {{"id", value_if(!job.id.is_zero(), job.id.hex())},
          {"topic", value_if(!job.id.is_zero(), job.topic)},
          {"owner", parent.owner},
          {"parts", job.parts},
          {"unfinished", job.unfinished},
          {"unsuccessful", job.unsuccessful},
          {"lost", job.lost}};
}

template <typename T>
Json json_list(const std::vector<T>& rows) {
  Json list = Json::array();
  for (const T& row : rows) list.push_back(json_of(row));
  return list;
}

}  // namespace

Json status_json(const Status& status) {
  Json schedules;
  if (const auto& totals = status.schedules) {
    schedules = {
        {"total", totals->total}, {"troubled", totals->troubled}, {"suspended", totals->suspended}};
  }
  Json json{{"status", to_string(status.severity)},
            {"cluster", status.cluster},
            {"node", status.asked},
            {"time", format_rfc3339(status.time)},
            {"troubles", json_list(status.troubles)},
            {"hosts", json_list(status.hosts)},
            {"queues", json_list(status.queues)},
            {"schedules", std::move(schedules)},
            {"durable_events",
             {{"pending", status.durable_pending},
              {"dead", status.durable_dead},
              {"complete", status.durable_known}}}};
  if (status.dead_outbox_rows > 0) json["outbox_tables"] = {{"dead", status.dead_outbox_rows}};
  if (!status.replica_sets.empty()) json["replica_sets"] = json_list(status.replica_sets);
  if (const WorkflowTotals& all = status.workflows; all.waiting > 0) {
    json["workflows"] = {
        {"waiting", all.waiting}, {"stuck", all.stuck}, {"parents", json_list(all.parents)}};
  }
  if (!status.notes.empty()) json["notes"] = json_list(status.notes);
  return json;
}

}  // namespace headrace::status
