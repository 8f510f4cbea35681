#include "tools/bench/lan/lan_measurement.h"

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "tools/bench/lan/lan.h"

namespace headrace::bench {
namespace {

// What the process of a measurement leaves for the report.
struct LanTraffic {
  struct Role {
    std::uint64_t sent = 0;
    std::uint64_t received = 0;
  };
  std::array<Role, kMostLanMachines> roles{};
  std::uint64_t payload_bytes = 0;
  // An upper bound, because the switch also carries the start and the warm-up of a measurement.
  double switch_cpu_percent = 0;
};

Result<void> check_crossed(const LanRole& role, const char* verb, std::uint64_t counted,
                           std::uint64_t least) {
  if (counted >= least) return {};
  return fail(Code::kInternal, "traffic has bypassed the link: the " + std::string(role.name) +
                                   " " + verb + " " + std::to_string(counted) +
                                   " bytes through the switch, but the payloads alone have " +
                                   std::to_string(least) + " bytes");
}

Result<void> count_traffic(const std::vector<LanRole>& roles, const SwitchCounters& counters,
                           LanTraffic& traffic) {
  std::size_t machine = 0;
  for (std::size_t index = 0; index < roles.size(); ++index) {
    const LanRole& role = roles[index];
    auto& [sent, received] = traffic.roles.at(index);
    for (const auto end = machine + role.machines; machine < end; ++machine) {
      const PortCounters& port = counters.at(machine);
      if (port.sent + port.received == 0) {
        return fail(Code::kInternal, "traffic has bypassed the link: a machine of the " +
                                         std::string(role.name) + " has not used the switch");
      }
      sent += port.sent;
      received += port.received;
    }
    auto good = check_crossed(role, "sent", sent, role.sends * traffic.payload_bytes);
    if (good)
      good = check_crossed(role, "received", received, role.receives * traffic.payload_bytes);
    if (!good) return good;
  }
  return {};
}

Result<double> measure_on_lan(const LinkShape& shape, const LanWork& work, LanTraffic& traffic) {
  unsigned machines = 0;
  for (const LanRole& role : work.roles) machines += role.machines;
  Lan lan;
  if (const auto started = lan.start(machines, shape); !started) return fail(started.error());
  const auto measured = work.measure(lan.machines());
  // A failure of the switch is reported first, because it also makes the measurement fail.
  const auto switch_time = lan.switch_time();
  if (!switch_time) return fail(switch_time.error());
  if (!measured) return fail(measured.error());
  const double share = static_cast<double>(switch_time->count()) / 1e9 / measured->seconds;
  traffic = {.payload_bytes = measured->payload_bytes,
             .switch_cpu_percent = 100 * std::min(share, 1.0)};
  if (auto good = count_traffic(work.roles, lan.counters(), traffic); !good) {
    return fail(good.error());
  }
  return measured->figure;
}

nlohmann::json traffic_report(const std::vector<LanRole>& roles, const LanTraffic& traffic) {
  nlohmann::json report;
  report["payload_bytes"] = traffic.payload_bytes;
  report["switch_cpu_percent"] = traffic.switch_cpu_percent;
  for (std::size_t index = 0; index < roles.size(); ++index) {
    auto& role = report["roles"][roles[index].name];
    role["machines"] = roles[index].machines;
    role["sent_bytes"] = traffic.roles.at(index).sent;
    role["received_bytes"] = traffic.roles.at(index).received;
  }
  return report;
}

}  // namespace

HeadlineMeasurement on_lan(std::string name, const LinkShape& shape, const LanWork& work,
                           std::string need) {
  const auto traffic = std::make_shared<Shared<LanTraffic>>();
  return {.name = std::move(name),
          .measure = [=] { return measure_on_lan(shape, work, **traffic); },
          .need = std::move(need),
          .traffic = [roles = work.roles, traffic] { return traffic_report(roles, **traffic); }};
}

}  // namespace headrace::bench
