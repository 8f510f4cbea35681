// Backup: what a replica does with the messages of the primary of its term.
#pragma once

#include "core/replica/context.h"
#include "core/replica/copy.h"

namespace headrace::replica {

class Backup final {
 public:
  explicit Backup(Context& context) : self_(context), copy_(context) {}

  void on_heartbeat(const NodeId& from, const Head& head, const Heartbeat& heartbeat);
  void on_append(const NodeId& from, const Head& head, Append append);
  // Also answers a heartbeat of an earlier term or for another replica ID, to inform the sender.
  void answer(const NodeId& from, const Head& head, const Heartbeat& heartbeat);
  bool has_diverged_from(const Heartbeat& heartbeat) const;

  CopyReceiver& copy() { return copy_; }
  const CopyReceiver& copy() const { return copy_; }

 private:
  // The part of a large entry that has arrived.
  struct Partial {
    Term term = 0;  // Of the primary that sends it.
    Index index = 0;
    Bytes bytes{};
  };

  std::uint64_t bytes_after(Index index) const;
  bool store(Index index, Bytes sealed);

  Context& self_;
  CopyReceiver copy_;
  Partial partial_;
};

}  // namespace headrace::replica
