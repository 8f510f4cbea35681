// `headrace outbox`: what a running node keeps for durable registrations.
#include <iostream>

#include "core/base/words.h"
#include "headrace/limits/fields.h"
#include "nodes/database/schema.h"
#include "nodes/database/url.h"
#include "tools/cli/commands.h"
#include "tools/cli/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr const char* kDestinations =
    "\nDESTINATION: NAME@NODE for a stream, NAME/inbox for an inbox, NAME for all of these.";

// `use` gets the destination, and the id if there is one.
int with_outbox(Options& options, const Arguments& arguments,
                const std::function<int(const Outbox&, RowFilter)>& use) {
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto named = options.all("destination");
  if (named.size() > 1 || (named.size() == 1 && named.front().empty()))
    return options.wrong("name one destination");
  RowFilter filter{named.empty() ? "" : named.front()};
  if (options.has("id")) {
    const auto id = EventId::parse(options.text("id"));
    if (!id) return options.wrong(id.error().message);
    filter.id = *id;
  }
  const auto client = reach(options);
  return client ? use(client->outbox(), filter) : ended(options, client.error());
}

std::string outbox_text(const OutboxInfo& info) {
  std::vector<std::vector<std::string>> rows{
      {"DESTINATION", "TOPIC", "PENDING", "OLDEST", "SENT", "DEAD", "DROPPED", "LOST", "WHY"}};
  for (const DestinationInfo& one : info.destinations) {
    rows.push_back({cell(one.label()), one.topic.empty() ? "(removed)" : cell(one.topic),
                    std::to_string(one.pending), one.oldest ? format_duration(*one.oldest) : "-",
                    std::to_string(one.sent), std::to_string(one.dead), std::to_string(one.dropped),
                    std::to_string(one.lost), one.why.empty() ? "-" : cell(one.why)});
  }
  auto text = info.destinations.empty() ? "no durable registrations\n" : table(rows);
  if (info.unrouted > 0)
    text += std::to_string(info.unrouted) + " events wait until the node knows the registrations\n";
  if (info.no_destination > 0) {
    text += std::to_string(info.no_destination) +
            (info.no_destination == 1 ? " event had no destination and was not kept\n"
                                      : " events had no destination and were not kept\n");
  }
  if (info.held)
    text += "the node is held: its data directory may be a copy, or be superseded by one\n";
  return text + (info.running ? "" : "the relay is stopped\n");
}

int run_outbox_list(const Arguments& arguments) {
  Options options("outbox list", "[DESTINATION] [OPTION...]",
                  std::string("Lists the node's streams and inboxes, and why one stands still.") +
                      kDestinations);
  options.rest("destination");
  return with_outbox(options, arguments, [&](const Outbox& outbox, const RowFilter& filter) -> int {
    const auto info = outbox.info(filter.destination);
    if (!info) return ended(options, info.error());
    std::cout << (options.json() ? line(cli::to_json(to_value(*info))) + '\n' : outbox_text(*info));
    return kDone;
  });
}

int run_outbox_rows(const Arguments& arguments) {
  Options options("outbox rows", "[DESTINATION] [OPTION...]",
                  std::string("Lists the rows of one state.") + kDestinations);
  options.rest("destination");
  options.add()("state", text_value("STATE")->default_value("DEAD"),
                "PENDING, SENT (those that are kept) or DEAD");
  options.add()("after", number_value(0), "behind this number")("limit", number_value(100),
                                                                "at most so many");
  return with_outbox(options, arguments, [&](const Outbox& outbox, const RowFilter& filter) -> int {
    const auto state = parse_row_state(options.text("state"));
    const auto after = options.number("after", 0, INT64_MAX),
               limit = options.number("limit", 1, limits::kFindLimit);
    if (!state) return options.wrong(state.error().message);
    if (!after || !limit) return options.wrong((after ? limit : after).error().message);
    const auto rows = outbox.rows({filter.destination, *state, {}, *after, *limit});
    if (!rows) return ended(options, rows.error());
    Value::Array values;
    std::vector<std::vector<std::string>> cells{
        {"DESTINATION", "NUMBER", "ID", "TOPIC", "ATTEMPTS", "ERROR"}};
    for (const OutboxRow& row : *rows) {
      values.push_back(to_value(row));
      cells.push_back({cell(row.destination), std::to_string(row.number), row.id.hex(),
                       cell(row.topic), std::to_string(row.attempts), cell(row.error)});
    }
    std::cout << (options.json() ? line(cli::to_json(Value(values))) + '\n' : table(cells));
    return kDone;
  });
}

