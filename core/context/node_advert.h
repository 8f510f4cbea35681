// A node's public statement: the job topics that it consumes and what it holds registered. Membership carries it as
// bytes; its parts go to the owner of jobs and to the event plane.
#pragma once

#include <optional>
#include <vector>

#include "core/context/owner_directory.h"
#include "core/job/consumer/job_intake.h"
#include "core/trust/key.h"
#include "core/trust/mode.h"
#include "headrace/bytes.h"
#include "headrace/error.h"

namespace headrace {

struct NodeAdvert {
  std::vector<job::ConsumerAdvert> consumers;
  BytesView registrations;  // of core/event; into the bytes that were decoded
  unsigned cores = 0;
  bool hears_jobs = false;  // has registrations in `$sys.job`
  bool jobs_travel = false;  // between the owners of its cluster
  std::vector<NodeId> succeeds{};  // retired stores whose callers it takes over
  BytesView declared{};            // schedules: core/schedule/declared.h
  BytesView declared_hashes{};     // of their definitions and handlers
  BytesView durables{};            // the records of its durable registrations: advertised_durables.h
  BytesView credential{};          // The name of its credential.
  trust::Mode security = trust::Mode::kPlain;
  BytesView version{};  // The node's release.
  OwnerRole role{};
  std::optional<trust::Key> credential_key{};
};

Bytes encode_advert(const NodeAdvert& advert);
Result<NodeAdvert> decode_advert(BytesView bytes);

}  // namespace headrace
