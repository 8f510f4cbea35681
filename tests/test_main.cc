#define CATCH_CONFIG_RUNNER
#define CATCH_CONFIG_DEFAULT_REPORTER "one-thread"
#include <stdlib.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <iostream>
#include <thread>

namespace {

// Catch2 3 allows no class to derive from its reporter. In version 2, a listener would make Catch
// format every assertion that passes.
#if CATCH_VERSION_MAJOR >= 3
using Observer = Catch::EventListenerBase;
#else
using Observer = Catch::ConsoleReporter;
#endif

// Catch's assertions are not thread-safe, and an assertion on another thread corrupts the run only
// now and then. This reporter makes such a test fail every time.
class OneThreadReporter final : public Observer {
 public:
  using Observer::Observer;

  void assertionStarting(const Catch::AssertionInfo& assertion) override {
    if (std::this_thread::get_id() == main_thread_) return;
    std::cerr << assertion.lineInfo << ": an assertion ran outside the test's own thread\n";
    std::abort();
  }

 private:
  const std::thread::id main_thread_ = std::this_thread::get_id();
};

#if CATCH_VERSION_MAJOR >= 3
CATCH_REGISTER_LISTENER(OneThreadReporter)
#else
CATCH_REGISTER_REPORTER("one-thread", OneThreadReporter)
#endif

}  // namespace

int main(int argc, char** argv) {
  // Nodes of one test find none of another's. Who tests the beacon asks for a port of its own.
  ::setenv("HEADRACE_BEACON", "off", 1);
  // A developer's own credential must not change a test.
  std::string config = std::filesystem::temp_directory_path() / "headrace_config_XXXXXX";
  if (::mkdtemp(config.data()) == nullptr) return 1;
  ::setenv("XDG_CONFIG_HOME", config.c_str(), 1);
  ::unsetenv("HEADRACE_CREDENTIAL");
  ::unsetenv("HEADRACE_MIGRATE");
  Catch::Session session;
#if CATCH_VERSION_MAJOR < 3  // Version 3 fails by itself if a filter matches no test.
  session.configData().warnings = Catch::WarnAbout::NoTests;
#endif
  const int failed = session.run(argc, argv);
  std::error_code ignored;
  std::filesystem::remove_all(config, ignored);
  return failed;
}
