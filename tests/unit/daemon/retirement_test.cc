// What `headrace host retire` concludes from the answers of the daemon.
#include <catch2/catch.hpp>

#include "tools/cli/cluster/host_control.h"

namespace headrace::cli {
namespace {

using RetiringDaemon = call::ViewDaemon::View;

Result<RetiringDaemon> after_late_answers(int late, RetiringDaemon::Retirement then) {
  return await_retirement("anvil", [&]() -> Result<RetiringDaemon> {
    if (late-- > 0) return fail(Code::kTimeout, "no answer in time");
    RetiringDaemon view;
    view.retirement = then;
    view.jobs = 3;
    return view;
  });
}

TEST_CASE("The wait for a retirement tells a silent daemon from one that has restarted") {
  using enum RetiringDaemon::Retirement;
  CHECK(after_late_answers(6, kDone).value().jobs == 3);
  const Error silent = after_late_answers(7, kDone).error();
  CHECK(silent.code == Code::kOutcomeUnknown);
  CHECK_THAT(silent.message, Catch::Contains("may still be retiring"));
  CHECK_THAT(after_late_answers(0, kNone).error().message, Catch::Contains("has restarted"));
}

}  // namespace
}  // namespace headrace::cli
