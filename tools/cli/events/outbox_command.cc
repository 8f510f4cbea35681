// `headrace outbox`: what a running node keeps for durable registrations.
#include <cctype>
#include <iostream>
#include <set>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/fields.h"
#include "nodes/database/schema.h"
#include "nodes/database/url.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/events/outbox_survey.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr const char* kDestinations =
    "\n\nDESTINATION is NAME@NODE for the delivery stream to a durable registration, NAME/inbox "
    "for "
    "the registration's inbox, or NAME for both.";
constexpr std::size_t kShortestEventId = 4;

// Event IDs of one publisher begin alike and count up, so the end of an ID is accepted too.
Result<EventId> find_event(const Outbox& outbox, RowFilter filter, const std::string& typed) {
  auto whole = EventId::parse(typed);
  const auto part = plain_name(typed);
  if (whole || part.size() < kShortestEventId || part.size() > 2 * sizeof(EventId) ||
      part.find_first_not_of("0123456789abcdef") != std::string::npos) {
    if (whole) return whole;
    return fail(Code::kInvalid, "invalid event ID " + shown(typed) +
                                    ": give 32 hex digits, or at least the first or last 4");
  }
  std::set<EventId> found;
  filter.limit = limits::kFindLimit;
  for (const auto state : {RowState::kDead, RowState::kPending, RowState::kSent}) {
    filter.state = state;
    const auto rows = outbox.rows(filter);
    if (!rows) return fail(rows.error());
    for (const OutboxRow& row : *rows) {
      if (row.id.hex().starts_with(part) || row.id.hex().ends_with(part)) found.insert(row.id);
    }
    if (rows->size() < filter.limit) continue;
    return fail(Code::kInvalid,
                "the node has too many rows to search for a part of an ID; give "
                "all 32 digits");
  }
  if (found.size() == 1) return *found.begin();
  if (found.empty()) return fail(Code::kNotFound, "the node has no row of event " + part);
  return fail(Code::kInvalid, "the IDs of " + std::to_string(found.size()) + " events match " +
                                  part + ", such as " + found.begin()->hex() +
                                  "; give more digits");
}

// `use` gets the destination, and the id if there is one.
int with_outbox(Options& options, const Arguments& arguments,
                const std::function<int(Client&, RowFilter)>& use) {
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto named = options.all("destination");
  if (named.size() > 1 || (named.size() == 1 && named.front().empty()))
    return options.wrong("name one destination");
  RowFilter filter{named.empty() ? "" : named.front()};
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (options.has("id")) {
    const auto id = find_event(client->outbox(), filter, options.text("id"));
    if (!id) return ended(options, id.error());
    filter.id = *id;
  }
  return use(*client, filter);
}

Table destination_table(bool with_node) {
  std::vector<Column> columns{
      {"DESTINATION"},         {"TOPIC", Fit::kShrink}, {"PENDING"},
      {"OLDEST", Fit::kDrop},  {"SENT", Fit::kDrop},    {"DEAD"},
      {"DROPPED", Fit::kDrop}, {"LOST", Fit::kDrop},    {"WHY", Fit::kShrink}};
  if (with_node) columns.insert(columns.begin(), {"NODE"});
  return Table(std::move(columns));
}

// Each row begins with the cells in `first`.
void add_destinations(Table& rows, const OutboxInfo& info, const std::vector<std::string>& first) {
  for (const DestinationInfo& one : info.destinations) {
    auto row = first;
    row.insert(row.end(),
               {cell(one.label()), one.topic.empty() ? "(removed)" : cell(one.topic),
                std::to_string(one.pending), one.oldest ? format_duration(*one.oldest) : "-",
                std::to_string(one.sent), std::to_string(one.dead), std::to_string(one.dropped),
                std::to_string(one.lost), one.why.empty() ? "-" : cell(one.why)});
    rows.add(std::move(row));
  }
}

