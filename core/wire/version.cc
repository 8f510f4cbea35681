#include "core/wire/version.h"

#include "core/base/utf8.h"
#include "headrace/version.h"

namespace headrace::wire {

static_assert(std::string_view(kLibraryVersion).size() <= kReleaseBytes);

Release Release::own() { return {kProtocolVersion, kLibraryVersion}; }

std::string release_text(const Release& release) {
  return release.name.empty() ? "0.6 or earlier" : printable(release.name);
}

std::string version_conflict(std::string_view one, const Release& one_runs, std::string_view other,
                             const Release& other_runs) {
  const bool one_is_older = one_runs.protocol < other_runs.protocol;
  return std::string(one) + " runs Headrace " + release_text(one_runs) + " and " +
         std::string(other) + " runs " + release_text(other_runs) +
         ", which have different protocol versions; upgrade " +
         std::string(one_is_older ? one : other) + " to " +
         release_text(one_is_older ? other_runs : one_runs);
}

}  // namespace headrace::wire
