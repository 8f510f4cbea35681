#include "tests/golden/golden.h"

#include <fstream>
#include <map>
#include <sstream>

namespace headrace::wire {
namespace {

const std::map<std::string, Bytes>& vectors() {
  static const auto all = [] {
    std::map<std::string, Bytes> read;
    std::map<std::string, std::string> digits;
    std::stringstream file;
    file << std::ifstream(HEADRACE_GOLDEN "/messages.txt").rdbuf()
         << std::ifstream(HEADRACE_GOLDEN "/calls.txt").rdbuf()
         << std::ifstream(HEADRACE_GOLDEN "/workflows.txt").rdbuf();
    std::string line, name;
    while (std::getline(file, line)) {
      line = line.substr(0, line.find('#'));
      if (!line.empty() && line[0] == '[') {
        name = line.substr(1, line.find(']') - 1);
        REQUIRE_FALSE(digits.contains(name));
        digits[name];
        continue;
      }
      for (const char c : line) {
        if (!std::isspace(static_cast<unsigned char>(c))) digits[name] += c;
      }
    }
    for (const auto& [key, hex] : digits) {
      if (!key.empty()) read[key] = from_hex(hex, hex.size() / 2).value();
    }
    return read;
  }();
  return all;
}

}  // namespace

const Bytes& golden(const std::string& name) { return vectors().at(name); }

}  // namespace headrace::wire