// Each line begins with `prefix`.
std::string outbox_remarks(const OutboxInfo& info, const std::string& prefix) {
  std::string text;
  if (info.unrouted > 0) {
    text += prefix + std::to_string(info.unrouted) +
            " events wait until the node knows the registrations\n";
  }
  std::uint64_t unlisted = info.unmatched;
  for (const auto& [topic, count] : info.unmatched_topics) {
    text += prefix + cell(topic) + "/unmatched: " + count_of(count, "event") +
            " kept until a registration matches\n";
    unlisted -= std::min(unlisted, count);
  }
  if (unlisted > 0) text += prefix + count_of(unlisted, "unmatched event") + " at further topics\n";
  if (info.no_destination > 0) {
    text += prefix + std::to_string(info.no_destination) +
            (info.no_destination == 1 ? " event needed no destination and had none\n"
                                      : " events needed no destination and had none\n");
  }
  if (info.held) {
    text +=
        prefix + "the node is held: its data directory may be a copy, or be superseded by one\n";
  }
  return text + (info.running ? "" : prefix + "the relay is stopped\n");
}

void print_destinations(const Options& options, const Table& rows, const std::string& remarks) {
  std::cout << (rows.empty() ? "no durable registrations\n" : rows.text(options.wide())) << remarks;
}

int list_all_outboxes(const Options& options, Client& client, const std::string& destination) {
  const auto all = survey_outboxes(client, destination);
  if (!all) return ended(options, all.error());
  Json nodes = Json::array();
  auto rows = destination_table(true);
  std::string remarks;
  for (const NodeOutbox& one : *all) {
    const auto& [node, info] = one;
    nodes.push_back(node_outbox_json(one));
    if (info) {
      add_destinations(rows, *info, {cell(node.name)});
      remarks += outbox_remarks(*info, cell(node.name) + ": ");
    } else if (!options.json()) {
      print_warning("the outbox of " + cell(node.name) + " is missing: " + info.error().message);
    }
  }
  if (options.json()) {
    std::cout << line(nodes) << '\n';
  } else {
    print_destinations(options, rows, remarks);
  }
  return kDone;
}

int run_outbox_list(const Arguments& arguments) {
  Options options(
      "outbox list", "[DESTINATION] [OPTION...]",
      std::string("List the delivery streams and inboxes of a node, with their counters. "
                  "WHY says why a delivery is stalled.") +
          kDestinations);
  options.example("headrace outbox list --everywhere");
  options.rest("destination");
  options.add()("everywhere", "List the outboxes of all stores.");
  options.prints_table();
  return with_outbox(options, arguments, [&](Client& client, const RowFilter& filter) -> int {
    if (options.has("everywhere")) return list_all_outboxes(options, client, filter.destination);
    const auto info = client.outbox().info(filter.destination);
    if (!info) return ended(options, info.error());
    if (options.json()) {
      std::cout << line(cli::to_json(to_value(*info))) << '\n';
      return kDone;
    }
    auto rows = destination_table(false);
    add_destinations(rows, *info, {});
    print_destinations(options, rows, outbox_remarks(*info, ""));
    return kDone;
  });
}

int run_outbox_rows(const Arguments& arguments) {
  Options options("outbox rows", "[DESTINATION] [OPTION...]",
                  std::string("List the rows of one state. A row is one stored event for one "
                              "destination. A DEAD row (a dead letter) has no attempts left.") +
                      kDestinations);
  options.example("headrace outbox rows billing --state pending");
  options.rest("destination");
  options.add()("state", text_value("STATE")->default_value("DEAD"), "PENDING, SENT or DEAD.");
  options.add()("after", number_value(0), "List only rows with a higher NUMBER.");
  options.add()("limit", number_value(100), "List at most N rows.");
  options.prints_table();
  return with_outbox(options, arguments, [&](Client& client, const RowFilter& filter) -> int {
    const auto state = parse_row_state(options.text("state"));
    const auto after = options.number("after", 0, INT64_MAX),
               limit = options.number("limit", 1, limits::kFindLimit);
    if (!state) return options.wrong(state.error().message);
    if (!after || !limit) return options.wrong((after ? limit : after).error().message);
    const auto rows = client.outbox().rows({filter.destination, *state, {}, *after, *limit});
    if (!rows) return ended(options, rows.error());
    Value::Array values;
    Table cells({{"DESTINATION"},
                 {"NUMBER", Fit::kDrop},
                 {"ID"},
                 {"TOPIC", Fit::kShrink},
                 {"ATTEMPTS", Fit::kDrop},
                 {"ERROR", Fit::kShrink}});
    for (const OutboxRow& row : *rows) {
      values.push_back(to_value(row));
      cells.add({cell(row.destination), std::to_string(row.number),
                 row.id.hex().substr(options.wide() ? 0 : 24), cell(row.topic),
                 std::to_string(row.attempts), cell(row.error)});
    }
    std::cout << (options.json() ? line(cli::to_json(Value(values))) + '\n'
                                 : cells.text(options.wide()));
    return kDone;
  });
}

