// Runs a fuzzer's function once for each file below a folder: what fuzzing found stays found, also
// where there is no fuzzer. The function ends the process if it finds a fault.
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/fuzz/fuzzers.h"

int main(int count, char** arguments) {
  if (count != 3 || !kFuzzers.contains(arguments[1])) {
    std::fprintf(stderr, "usage: %s FUZZER FOLDER\n", arguments[0]);
    return 2;
  }
  const Fuzzer fuzzer = kFuzzers.at(arguments[1]);
  int files = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(arguments[2])) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file(entry.path(), std::ios::binary);
    const std::string bytes{std::istreambuf_iterator<char>(file), {}};
    fuzzer(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
    ++files;
  }
  std::printf("%d files\n", files);
  return files == 0 ? 1 : 0;
}
