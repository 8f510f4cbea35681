// `headrace request`: publishes an event and prints what is answered.
#include <chrono>
#include <iostream>

#include "core/rows/hosts.h"
#include "tools/cli/commands.h"
#include "tools/cli/events/event_options.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// Falls back to the ID for a node that has no name or is no longer a member.
std::string replier_name(const Reply& reply, const std::vector<Member>& members) {
  for (const auto& member : members) {
    if (member.id == reply.node && !member.name.empty()) return cell(display_name(member));
  }
  return reply.node.hex();
}

void print(const Reply& reply, const std::vector<Member>& members, bool json) {
  if (json) {
    std::cout << line(to_json(reply)) << '\n';
    return;
  }
  std::cout << replier_name(reply, members);
  if (!reply.error.empty()) std::cout << " failed: " << cell(reply.error);
  if (!reply.params.empty()) std::cout << ' ' << line(to_json(reply.params));
  if (!reply.payload.empty()) std::cout << ' ' << cell(reply.payload);
  std::cout << '\n';
}

Result<std::vector<Reply>> ask(Client& client, const Options& options, const ParamSet& params,
                               BytesView payload, Millis timeout, const PublishOptions& more) {
  const auto topic = options.text("topic");
  if (options.has("all")) return client.request_all(topic, params, payload, timeout, more);
  auto reply = client.request(topic, params, payload, timeout, more);
  if (!reply) return fail(reply.error());
  return std::vector<Reply>{std::move(*reply)};
}

}  // namespace

int run_request(const Arguments& arguments) {
  Options options("request", "TOPIC [PAYLOAD] [KEY=TEXT...] [OPTION...]",
                  "Publish an event and print the first reply, after the name of the node that "
                  "replied. A pipe gets the node's ID instead. "
                  "After TOPIC, each KEY=TEXT or KEY:=JSON is a parameter, and one other "
                  "word is the payload. The exit code is 3 if no reply arrives in time.\n\n"
                  "With --json, a payload that is not UTF-8 is under the key payload_base64.");
  declare_event(options);
  auto add = options.group("Replies");
  add("timeout", text_value("DURATION")->default_value("5s"), "How long to wait for replies.");
  add("all", "Wait for all subscribers, and print one line for each reply.");
  options.reaches_node();
  options.example("headrace request price.lookup item=apple --timeout 2s");
  if (const auto code = options.parse(arguments)) return *code;

  auto event = read_event(options);
  if (!event) return options.wrong(event.error().message);
  const auto timeout = options.duration("timeout");
  if (!timeout) return options.wrong(timeout.error().message);
  const auto payload = event_payload(options);
  if (!payload) return failure(payload.error());

  const auto began = std::chrono::steady_clock::now();
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto left = *timeout - std::chrono::floor<Millis>(std::chrono::steady_clock::now() - began);
  const auto replies =
      left > Millis{0} ? ask(*client, options, event->params, *payload, left, {.headers = event->headers})
                       : fail(Code::kTimeout, "the timeout passed while connecting, so the request was not sent");
  if (!replies && replies.error().code == Code::kTimeout) {
    failure(replies.error());
    return kNotInTime;
  }
  if (!replies) return ended(options, replies.error());
  std::vector<Member> members;  // Stays empty for scripts, which read the node's ID.
  if (!options.json() && stdout_is_terminal()) {
    members = client->members().value_or(std::vector<Member>());
  }
  for (const auto& reply : *replies) print(reply, members, options.json());
  return replies->empty() ? kNotInTime : kDone;
}

}  // namespace headrace::cli