int run_outbox_show(const Arguments& arguments) {
  Options options("outbox show", "ID [DESTINATION] [OPTION...]",
                  std::string("Show a stored event with its payload. ID may be the first or last "
                              "digits of the event's ID. The command shows the event's DEAD rows, "
                              "or else its PENDING rows, or else its SENT rows.\n\n"
                              "With --json, the payload and other binary values appear as "
                              "{\"$bytes\": BASE64}.") +
                      kDestinations);
  options.example("headrace outbox show cbf9d919");
  options.positional("id");
  options.rest("destination");
  return with_outbox(options, arguments, [&](Client& client, RowFilter filter) -> int {
    for (const auto state : {RowState::kDead, RowState::kPending, RowState::kSent}) {
      filter.state = state;
      const auto rows = client.outbox().rows(filter);
      if (!rows) return ended(options, rows.error());
      for (const OutboxRow& row : *rows) {
        const auto json = cli::to_json(to_value(row));
        std::vector<std::vector<std::string>> cells;
        for (const auto& [name, value] : json.items())
          cells.push_back({name, cell(value.is_string() ? value.get<std::string>() : line(value))});
        std::cout << (options.json() ? line(json) : table(cells)) << '\n';
      }
      if (!rows->empty()) return kDone;
    }
    return ended(options, {Code::kNotFound, "the node has no row of event " + filter.id->hex()});
  });
}

int run_outbox_schema(const Arguments& arguments) {
  Options options("outbox schema", "--dialect NAME [OPTION...]",
                  "Print the SQL that creates the outbox tables in your own database, for a "
                  "migration tool. No node is needed.");
  options.example("headrace outbox schema --dialect postgresql");
  options.add()("dialect", text_value("NAME"), "The kind of database: sqlite or postgresql.")(
      "table", text_value("NAME")->default_value(database::kDefaultTable),
      "Name of the outbox table. In PostgreSQL it may be SCHEMA.NAME.")(
      "notify",
      "Add PostgreSQL's NOTIFY trigger. It lowers the latency, but it makes commits wait for each "
      "other and forbids PREPARE TRANSACTION.");
  if (const auto code = options.parse(arguments)) return *code;
  if (!options.has("dialect"))
    return options.wrong("give --dialect sqlite or --dialect postgresql");
  const auto dialect = database::parse_dialect(options.text("dialect"));
  if (!dialect) return options.wrong(dialect.error().message);
  const auto name = database::TableName::parse(options.text("table"));
  const auto good = name.and_then([&](const auto& parsed) { return check_name(*dialect, parsed); });
  if (!good) return options.wrong(good.error().message);
  const auto statements = database::schema(*dialect, *name, options.has("notify"));
  if (options.json()) {
    std::cout << line(statements) << '\n';
  } else {
    for (const auto& sql : statements) std::cout << sql << ";\n";
  }
  return kDone;
}

// Describes a subcommand that changes the outbox.
struct Deed {
  enum class Of { kRelay, kDestination, kDeadRows };
  const char* name;
  const char* summary;
  const char* done;
  Of of;
  const char* asks = nullptr;  // The confirmation prompt, if the change cannot be undone.
};

