// Helpers for the tests of your own code, with any test framework. Unlike the rest of the library,
// the constructors throw BadResult if they fail. See docs/reference/cpp.md.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "headrace/node.h"
#include "headrace/print.h"

namespace headrace::testing {

// What has happened to a FakeJob before this run.
struct FakeHistory {
  unsigned attempt = 1;
  std::string last_error{};
  ParamSet kept{};               // The checkpoint of the earlier attempts.
  std::vector<JobPart> parts{};  // Each part gets its position as its index.
};

// Gives a handler a RunningJob without a node. The limits and checks of a real run apply. Any
// thread may use the object, but a stop callback must not.
class FakeJob {
 public:
  // `spec` supplies the parameters, the payload, the headers and so on. Its topic may be empty.
  explicit FakeJob(JobSpec spec = {}, FakeHistory history = {});
  ~FakeJob();

  RunningJob& job();
  operator RunningJob&() { return job(); }

  // Makes stopping() true, and blocks until the stop callbacks have returned.
  void request_stop(StopReason reason = StopReason::kStopped);

  // These return what the handler has done so far. job().kept() returns the checkpoint.
  std::optional<JobProgress> progress() const;
  std::vector<std::string> log() const;
  std::vector<JobSpec> added() const;  // The follow-up jobs, including all jobs of added workflows.
  std::vector<DurableEvent> published() const;
  // For a handler that has returned later(): the outcome, once DeferredJob::finish() was called.
  std::optional<JobEnd> deferred_end() const;

 private:
  class Run;
  std::unique_ptr<Run> run_;
};

// A new, empty directory, which the destructor removes with its contents.
class TestDirectory {
 public:
  TestDirectory();
  ~TestDirectory();
  TestDirectory(const TestDirectory&) = delete;
  TestDirectory& operator=(const TestDirectory&) = delete;
  const std::filesystem::path& directory() const { return path_; }

 private:
  std::filesystem::path path_;
};

// A Node that discovers no other nodes. Unless you set `data` or `leaf`, its store is in a temporary
// directory. With `join`, the constructor waits until the node is ready.
class TestNode : public TestDirectory, public Node {
 public:
  explicit TestNode(NodeOptions options = {});
};

}  // namespace headrace::testing
