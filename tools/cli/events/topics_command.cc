// `headrace topics`: what a node holds registered, and what became of its events.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// As the options of `headrace sub`.
std::string options_of(const RegistrationInfo& registration) {
  std::string text;
  const auto add = [&text](const std::string& option) { text += (text.empty() ? "" : " ") + option; };
  if (!registration.aside) add("take");
  if (registration.sink && !registration.aside) add("sink");
  if (!registration.group.empty()) add("group=" + registration.group);
  if (registration.overflow != Overflow::kDropNewest) {
    add("overflow=" + std::string(to_string(registration.overflow)));
  }
  if (registration.queue) add("queue=" + std::to_string(*registration.queue));
  if (!registration.where.empty()) add("where=" + registration.where);
  return text;
}

void print_table(const std::vector<RegistrationInfo>& registrations, bool wide) {
  Table rows({{"ID"}, {"TOPIC", Fit::kShrink}, {"OFFERED"}, {"ACTED", Fit::kDrop}, {"FAILED"},
              {"DROPPED"}, {"LEFT", Fit::kDrop}, {"OPTIONS", Fit::kShrink}});
  for (const auto& one : registrations) {
    rows.add({std::to_string(one.id), cell(one.topic), std::to_string(one.offered),
                    std::to_string(one.acted), std::to_string(one.failed),
                    std::to_string(one.dropped), one.left ? std::to_string(*one.left) : "-",
                    cell(options_of(one))});
  }
  std::cout << rows.text(wide);
}

}  // namespace

int run_topics(const Arguments& arguments) {
  Options options("topics", "[OPTION...]",
                  "List the subscriptions and other registrations of one node and its clients.\n\n"
                  "OFFERED counts the events that reached a registration. ACTED and FAILED count "
                  "the results of its callback or action. DROPPED counts the events that were lost "
                  "because the subscriber was too slow. LEFT is the number of events after which a "
                  "registration with a count ends.");
  options.prints_table();
  options.reaches_node();
  options.example("headrace topics --node anvil:7420");
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto registrations = client->registrations();
  if (!registrations) return ended(options, registrations.error());
  if (options.json()) {
    Json rows = Json::array();
    for (const auto& one : *registrations) rows.push_back(to_json(one));
    std::cout << line(rows) << '\n';
  } else {
    print_table(*registrations, options.wide());
  }
  return kDone;
}

}  // namespace headrace::cli