int tell_deed(const Options& options, const Deed& deed, const Result<std::uint64_t>& rows) {
  if (!rows) return ended(options, rows.error());
  std::cout << (options.json() ? line({{deed.done, *rows}})
                               : deed.done + (' ' + std::to_string(*rows)))
            << '\n';
  return kDone;
}

int tell_deed(const Options& options, const Deed& deed, const Result<void>& done) {
  if (!done) return ended(options, done.error());
  std::cout << (options.json() ? line({{deed.done, true}}) : deed.done) << '\n';
  return kDone;
}

int run_outbox_forward(const Arguments& arguments) {
  Options options(
      "outbox forward", "FROM TO [OPTION...]",
      "Pass the events that wait for a lost receiver on to its replacement. FROM and TO are "
      "delivery streams, written NAME@NODE, whose registrations have the same name and topic. If "
      "both nodes have the same name, use their IDs.\n\n"
      "The events keep their order, and follow the events that TO already has. Run the command at "
      "each node or replica set that holds events for FROM. Then end the old registration with "
      "\"headrace outbox remove FROM\".");
  options.example("headrace outbox forward billing@anvil billing@birch --node main");
  options.positional("from");
  options.positional("to");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  return tell_deed(options, {"forward", "", "forwarded", Deed::Of::kDestination},
                   client->outbox().forward(options.text("from"), options.text("to")));
}

// Returns the exit code, which is a failure if nothing was kept or a kept event is damaged.
int tell_replay(const Options& options, const std::string& name, WallTime since,
                const Replayed& replayed) {
  const auto& [count, oldest, damaged] = replayed;
  const Json json{{"replayed", count},
                  {"oldest", oldest ? Json(format_rfc3339(*oldest)) : Json()},
                  {"damaged", damaged}};
  std::cout << (options.json() ? line(json) : "replayed " + std::to_string(count)) << '\n';
  if (damaged > 0) {
    print_warning(std::to_string(damaged) + " kept events are damaged and were left out");
  } else if (!oldest) {
    print_warning(shown(name) +
                  " has kept no handled events; its option keep_sent says how long it keeps them, "
                  "and is 0 by default");
  }
  if (oldest > since) {
    print_warning("the kept events begin at " + format_rfc3339(*oldest) + ", which is after " +
                  format_rfc3339(since) + "; any earlier events were not kept");
  }
  return oldest && damaged == 0 ? kDone : kFailure;
}

