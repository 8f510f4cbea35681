#include "nodes/replica/verifier.h"

#include <semaphore>

#include "core/store/record.h"
#include "tests/unit/store/fixture.h"

namespace headrace::hosting {

TEST_CASE("A replica is verified at its start and after each rest, at a bounded rate") {
  const test::TempDir directory;
  const auto store = test::open_store(directory.path());
  REQUIRE(test::put(*store, "row", record::seal(1, Bytes(Verifier::kBytesPerSecond / 8, 'x'))));
  std::counting_semaphore<> woken(0);
  const auto mailbox = std::make_shared<Mailbox>([&](const Mailbox::Task&) { woken.release(); },
                                                 [](LogCode, const std::string&) {});
  Verifier verifier(directory.path() / "db", mailbox);
  const auto check = [&](MonoTime now, bool hurry) {
    verifier.turn(now, hurry);
    REQUIRE(woken.try_acquire_for(std::chrono::seconds{30}));
    verifier.turn(now, false);
  };

  const MonoTime start{std::chrono::hours{1}};
  const auto before = std::chrono::steady_clock::now();
  check(start, false);
  CHECK(std::chrono::steady_clock::now() - before >= Millis{125});
  CHECK(verifier.intact_at() == start);

  // The first of these turns starts no check, or else that check would have the earlier time.
  verifier.turn(start + Millis{1}, false);
  const MonoTime hurried = start + Millis{2};
  check(hurried, true);
  CHECK(verifier.intact_at() == hurried);

  test::flip(test::file_of_kind(directory.path(), ".log"), 1'000);
  check(hurried + Verifier::kShortestRest, false);
  CHECK_THAT(verifier.damage(), Catch::EndsWith(".log is damaged"));
  CHECK(verifier.intact_at() == hurried);
  mailbox->close();
}

}  // namespace headrace::hosting
