// Program: what runs on all machines of a world beside their Peers, and sees what these write and send.
//
// Called from within a Machine: what ends a process has to go through the EventQueue.
#pragma once

#include "core/job/consumer/job_intake.h"
#include "core/turn/turn.h"
#include "tools/sim/network.h"

namespace headrace::sim {

class Program {
 public:
  virtual ~Program() = default;

  virtual void started(MachineNumber at) = 0;
  virtual void ended(MachineNumber at, bool power) = 0;
  virtual void submitted(MachineNumber at, const Commit& commit) = 0;
  // A write or a sync is over, and the Peer has not heard of it yet.
  virtual void wrote(MachineNumber at, CommitNumber synced) = 0;
  // False: it is lost.
  virtual bool sends(MachineNumber at, Send& send) = 0;
  virtual void handle(MachineNumber at, const HandleRows& rows) = 0;
  virtual void removed(MachineNumber at, const std::string& name) = 0;
  virtual void begins(const job::HeldJob&) {}
  // What a run that ends has published and added.
  virtual Bytes outputs(const job::HeldJob& job, bool succeeds) = 0;
};

}  // namespace headrace::sim
