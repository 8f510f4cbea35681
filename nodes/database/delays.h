// Delays: where a relay reads next, while destinations refuse rows.
//
// Each destination has a position in the table, below which it has no pending row. A delayed
// destination has a position of its own, and all others share one. A scan reads one batch from one
// position. It may relay a row only if no destination of the row has a position before the scan, or
// an earlier row in the scan that waits. So memory does not depend on the number of rows. Nothing
// is stored, and a new relay finds the positions again from the first row. Does no I/O.
#pragma once

#include <map>

#include "nodes/database/destinations.h"

namespace headrace::database {

class Delays final {
 public:
  struct Delay {
    Seq position = 0;
    MonoTime since{}, due{};       // When the position last advanced, and when to scan from it.
    std::optional<Error> cause{};  // Unset while the destination catches up.
  };

  // Moves all positions to `first`, the first pending row.
  void rewind(Seq first);
  bool has_passed(Seq first) const;  // Whether all positions are beyond this row.

  // The three steps of a scan. begin() returns the position, if a scan is due.
  std::optional<Seq> begin(Seq last, MonoTime now);
  // Removes the rows that must wait.
  void select(std::vector<Row>& rows, const Destinations& destinations);
  // The selected rows below `end` were relayed, except a row that was passed to stop().
  void finish(Seq end, MonoTime now);
  void stop(const std::set<std::string>& destinations, Seq row, const Error& cause);

  bool empty() const { return delayed_.empty(); }
  bool has_work(Seq last) const;  // Whether a scan up to this row could be more than a retry.
  // The longest delay that has a cause. The message then names the destination.
  std::optional<Delay> longest() const;

 private:
  bool is_behind(const std::string& destination) const;

  std::map<std::string, Delay> delayed_;
  std::map<std::string, Delay> stopped_;  // By the current scan.
  Seq first_ = 0, shared_ = 0, from_ = 0;
  Delay sweep_;  // Slowly rereads the table, for DEAD rows that a person has made PENDING again.
  bool scanned_shared_ = false;
};

}  // namespace headrace::database
