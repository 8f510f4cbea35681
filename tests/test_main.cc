#define CATCH_CONFIG_RUNNER
#include <stdlib.h>

#include <catch2/catch.hpp>
#include <filesystem>

int main(int argc, char** argv) {
  // Nodes of one test find none of another's. Who tests the beacon asks for a port of its own.
  ::setenv("HEADRACE_BEACON", "off", 1);
  // A developer's own credential must not change a test.
  std::string config = std::filesystem::temp_directory_path() / "headrace_config_XXXXXX";
  if (::mkdtemp(config.data()) == nullptr) return 1;
  ::setenv("XDG_CONFIG_HOME", config.c_str(), 1);
  ::unsetenv("HEADRACE_CREDENTIAL");
  ::unsetenv("HEADRACE_MIGRATE");
  const int failed = Catch::Session().run(argc, argv);
  std::error_code ignored;
  std::filesystem::remove_all(config, ignored);
  return failed;
}
