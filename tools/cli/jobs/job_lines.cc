#include "tools/cli/jobs/job_lines.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <iostream>
#include <memory>
#include <span>

#include "core/base/utf8.h"
#include "tools/cli/command.h"
#include "tools/cli/jobs/job_of_line.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

// A batch stays well within one message to the node.
constexpr std::size_t kLinesBatchJobs = 1000, kLinesBatchBytes = 512 << 10;
// When a pipe is silent for this long, the jobs that have been read are added.
constexpr int kLinesIdleMillis = 50;

std::atomic<int> signal_during_lines{0};

// While it lives, the first signal of its kind is only recorded.
class DeferredSignal final {
 public:
  explicit DeferredSignal(int signum) : signum_(signum) {
    ::sigaction(signum, nullptr, &before_);
    struct sigaction record {};
    record.sa_handler = [](int received) { signal_during_lines = received; };
    record.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
    if (before_.sa_handler != SIG_IGN) ::sigaction(signum, &record, nullptr);
  }
  ~DeferredSignal() { ::sigaction(signum_, &before_, nullptr); }
  DeferredSignal(const DeferredSignal&) = delete;
  DeferredSignal& operator=(const DeferredSignal&) = delete;

 private:
  const int signum_;
  struct sigaction before_ {};
};

// Collects jobs into batches, and keeps count of the jobs that the node has stored.
class LineAdder final {
 public:
  LineAdder(Client& client, const JobLines& lines) : client_(client), lines_(lines) {}

  Result<void> take(const JsonRecord& record) {
    if (skipped_ < lines_.skip && record.fault.empty()) {
      ++skipped_;
      return {};
    }
    auto job = job_of_line(record, lines_.defaults);
    if (!job)
      return flush().and_then(
          [&]() -> Result<void> { return error_at_line(record.line, job.error()); });
    batch_bytes_ += record.text.size() + job->payload.size();
    batch_.push_back({record.line, std::move(*job)});
    const bool full = batch_.size() == kLinesBatchJobs || batch_bytes_ >= kLinesBatchBytes;
    return full ? flush() : Result<void>{};
  }

  Result<void> flush() {
    batch_bytes_ = 0;
    return batch_.empty() ? Result<void>{} : add(std::exchange(batch_, {}));
  }

  std::uint64_t jobs() const { return added_ + existed_; }

  std::string summary() const {
    auto text = "added " + count_of_jobs(added_);
    if (existed_ > 0) text += " (" + std::to_string(existed_) + " more already existed)";
    return text;
  }

  // Says what has been added, for the end of an error message.
  std::string state() const {
    auto text = summary();
    if (jobs() > 0) text += ", up to line " + std::to_string(last_line_);
    if (unknown_ > 0) {
      return text + "; the next " + count_of_jobs(unknown_) +
             " may have been added, all or none; to continue, pass --skip " +
             std::to_string(lines_.skip + jobs() + unknown_) + " if so, or else --skip " +
             std::to_string(lines_.skip + jobs());
    }
    if (lines_.skip + jobs() == 0) return text;
    return text + "; to add the rest, repeat the command with --skip " +
           std::to_string(lines_.skip + jobs());
  }

 private:
  struct LineJob {
    std::uint64_t line;
    JobSpec spec;
  };

  // The node refuses a batch as a whole. Halving the batch finds the job that is the cause.
  Result<void> add(std::span<const LineJob> batch) {
    std::vector<JobSpec> specs;
    for (const auto& job : batch) specs.push_back(job.spec);
    const auto added = client_.add_many(std::move(specs));
    if (added) {
      for (std::size_t i = 0; i < batch.size(); ++i) print(batch[i].line, (*added)[i]);
      std::cout << std::flush;
      return {};
    }
    const Code code = added.error().code;
    if (code == Code::kOutcomeUnknown) unknown_ = batch.size();
    const bool refused = code == Code::kInvalid || code == Code::kNotFound || code == Code::kFull ||
                         code == Code::kForbidden;
    if (!refused || batch.size() == 1) return error_at_line(batch.front().line, added.error());
    const auto half = batch.size() / 2;
    return add(batch.first(half)).and_then([&] { return add(batch.subspan(half)); });
  }

