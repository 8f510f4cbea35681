#include "transport/system/thread.h"

#include <pthread.h>
#include <unistd.h>

#include <system_error>
#include <utility>

#include "core/base/program_signals.h"
#include "transport/system/standard_streams.h"

namespace headrace::transport {

namespace {

thread_local bool started_here = false;

}  // namespace

Result<std::thread> start_thread(const std::string& name, std::function<void()> body) {
  // Naming the thread opens a file for a moment. If that file took a closed stream's descriptor,
  // the new thread would consider the stream open.
  fill_standard_streams();
  const ProgramSignals kept_out;
  Result<std::thread> started;
  try {
    started = std::thread([body = std::move(body)] {
      started_here = true;
      body();
    });
    pthread_setname_np(started->native_handle(), name.substr(0, 15).c_str());
  } catch (const std::system_error& error) {
    started = fail(Code::kFull, "cannot start thread " + name + ": " + error.what() +
                                    "; raise the limit of processes (ulimit -u)");
  }
  return started;
}

void ChildEndsHere::end() {
  if (started_here) ::_exit(0);
}

}  // namespace headrace::transport
