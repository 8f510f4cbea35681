#include <catch2/catch.hpp>
#include <limits>
#include <set>

#include "core/call/fields.h"
#include "core/call/job/info_codec.h"
#include "core/call/job/job_options.h"
#include "core/call/job/job_value.h"
#include "core/call/job/new_job.h"
#include "headrace/limits/events.h"

namespace headrace {
namespace {

const WallTime kYear2096 = std::chrono::sys_days{std::chrono::year{2096} / 1 / 1};

// A value that differs from the option's default, in the form that given_options() returns.
Value sample_of(const JobOption& option) {
  switch (option.type) {
    case JobOptionType::kNumber: return option.high;
    case JobOptionType::kText: return option.name;
    case JobOptionType::kTexts: return Value::Array{"b", "a", "c"};
    case JobOptionType::kChoice:
      if (option.name == "key_until") return "done";
      if (option.name == "unique_after") return "any";
      return option.name == "level" ? "os" : "started";
    case JobOptionType::kTime: return kYear2096;
    case JobOptionType::kId: return "0123456789abcdef0123456789abcdef";
    case JobOptionType::kHeaders: return ParamSet{{"a", "1"}, {"b", ""}};
    default: return 90.25;
  }
}

// What the option is after `value` was read. Nil if it is not set.
Result<Value> read_back(std::string_view key, const Value& value) {
  JobSpec spec;
  if (const auto good = set_option(spec, key, value); !good) return fail(good.error());
  const auto given = given_options(spec);
  return given.empty() ? Value() : given.begin()->value;
}

bool reads_as(std::string_view key, const Value& value, const Value& expected) {
  const auto read = read_back(key, value);
  return read && *read == expected;
}

// Sets every option but the fixed times, and ignores the rules between options.
Rare<JobExtras> extras_with_all_options() {
  JobSpec spec;
  for (const auto& option : job_options()) {
    REQUIRE(read_option(option, sample_of(option), ZeroLimit::kRefused, spec));
  }
  Rare<JobExtras> extras;
  store_options(spec, extras);
  return extras;
}

TEST_CASE("Each job option has its own name, a flag and one line of help") {
  std::set<std::string> flags;
  for (const auto& option : job_options()) {
    INFO(option.name);
    CHECK(find_job_option(option.name) == &option);
    CHECK(find_job_option_by_key(option.flag()) == &option);
    CHECK(flags.insert(option.flag()).second);
    CHECK(!option.placeholder.empty());
    CHECK(option.help.ends_with('.'));
    CHECK(option.help.size() <= 57);  // The width of the second column of --help.
  }
  CHECK(find_job_option("max-attempts") == nullptr);
  CHECK(find_job_option_by_key("") == nullptr);
}

TEST_CASE("A job option reads back as it was set, and sets no other option") {
  CHECK(given_options(JobSpec{}).empty());
  for (const auto& option : job_options()) {
    INFO(option.name);
    JobSpec spec;
    REQUIRE(read_option(option, sample_of(option), ZeroLimit::kRefused, spec));
    CHECK((given_options(spec) == ParamSet().set(std::string(option.name), sample_of(option))));
    CHECK(!read_option(option, ParamSet{{"a", 1}}, ZeroLimit::kRefused, spec));
  }
}

TEST_CASE("A job option accepts strings and other equivalent forms") {
  CHECK(reads_as("priority", "+7", 7));
  CHECK(reads_as("priority", true, 1));
  CHECK(reads_as("priority", 4, 4));
  CHECK(reads_as("Max-Attempts", 10.0, 10));
  CHECK(reads_as("max_attempts", "Forever", "unlimited"));
  CHECK(reads_as("max_attempts", "+inf", "unlimited"));
  CHECK(reads_as("max_attempts", std::numeric_limits<double>::infinity(), "unlimited"));
  CHECK(reads_as("max_attempts", kUnlimited, "unlimited"));
  CHECK(reads_as("delay", "1h30m", 5400.0));
  CHECK(reads_as("delay", 1e-9, 0.001));
  CHECK(reads_as("expires", "2096-01-01T01:00:00+01:00", kYear2096));
  CHECK(reads_as("level", " Memory", "memory"));
  CHECK(reads_as("tag", "a,b", Value::Array(1, "a,b")));
  CHECK(reads_as("id", "01234567-89AB-CDEF-0123-456789ABCDEF", "0123456789abcdef0123456789abcdef"));
  CHECK(!read_back("priority", 5.5));
  CHECK(!read_back("delay", true));
  CHECK(!read_back("delay", -1));
  CHECK(!read_back("key", 17));
  CHECK(!read_back("colour", "red"));
}

TEST_CASE("A limit of 0 is refused as an argument, and is not set in a file") {
  for (const char* name : {"expires", "unique_for", "time_limit", "soft_time_limit"}) {
    INFO(name);
    JobSpec spec;
    CHECK(!read_option(*find_job_option(name), 0, ZeroLimit::kRefused, spec));
    CHECK(reads_as(name, 0, Value()));
  }
  JobSpec spec;
  CHECK(read_option(*find_job_option("delay"), 0, ZeroLimit::kRefused, spec));
  CHECK(read_option(*find_job_option("expires"), kYear2096, ZeroLimit::kRefused, spec));
}

TEST_CASE("A job option takes a value at its limit and refuses a value above it") {
  for (const auto& option : job_options()) {
    INFO(option.name);
    const auto takes = [&](const Value& value) {
      JobSpec spec;
      Rare<JobExtras> extras;
      if (!read_option(option, value, ZeroLimit::kRefused, spec)) return false;
      store_options(spec, extras);
      return check_options(*extras).has_value();
    };
    if (option.type == JobOptionType::kNumber) {
      CHECK((takes(option.low) && takes(option.high) && !takes(option.high + 1)));
      CHECK(!takes(static_cast<std::int64_t>(option.low) - 1));
    }
    if (option.type == JobOptionType::kText || option.type == JobOptionType::kTexts) {
      CHECK((takes(std::string(option.high, 'x')) && !takes(std::string(option.high + 1, 'x'))));
      CHECK(!takes("\xff"));
    }
    if (option.type == JobOptionType::kTexts) {
      CHECK(takes(Value::Array(option.most_items, "x")));
      CHECK(!takes(Value::Array(option.most_items + 1, "x")));
    }
    if (option.type == JobOptionType::kDuration) CHECK((takes("36525d") && !takes("36526d")));
  }
}

TEST_CASE("The headers of a job are stored and sent, up to the limits of an event's headers") {
  const auto stored = [](Headers headers) {
    return to_new_job({.topic = "a", .headers = std::move(headers)}).map([](const NewJob& job) {
      JobExtras decoded;
      REQUIRE(call::from_bytes(call::to_bytes(*job.extras), decoded));
      CHECK(decoded.bytes() > sizeof decoded);
      JobSpec spec;
      restore_options(decoded, spec);
      return spec.headers;
    });
  };
  Headers many;
  while (many.size() < limits::kHeaders) many[std::to_string(many.size())] = "x";
  CHECK(stored(many).value() == many);
  many["one more"] = "";
  CHECK(!stored(many));
  // The map, the name and the length of the value take six bytes.
  Headers large{{"a", std::string(limits::kHeadersBytes - 6, 'x')}};
  CHECK(stored(large).value() == large);
  large["a"] += 'x';
  CHECK(!stored(large));
  CHECK(reads_as("header", Value::Array{"a=1", "b==", "a=2"}, ParamSet{{"a", "2"}, {"b", "="}}));
  CHECK(!read_back("headers", "a"));
}

TEST_CASE("A job without stored options has no extras") {
  CHECK(!to_new_job({.topic = "a", .priority = 9, .level = Level::kOs}).value().extras);
}

TEST_CASE("Every stored job option survives its encoding") {
  const JobExtras all = *extras_with_all_options();
  JobExtras decoded;
  REQUIRE(call::from_bytes(call::to_bytes(all), decoded));
  CHECK((decoded == all));

  JobSpec spec;
  Rare<JobExtras> again;
  restore_options(all, spec);
  store_options(spec, again);
  CHECK((*again == all));
}

TEST_CASE("The stored form of a job marks its stop options") {
  const auto is_marked = [](JobSpec spec) {
    spec.topic = "a";
    const auto job = to_new_job(std::move(spec)).value();
    NewJob read;
    REQUIRE(call::from_bytes(call::to_bytes(job), read));
    CHECK((*read.extras == *job.extras));
    const Bytes bytes = call::to_bytes(job);
    wire::Reader in(bytes);
    in.array(64);
    for (int field = 0; field < 5; ++field) in.skip();  // The fields before the level.
    return in.u64() / NewJob::kLevels == 2;
  };
  CHECK(is_marked({.deadline = kYear2096}));
  CHECK(is_marked({.payload = "p", .tags = {"t"}, .deadline_in = Millis{1}}));
  CHECK(is_marked({.key = "k", .key_until = KeyUntil::kDone}));
  CHECK(!is_marked({.unique = "u", .unique_until = UniqueUntil::kStarted}));
  CHECK(!is_marked({.fixed_priority = true}));
}

TEST_CASE("Any stored job option can be sent by name") {
  const JobExtras all = *extras_with_all_options();
  CHECK(encode_options(job_options(), JobExtras{}).empty());
  JobExtras decoded;
  decode_options(encode_options(job_options(), all), decoded);
  CHECK((decoded == all));

  JobInfo sent, received;
  report_options(all, sent);
  decode_options(encode_options(job_options(), sent), received);
  CHECK(received.title == "title");
  CHECK((to_value(received) == to_value(sent)));
}

TEST_CASE("Extras read their named options, and ignore unknown names and invalid values") {
  const ParamSet named{{"title", "t"}, {"colour", "red"}, {"key", std::string(256, 'k')}};
  Bytes bytes = call::to_bytes(JobExtras{});
  ++bytes.front();  // The header of the array counts one more field.
  wire::Writer(bytes).bin(encode(named).value());
  JobExtras decoded;
  REQUIRE(call::from_bytes(bytes, decoded));
  CHECK((decoded == JobExtras{.title = "t"}));
}

TEST_CASE("Every reported job option reaches the values of a JobInfo that was sent") {
  JobInfo info;
  info.added_by = NodeId{};
  report_options(*extras_with_all_options(), info);
  const Bytes bytes = call::encode_infos({info});
  wire::Reader in(bytes);
  const ParamSet values(to_value(call::read_infos(in).at(0)));
  CHECK(values.size() == job_fields().size());
  for (const auto& option : job_options()) {
    INFO(option.name);
    if (is_reported(option)) CHECK((*values.find(option.name).value() == sample_of(option)));
  }
}

}  // namespace
}  // namespace headrace
