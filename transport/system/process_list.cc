#include "transport/system/process_list.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <span>
#include <string_view>
#include <vector>

namespace headrace::transport {
namespace {

// The memory that the kernel shows, without the program's name. Python keeps only copies.
std::vector<std::span<char>> shown_arguments() {
  std::vector<std::span<char>> all;
  char* next = program_invocation_name;
  std::ifstream line("/proc/self/cmdline");
  // The comparison ends the walk if the program has moved its name, as for a title of its own.
  for (std::string word; std::getline(line, word, '\0') && word == next; next += word.size() + 1) {
    if (next != program_invocation_name) all.emplace_back(next, word.size());
  }
  return all;
}

// The position after the first scheme whose URL may hold a secret, or the end of `word`.
std::size_t start_of_secret(std::string_view word) {
  constexpr std::string_view kAfterScheme = ":/";  // libcurl accepts a single slash.
  for (auto at = word.find(kAfterScheme); at != std::string_view::npos;
       at = word.find(kAfterScheme, at + 1)) {
    const auto scheme = word.substr(0, at);
    if (!scheme.ends_with("tcp") && !scheme.ends_with("sqlite"))
      return std::min(word.find_first_not_of('/', at + 1), word.size());
  }
  return word.size();
}

}  // namespace

void hide_urls_in_process_list() {
  for (const auto word : shown_arguments())
    std::ranges::fill(word.subspan(start_of_secret({word.data(), word.size()})), '*');
}

void hide_arguments_in_process_list(std::span<const std::string> kept) {
  for (const auto word : shown_arguments()) {
    if (std::ranges::count(kept, std::string_view(word.data(), word.size())) == 0)
      std::ranges::fill(word, '*');
  }
}

}  // namespace headrace::transport