  void print(std::uint64_t number, const Client::AddedJob& job) {
    ++(job.existed ? existed_ : added_);
    last_line_ = number;
    std::cout << (lines_.json
                      ? line({{"id", job.id.hex()}, {"line", number}, {"existed", job.existed}})
                      : job.id.hex())
              << '\n';
  }

  Client& client_;
  const JobLines& lines_;
  std::vector<LineJob> batch_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t skipped_ = 0, added_ = 0, existed_ = 0, unknown_ = 0, last_line_ = 0;
};

tl::unexpected<Error> unreadable_lines(const std::string& file) {
  const std::string cause = std::strerror(errno);
  return fail(Code::kInvalid, "cannot read " + shown(file) + ": " + cause);
}

// `on_poll` runs before each read, and learns whether the input has been silent for a while.
Result<void> stream_records(int input, const std::string& file, const TakeRecord& take,
                            const std::function<Result<void>(bool idle)>& on_poll) {
  JsonRecords records;
  std::string chunk(std::size_t{1} << 16, '\0');
  for (bool ended = false; !ended;) {
    pollfd readable{.fd = input, .events = POLLIN, .revents = 0};
    const bool idle = ::poll(&readable, 1, kLinesIdleMillis) <= 0;
    if (auto good = on_poll ? on_poll(idle) : Result<void>{}; !good) return good;
    if (idle) continue;
    const auto got = ::read(input, chunk.data(), chunk.size());
    if (got < 0) return unreadable_lines(file);
    ended = got == 0;
    ended ? records.finish() : records.feed({chunk.data(), static_cast<std::size_t>(got)});
    while (const auto record = records.next()) {
      if (auto taken = take(*record); !taken) return taken;
    }
  }
  return {};
}

// Calls `use` with the file's descriptor.
Result<void> with_input(const std::string& file, const std::function<Result<void>(int)>& use) {
  if (file == "-") return use(STDIN_FILENO);
  const int input = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  if (input < 0) return unreadable_lines(file);
  auto done = use(input);
  ::close(input);
  return done;
}

Result<void> stream_lines(int input, const std::string& file, LineAdder& adder) {
  const DeferredSignal interrupted(SIGINT), terminated(SIGTERM);
  const auto take = [&](const JsonRecord& record) { return adder.take(record); };
  const auto on_poll = [&](bool idle) {
    auto added = idle ? adder.flush() : Result<void>{};
    return added && signal_during_lines != 0 ? fail(Code::kClosed, "interrupted") : added;
  };
  auto done = stream_records(input, file, take, on_poll).and_then([&] { return adder.flush(); });
  if (!done) done.error().message += "; " + adder.state();
  return done;
}

}  // namespace

tl::unexpected<Error> error_at_line(std::uint64_t line, const Error& error) {
  return fail(error.code, "line " + std::to_string(line) + ": " + error.message);
}

Result<void> read_records(const std::string& file, const TakeRecord& take) {
  return with_input(file, [&](int input) { return stream_records(input, file, take, {}); });
}

Result<std::uint64_t> add_job_lines(Client& client, const JobLines& lines) {
  // A reader of the IDs that ends early, such as `head`, must not cut the work short.
  std::signal(SIGPIPE, SIG_IGN);
  LineAdder adder(client, lines);
  const auto done =
      with_input(lines.file, [&](int input) { return stream_lines(input, lines.file, adder); });
  if (done && !lines.json) std::cerr << "headrace: " << adder.summary() << '\n';
  if (signal_during_lines != 0) {
    if (!done) failure(done.error());
    ::raise(signal_during_lines);
  }
  return done.map([&] { return adder.jobs(); });
}

}  // namespace headrace::cli
