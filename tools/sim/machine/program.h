// Program: a workload that runs on all machines beside their Peers, and sees what the Peers write
// and send.
//
// A Machine calls these functions during its turn. To end a process, a function must therefore
// schedule an event in the EventQueue.
#pragma once

#include <functional>

#include "core/job/consumer/job_intake.h"
#include "core/turn/turn.h"
#include "tools/sim/network.h"

namespace headrace::sim {

class Program {
 public:
  virtual ~Program() = default;

  virtual void started(MachineNumber /*at*/) {}
  virtual void ended(MachineNumber /*at*/, bool /*power*/) {}
  virtual void submitted(MachineNumber at, const Commit& commit) = 0;
  // A write or a sync is over, and the Peer has not heard of it yet.
  virtual void wrote(MachineNumber /*at*/, CommitNumber /*synced*/) {}
  // Returns false if the message is to be lost.
  virtual bool sends(MachineNumber at, Send& send) = 0;
  virtual void handle(MachineNumber /*at*/, const HandleRows& /*rows*/) {}
  virtual void removed(MachineNumber /*at*/, const std::string& /*name*/) {}
  virtual void begins(const job::HeldJob&) {}
  // The handler's time begins with the call of `run`, which must come from the same process.
  virtual void prepare_run(MachineNumber, const job::HeldJob&, const std::function<void()>& run) {
    run();
  }
  // May change how a run ends. It is called before outputs().
  virtual void adjust_end(const job::HeldJob&, JobEnd&) {}
  // Returns the encoded events and jobs that a finishing run has published and added.
  virtual Bytes outputs(const job::HeldJob& job, bool succeeds) = 0;
};

}  // namespace headrace::sim
