// Survey: finds or creates a relay's tables, and looks for what would hide rows from the relay
// without causing an error. It outlives the connections, so that each warning appears once.
//
// One thread; calls fail as the Connection does.
#pragma once

#include "nodes/database/connection.h"
#include "nodes/database/relay.h"

namespace headrace::database {

class Survey final {
 public:
  Survey(TableName name, Log note) : name_(std::move(name)), note_(std::move(note)) {}

  // Call this after each connect. kStore if the table seems to be in another schema.
  Result<void> prepare(Connection& connection, MonoTime now);
  // Call this before each pass. It queries the database only every few seconds.
  Result<void> repeat(Connection& connection, MonoTime now);

 private:
  struct Findings {
    bool exists = false, notifies = false, row_security = false;
    bool own_path = false;  // new tables would go to another schema than `public`
    bool unused = false;    // no relay has ever taken the lease
    std::string others{};   // schemas that have a table of the same name
  };
  Result<Findings> look(Connection& connection) const;
  Result<void> create(Connection& connection, const Findings& found);
  std::string advice(const Findings& found) const;

  const TableName name_;
  const Log note_;
  Findings told_;  // The previous findings, whose warnings have been logged.
  MonoTime repeat_at_{};
  bool has_existed_ = false;
  std::optional<MonoTime> missing_since_;
};

}  // namespace headrace::database
