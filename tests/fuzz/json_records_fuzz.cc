// The input of `headrace job add --lines`. How the bytes are cut into chunks must not matter.
#include <algorithm>
#include <tuple>
#include <vector>

#include "core/base/check.h"
#include "tools/cli/jobs/json_records.h"

namespace {

constexpr std::size_t kMostBytes = 200;

auto records_of(std::string_view input, std::size_t chunk_bytes) {
  headrace::cli::JsonRecords records(kMostBytes);
  for (; !input.empty(); input.remove_prefix(std::min(chunk_bytes, input.size()))) {
    records.feed(input.substr(0, chunk_bytes));
  }
  records.finish();
  std::vector<std::tuple<std::uint64_t, std::string, std::string>> all;
  for (bool refused = false; const auto record = records.next();) {
    HEADRACE_CHECK(!refused && record->text.size() <= kMostBytes);
    refused = !record->fault.empty();
    HEADRACE_CHECK(refused || record->text.starts_with('{'));
    all.emplace_back(record->line, record->text, record->fault);
  }
  return all;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto whole = records_of(input, size);
  HEADRACE_CHECK(records_of(input, 1) == whole && records_of(input, 3) == whole);
  return 0;
}