int run_outbox_show(const Arguments& arguments) {
  Options options("outbox show", "ID [DESTINATION] [OPTION...]",
                  "Shows an event with its payload: where it is DEAD, else where it waits, else "
                  "where it is kept.");
  options.positional("id");
  options.rest("destination");
  return with_outbox(options, arguments, [&](const Outbox& outbox, RowFilter filter) -> int {
    for (const auto state : {RowState::kDead, RowState::kPending, RowState::kSent}) {
      filter.state = state;
      const auto rows = outbox.rows(filter);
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
                  "migration tool.\nNo node is needed.");
  options.add()("dialect", text_value("NAME"), "sqlite or postgresql")(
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

// A command that changes something.
struct Deed {
  enum class Of { kRelay, kDestination, kDeadRows };
  const char* name;
  const char* summary;
  const char* done;
  Of of;
  const char* asks = nullptr;  // first, as it can't be undone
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

Command deed_command(
    Deed deed, const std::function<int(const Options&, const Outbox&, const RowFilter&)>& act) {
  const auto run = [=](const Arguments& arguments) {
    const bool named = deed.of != Deed::Of::kRelay, dead = deed.of == Deed::Of::kDeadRows;
    Options options(std::string("outbox ") + deed.name,
                    std::string(dead    ? "[DESTINATION] "
                                : named ? "DESTINATION "
                                        : "") +
                        "[OPTION...]",
                    std::string("To ") + deed.summary + "." + (named ? kDestinations : ""));
    if (named) options.rest("destination");
    if (dead) options.add()("id", text_value("ID"), "those of this event alone");
    if (deed.asks != nullptr) options.add()("yes,y", "do not ask");
    return with_outbox(options, arguments, [&](const Outbox& outbox, const RowFilter& filter) {
      if (named && !dead && filter.destination.empty()) return options.wrong("name a destination");
      if (deed.asks != nullptr && !filter.id && !options.has("yes")) {
        if (const auto code = confirm(
                options, deed.asks + (filter.destination.empty() ? "all" : filter.destination)))
          return *code;
      }
      return act(options, outbox, filter);
    });
  };
  return {deed.name, deed.summary, run};
}

// What it takes on the command line is what `method` takes.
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
      "outbox", "Durable events: what one node keeps for whom.",
      {{"list", "list the destinations, and how they stand", run_outbox_list},
       {"rows", "list DEAD rows, or others", run_outbox_rows},
       {"show", "show one event", run_outbox_show},
       deed("retry", &Outbox::retry, "put DEAD rows at the end again", "retried"),
       deed("discard", &Outbox::discard, "erase DEAD rows", "discarded", "erase the DEAD rows of "),
       deed("pause", &Outbox::pause, "let the rows of a destination wait", "paused"),
       deed("resume", &Outbox::resume, "end a pause or a freeze", "resumed"),
       deed("drop", &Outbox::drop, "erase what waits for a destination", "dropped",
            "erase all that waits for "),
       deed("remove", &Outbox::remove, "remove a durable registration from the cluster", "removed",
            "remove, with all that waits for it, "),
       deed("stop", &Outbox::stop, "send nothing", "stopped"),
       deed("start", &Outbox::start, "send again", "started"),
       deed("relay", &Outbox::relay_once, "send what waits, once", "sent"),
       deed("nudge", &Outbox::nudge, "try now what waits for its next attempt", "nudged"),
       deed("purge", &Outbox::purge_once, "erase SENT rows that were kept long enough", "purged"),
       {"schema", "print the SQL for an outbox table in your own database", run_outbox_schema}},
      arguments);
}

}  // namespace headrace::cli
