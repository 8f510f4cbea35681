#include "nodes/daemon/key_values.h"

#include <catch2/catch.hpp>

#include "nodes/daemon/registration_options.h"

using namespace headrace;
using namespace headrace::daemon;

namespace {

std::string why(const KeyValues& settings) {
  const auto done = settings.done();
  return done ? "" : done.error().message;
}

}  // namespace

TEST_CASE("settings are read by type, and have their defaults where they are not given") {
  KeyValues settings({{"flag", "true"}, {"number", "7"}, {"time", "1.5"}, {"text", "a = b"}});
  CHECK(settings.flag("flag", false));
  CHECK(settings.number("number", 1, 0, 9) == 7);
  CHECK(settings.seconds("time", Millis{1}, Millis{0}, Millis{2000}) == Millis{1500});
  CHECK(settings.required("text") == "a = b");
  CHECK(settings.flag("other", true));
  CHECK(settings.number("other", 3, 0, 9) == 3);
  CHECK(settings.text("other", "x") == "x");
  CHECK(why(settings).empty());
}

TEST_CASE("the first wrong setting is named, with its line if it has one") {
  KeyValues settings({{"flag", "yes", "f:3: "}, {"number", "10", "f:4: "}});
  settings.flag("flag", false);
  CHECK(settings.number("number", 1, 0, 9) == 1);
  CHECK(why(settings) == "f:3: flag: 'yes' is neither true nor false");

  for (const auto* text : {"", "-1", "10", "1x", " 1", "99999999999999999999"}) {
    KeyValues one(std::vector<KeyValue>{{"number", text}});
    one.number("number", 1, 0, 9);
    CHECK(why(one).find("from 0 to 9") != std::string::npos);
  }
  for (const auto* text : {"", "nan", "-1", "inf", "2.001", "3s"}) {
    KeyValues one(std::vector<KeyValue>{{"time", text}});
    one.seconds("time", Millis{1}, Millis{500}, Millis{2000});
    CHECK(why(one).find("from 0.5 to 2") != std::string::npos);
  }
}

TEST_CASE("a setting that nobody takes is refused, one that is needed is asked for") {
  CHECK(why(KeyValues({{"colour", "red", "f:9: "}})) == "f:9: unknown key 'colour'");
  KeyValues none({});
  none.required("url");
  CHECK(why(none) == "url: is required");
}

TEST_CASE("the options of a registration come from its settings") {
  KeyValues settings({{"sink", "true"}, {"file", "x"}});
  CHECK(take_on_options(settings).sink);
  CHECK(why(settings) == "unknown key 'file'");  // left to the action
  KeyValues none({});
  CHECK_FALSE(take_on_options(none).sink);
}

TEST_CASE("a registration takes the place of one with its name, or else with its words") {
  using Settings = std::vector<std::pair<std::string, std::string>>;
  const auto said = [](Settings settings) {
    return wire::RegistrationText{"a", "log", std::move(settings)};
  };
  const auto named = said({{"file", "x"}, {"name", "n"}});
  CHECK(replaces(said({{"name", "n"}, {"file", "y"}}), named));
  CHECK_FALSE(replaces(said({{"name", "m"}, {"file", "x"}}), named));
  CHECK_FALSE(replaces(said({{"file", "x"}}), named));
  const auto plain = said({{"file", "x"}, {"sink", "true"}, {"count", "3"}});
  CHECK(replaces(said({{"count", "5"}, {"sink", "true"}, {"file", "x"}}), plain));
  CHECK_FALSE(replaces(said({{"file", "x"}}), plain));
  CHECK_FALSE(replaces(said({{"file", "x"}, {"sink", "true"}, {"name", "n"}}), plain));
}
