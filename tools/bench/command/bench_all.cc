// The command `headrace bench all`.
#include <algorithm>
#include <cmath>
#include <iostream>
#include <string>
#include <vector>

#include "tools/bench/command/bench_command.h"
#include "tools/bench/command/bench_options.h"
#include "tools/bench/headline.h"
#include "tools/bench/lan/lan.h"
#include "tools/cli/table.h"

namespace headrace::bench {
namespace {

std::string headline_figure(const nlohmann::json& figure, const char* unit) {
  return figure.is_number() ? number_text(figure.get<double>()) + unit : "-";
}

// The distance between the lowest and the highest round, as a share of the median.
std::string headline_spread(const nlohmann::json& range, const nlohmann::json& median) {
  if (range.is_null()) return "-";
  const double distance = range.at(1).get<double>() - range.at(0).get<double>();
  return std::to_string(std::lround(100 * distance / median.get<double>())) + "%";
}

const char* headline_unit(const nlohmann::json& key) {
  if (key == "mbit_per_s") return " Mbit/s";
  return key == "us" ? " us" : "/s";
}

std::string lan_paragraph(const nlohmann::json& lan) {
  const auto figure = [&](const char* name, const char* unit) {
    return headline_figure(lan.at("measured").at(name), unit) +
           " (requested: " + lan.at("requested").at(name).dump() + unit + ")";
  };
  double busiest = 0;
  for (const auto& traffic : lan.at("traffic")) {
    busiest = std::max(busiest, traffic.at("switch_cpu_percent").get<double>());
  }
  return "On this LAN, a plain TCP stream carries " + figure("mbit_per_s", " Mbit/s") +
         ". A plain TCP round trip takes " + figure("round_trip_us", " us") + ", and " +
         figure("slow_round_trip_us", " us") +
         " over the slow link. Rate and delay apply together. The switch's byte counters confirm "
         "that the payloads crossed the link. In the last round, the switch used at most " +
         std::to_string(std::lround(busiest)) + "% of one processor.";
}

void add_lan_options(cli::Options& options) {
  const LanSetup usual;
  const auto number = [](std::uint64_t value) {
    return cli::po::value<Number>()->default_value(static_cast<Number>(value))->value_name("N");
  };
  auto add = options.group("A LAN");
  add("lan",
      "Put each program into a network namespace of its own, behind a switch with a limited rate "
      "and a delay. This needs root and /dev/net/tun.");
  add("link-mbit", number(usual.link.mbit_per_s), "The rate of each machine's port, in Mbit/s.");
  add("round-trip-us", number(usual.link.round_trip_us),
      "The delay of a round trip, in microseconds. With 0, only the rate is limited.");
  add("slow-round-trip-us", number(usual.slow_round_trip_us),
      "The delay of a round trip over the slow link of the group worker, in microseconds.");
}

void print_headline(const nlohmann::json& report) {
  using cli::Align;
  using cli::Fit;
  cli::Table table({{"MEASUREMENT"},
                    {"HEADRACE", Fit::kKeep, Align::kRight},
                    {"SPREAD", Fit::kKeep, Align::kRight},
                    {"AGAINST"},
                    {"BASELINE", Fit::kKeep, Align::kRight},
                    {"SPREAD", Fit::kKeep, Align::kRight},
                    {"RATIO", Fit::kKeep, Align::kRight}});
  for (const auto& row : report.at("rows")) {
    const char* unit = headline_unit(row.at("unit"));
    table.add({row.at("title").get<std::string>(), headline_figure(row.at("headrace"), unit),
               headline_spread(row.at("headrace_range"), row.at("headrace")),
               row.at("against").get<std::string>(), headline_figure(row.at("baseline"), unit),
               headline_spread(row.at("baseline_range"), row.at("baseline")),
               headline_figure(row.at("ratio"), "")});
  }
  std::cout << table.text(true) << '\n'
            << cli::wrapped("",
                            "Rounds: " + report.at("rounds").dump() + ", in " +
                                headline_figure(report.at("seconds"), " s") +
                                ". The figures are medians. The spread is the distance between the "
                                "lowest and the highest round. The ratio is Headrace's figure "
                                "divided by the baseline, so less is better for a time.",
                            0);
  if (report.contains("lan"))
    std::cout << '\n' << cli::wrapped("", lan_paragraph(report.at("lan")), 0);
}

}  // namespace

int run_headline_bench(const cli::Arguments& arguments) {
  cli::Options options(
      "bench all", "[OPTION...]",
      "Measure the headline figures, each beside a baseline or another system. The systems take "
      "turns, and the figures are medians of the rounds. These are the groups:\n\n"
      "  jobs      adds and runs, against Redis Streams\n"
      "  queues    orders, limits and rates, against a plain queue\n"
      "  events    events and round trips, against NATS and libzmq\n"
      "  python    large events between Python programs, against Zenoh\n"
      "  frames    arrays from C++ to numpy, against raw payloads, pyzmq and Zenoh\n"
      "  secure    secure links, against plain links and libzmq with CURVE\n"
      "  replicas  a replica set, against one owner node and NATS JetStream\n"
      "  small     only the events of 100 bytes and the round trips of these groups\n\n"
      "With --lan, the programs run on an emulated LAN, which has no route to any other network. "
      "The report includes what plain TCP achieves there. These are the groups on the LAN:\n\n"
      "  events    events and round trips, against plain TCP, NATS and libzmq\n"
      "  jobs      adds and runs through a client, against Redis Streams\n"
      "  replicas  a replica set, against NATS JetStream and one owner node\n"
      "  frames    arrays from C++ to numpy, against raw payloads, pyzmq and Zenoh\n"
      "  worker    one worker over a slow link, against one on the owner's machine\n"
      "  small     only the events of 100 bytes and the round trips\n\n"
      "A system that is not installed is skipped, and the report says what to install. If a "
      "measurement fails or loses an event, the command prints the other figures and exits with "
      "code 1.");
  HeadlineOptions given;
  options.add()("only", cli::texts_value("GROUP"),
                "Measure only this group, or the row that has this name in the output of --json. "
                "May be repeated.");
  add_number(options, "rounds", given.rounds, "Rounds, in which all systems take turns.");
  add_seconds(
      options, "seconds", "480",
      "Begin no further round that would end after this time. Default: 480, or 210 with --lan.");
  add_number(options, "shrink", 1, "Make each measurement N times smaller, for a quick trial.");
  options.add()("python", cli::text_value("PROGRAM"),
                "The interpreter. Default: that of build/venv, or else python3.");
  add_directory(options);
  add_lan_options(options);
  options.example("headrace bench all");
  options.example("headrace bench all --only queues --rounds 3");
  options.example("headrace bench all --lan --only client_jobs --round-trip-us 2000");
  if (const auto code = options.parse(arguments)) return *code;

  Reader reader(options);
  given.groups = options.all("only");
  reader.number("rounds", given.rounds);
  reader.seconds("seconds", given.time);
  reader.number("shrink", given.setup.shrink);
  given.setup.interpreter = options.text_or_empty("python");
  given.setup.directory = options.text("dir");
  if (options.has("lan")) {
    LanSetup& lan = given.setup.lan.emplace();
    reader.number("link-mbit", lan.link.mbit_per_s);
    reader.number("round-trip-us", lan.link.round_trip_us);
    reader.number("slow-round-trip-us", lan.slow_round_trip_us);
    if (!options.given("seconds")) given.time = Millis{210'000};
  }
  for (const std::string name : {"link-mbit", "round-trip-us", "slow-round-trip-us"}) {
    if (options.given(name) && !given.setup.lan) return options.wrong("--" + name + " needs --lan");
  }
  if (!reader.wrong().empty()) return options.wrong(reader.wrong());
  const auto good = checked(given);
  if (!good) return options.wrong(good.error().message);
  if (given.setup.lan) {
    if (const auto allowed = check_lan_rights(); !allowed) return cli::failure(allowed.error());
  }

  const auto report = measure_headline(*good, progress_for(options));
  return print_comparison(options, report, print_headline);
}

}  // namespace headrace::bench
