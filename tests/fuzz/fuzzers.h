// The functions of all fuzzers by their names, for the program that replays the corpora.
// CMakeLists.txt generates the table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

using Fuzzer = int (*)(const std::uint8_t* data, std::size_t size);

extern const std::map<std::string, Fuzzer> kFuzzers;
