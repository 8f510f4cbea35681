#include "core/store/backup.h"

#include <sys/stat.h>

#include <atomic>
#include <thread>

#include "tests/unit/store/fixture.h"

using namespace headrace;
using test::put;
namespace fs = std::filesystem;

namespace {

Result<void> as_it_is(Store&) { return {}; }

std::string refusal(const fs::path& data, const fs::path& target) {
  const auto made = back_up(data, target, as_it_is);
  REQUIRE_FALSE(made);
  CHECK(made.error().code == Code::kInvalid);
  return made.error().message;
}

}  // namespace

TEST_CASE("a copy made while rows are written has all that were there, and is one moment") {
  const test::TempDir directory;
  const auto data = directory.path() / "data";
  auto options = test::roomy();
  options.write_buffer = 64 << 10;  // a new log and tables for each twenty rows
  std::atomic<int> written{0};
  std::atomic<bool> end{false};
  std::atomic<bool> refused{false};
  std::thread writer([&, store = test::open_store(data, options)]() mutable {
    for (int row = 0; !end; ++row) {
      // The count goes with each row, and rows are written again and again, so that tables go.
      WriteBatch batch;
      batch.put("row" + std::to_string(row % 300), Bytes(3'000, 'x') + std::to_string(row));
      batch.put("count", std::to_string(row + 1));
      if (!store->write(batch, false)) refused = end = true;
      written = row + 1;
    }
    store.reset();
  });
  const auto wait_for = [&](int rows) {
    while (written < rows && !refused) std::this_thread::yield();
  };
  for (int round = 0; round < 5; ++round) {
    wait_for(written + 500);
    const int before = written;
    const auto target = directory.path() / std::to_string(round);
    const auto made = back_up(data, target, as_it_is);
    if (!made) FAIL_CHECK(made.error().message);
    if (!made) break;
    const auto rows = test::rows(*test::open_store(target));
    CHECK(made->rows == rows.size() + 1);  // with the format
    const int count = std::stoi(rows.at("count"));
    CHECK(count >= before);
    for (int row = count - 300; row < count; ++row) {
      CHECK(rows.at("row" + std::to_string(row % 300)).substr(3'000) == std::to_string(row));
    }
  }
  end = true;
  writer.join();
  CHECK_FALSE(refused);
}

TEST_CASE("a copy has the identity, is for its owner only, and stands where it was wanted or not") {
  const test::TempDir directory;
  const auto data = directory.path() / "data", target = directory.path() / "new" / "copy";
  REQUIRE(put(*test::open_store(data), "a", "1"));
  test::write_file(data / "identity.key", "secret");
  const auto add = [](Store& copy) { return put(copy, "b", "2"); };
  REQUIRE(back_up(data, target / "", add));
  CHECK(test::rows(*test::open_store(target)) == test::Rows{{"a", "1"}, {"b", "2"}});
  CHECK(test::read_file(target / "identity.key") == "secret");
  struct stat key {};
  REQUIRE(::stat((target / "identity.key").c_str(), &key) == 0);
  CHECK((key.st_mode & 0777) == 0600);
  CHECK(refusal(data, target).find("already exists") != std::string::npos);
  CHECK(refusal(directory.path() / "nothing", directory.path() / "x").find("no store") !=
        std::string::npos);

  const auto broken = back_up(data, directory.path() / "x",
                              [](Store&) -> Result<void> { return fail(Code::kStore, "no"); });
  CHECK_FALSE(broken);
  CHECK(test::files_in(directory.path()) == std::set<std::string>{"data", "new"});
}
