#include "tools/cli/daemon/last_start.h"

#include <fstream>

#include "nodes/runtime/setup.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

constexpr const char* kLastStartFile = "last-start";

}  // namespace

void record_last_start(const NodePlan& plan, const Node& node) {
  const NodeOptions& options = plan.node;
  std::error_code ignored;
  const auto& credential = runtime::credential_path(node);
  const Json record{
      {"id", node.id().hex()},
      {"endpoint", node.endpoint()},
      {"name", options.name},
      {"cluster", options.cluster},
      {"join", options.join},
      {"listen", options.listen},
      {"any_port", plan.any_port},
      {"lan", options.lan},
      {"insecure", options.insecure},
      {"migrate", options.migrate},
      {"credential",
       credential.empty() ? "" : std::filesystem::absolute(credential, ignored).string()},
      {"beacon", options.beacon},
      {"beacon_port", options.beacon_port},
      {"private", options.is_private},
      {"allow_users", options.allow_users}};
  std::ofstream(plan.data / kLastStartFile) << line(record) << '\n';
}

std::optional<LastStart> read_last_start(const std::filesystem::path& data) {
  constexpr std::uintmax_t kLargest = 1 << 20;
  std::error_code unknown;
  if (std::filesystem::file_size(data / kLastStartFile, unknown) > kLargest) return {};
  try {
    const auto record = Json::parse(std::ifstream(data / kLastStartFile));
    LastStart last;
    record.at("id").get_to(last.id);
    record.at("endpoint").get_to(last.endpoint);
    record.at("name").get_to(last.node.name);
    record.at("cluster").get_to(last.node.cluster);
    record.at("join").get_to(last.node.join);
    record.at("listen").get_to(last.node.listen);
    record.at("any_port").get_to(last.any_port);
    record.at("lan").get_to(last.node.lan);
    record.at("insecure").get_to(last.node.insecure);
    record.at("migrate").get_to(last.node.migrate);
    record.at("credential").get_to(last.node.credential);
    record.at("beacon").get_to(last.node.beacon);
    record.at("beacon_port").get_to(last.node.beacon_port);
    record.at("private").get_to(last.node.is_private);
    record.at("allow_users").get_to(last.node.allow_users);
    return last;
  } catch (const Json::exception&) {
    return {};
  }
}

}  // namespace headrace::cli