int run_outbox_replay(const Arguments& arguments) {
  Options options(
      "outbox replay", "NAME --since TIME|AGE [OPTION...]",
      "Deliver handled events again, for example after you have repaired their subscriber. NAME is "
      "a durable registration on any node. If several nodes have that name, write NAME@NODE.\n\n"
      "A registration keeps handled events only with the option keep_sent. The events keep their "
      "IDs and their order, and follow the events that already wait. The exit code is 1 if no "
      "event was kept.");
  options.example("headrace outbox replay billing --since 2h");
  options.positional("name");
  options.add()("since", text_value("TIME|AGE"),
                "Events published at or after a time in UTC, such as 2026-11-30T12:00, or within "
                "an age, such as 2h.");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  if (!options.has("since")) return options.wrong("give --since with a time or an age, such as 2h");
  const auto since = time_or_age(options.text("since"));
  if (!since) return options.wrong(since.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto replayed = client->outbox().replay(options.text("name"), *since);
  if (!replayed) return ended(options, replayed.error());
  return tell_replay(options, options.text("name"), *since, *replayed);
}

Command deed_command(
    Deed deed, const std::function<int(const Options&, const Outbox&, const RowFilter&)>& act) {
  const auto run = [=](const Arguments& arguments) {
    const bool named = deed.of != Deed::Of::kRelay, dead = deed.of == Deed::Of::kDeadRows;
    std::string sentence = deed.summary;
    sentence.front() =
        static_cast<char>(std::toupper(static_cast<unsigned char>(sentence.front())));
    if (dead) {
      sentence +=
          ". A dead letter (a DEAD row) is an event that has no attempts left. Without "
          "DESTINATION, the command covers all destinations of the node";
    }
    if (std::string_view(deed.name) == "drop") {
      sentence +=
          ". The destination TOPIC/unmatched names the events that are kept until a durable "
          "registration matches TOPIC, which may be a pattern";
    }
    Options options(std::string("outbox ") + deed.name,
                    std::string(dead    ? "[DESTINATION] "
                                : named ? "DESTINATION "
                                        : "") +
                        "[OPTION...]",
                    sentence + "." + (named ? kDestinations : ""));
    options.example(std::string("headrace outbox ") + deed.name + (named ? " billing" : ""));
    if (named) options.rest("destination");
    if (dead) options.add()("id", text_value("ID"), "Only the rows of this event.");
    if (deed.asks != nullptr) options.add()("yes,y", "Do not ask first.");
    return with_outbox(options, arguments, [&](Client& client, const RowFilter& filter) {
      if (named && !dead && filter.destination.empty()) return options.wrong("name a destination");
      if (deed.asks != nullptr && !filter.id && !options.has("yes")) {
        if (const auto code = confirm(
                options, deed.asks + (filter.destination.empty() ? "all" : filter.destination)))
          return *code;
      }
      return act(options, client.outbox(), filter);
    });
  };
  return {deed.name, deed.summary, run};
}

// The parameters of `method` decide which arguments the subcommand takes.
template <typename Told, typename... Takes>
Command deed(const char* name, Told (Outbox::*method)(Takes...) const, const char* summary,
             const char* done, const char* asks = nullptr) {
  constexpr auto kOf = static_cast<Deed::Of>(sizeof...(Takes));
  const Deed deed{name, summary, done, kOf, asks};
  return deed_command(
      deed, [=](const Options& options, const Outbox& outbox, const RowFilter& filter) {
        if constexpr (kOf == Deed::Of::kRelay) {
          return tell_deed(options, deed, (outbox.*method)());
        } else if constexpr (kOf == Deed::Of::kDestination) {
          return tell_deed(options, deed, (outbox.*method)(filter.destination));
        } else {
          return tell_deed(options, deed, (outbox.*method)(filter.destination, filter.id));
        }
      });
}

}  // namespace

int run_outbox(const Arguments& arguments) {
  return dispatch(
      "outbox", "Inspect and control the durable events that a node keeps for their receivers.",
      {{"list", "list the destinations and their counters", run_outbox_list},
       {"rows", "list dead letters or other stored events", run_outbox_rows},
       {"show", "show one event", run_outbox_show},
       deed("retry", &Outbox::retry, "deliver dead letters again, after the waiting events",
            "retried"),
       deed("discard", &Outbox::discard, "delete dead letters permanently", "discarded",
            "erase the DEAD rows of "),
       {"replay", "deliver handled events again", run_outbox_replay},
       deed("pause", &Outbox::pause, "pause delivery to a destination", "paused"),
       deed("resume", &Outbox::resume, "continue delivery after a pause or a dead letter",
            "resumed"),
       deed("drop", &Outbox::drop, "delete the events that wait for a destination", "dropped",
            "erase all that waits for "),
       {"forward", "pass waiting events on to a replacement receiver", run_outbox_forward},
       deed("remove", &Outbox::remove, "delete a durable registration and its events on all nodes",
            "removed", "remove, with all that waits for it, "),
       deed("stop", &Outbox::stop, "stop sending durable events from this node", "stopped"),
       deed("start", &Outbox::start, "send durable events from this node again", "started"),
       deed("relay", &Outbox::relay_once, "send the waiting events once, even after a stop",
            "sent"),
       deed("nudge", &Outbox::nudge, "retry failed deliveries now, without their backoff",
            "nudged"),
       deed("purge", &Outbox::purge_once, "delete delivered events whose retention has ended",
            "purged"),
       {"schema", "print the SQL for an outbox table in your own database", run_outbox_schema}},
      arguments, {"headrace outbox list --everywhere"});
}

}  // namespace headrace::cli
