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
#include "core/base/words.h"
#include "core/call/job_options.h"
#include "tools/cli/command.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/jobs/json_records.h"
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

Result<void> set_line_params(JobSpec& job, const Value& value) {
  const auto* params = value.get_if<ParamSet>();
  if (params == nullptr) return fail(Code::kInvalid, "give a JSON object");
  for (const auto& [name, member] : *params) job.params.set(name, member);
  return {};
}

Result<void> set_line_key(JobSpec& job, const std::string& key, const Value& value) {
  const auto name = plain_name(key);
  if (name == "params") return set_line_params(job, value);
  if (name == "topic" || name == "payload") {
    const auto* text = value.get_if<std::string>();
    if (text == nullptr) return fail(Code::kInvalid, "give a string");
    (name == "topic" ? job.topic : job.payload) = *text;
    return {};
  }
  if (find_job_option_by_key(key) != nullptr) return set_option(job, key, value);
  std::vector<std::string> known{"topic", "params", "payload"};
  for (const auto& option : job_options()) known.emplace_back(option.name);
  const auto guess = did_you_mean(name, known);
  return fail(Code::kInvalid, "a job has no such option" +
                                  (guess.empty() ? R"(; put parameters into "params")" : guess));
}

// The parser counts lines from the start of the object, so its position would mislead.
Error line_syntax_error(std::string_view text, std::string cause) {
  if (!is_utf8(text)) return {Code::kInvalid, "the text is not UTF-8; save the file as UTF-8"};
  if (const auto dash = cause.find(" - "); dash != std::string::npos) cause.erase(0, dash + 3);
  return {Code::kInvalid, "invalid JSON: " + printable(fit_text(cause, 200))};
}

Result<JobSpec> job_of_line(const JsonRecord& record, JobSpec job) {
  if (!record.fault.empty()) return fail(Code::kInvalid, record.fault);
  const auto value = parse_json(record.text, limits::kValueDepth + 1);
  if (!value) return fail(line_syntax_error(record.text, value.error().message));
  const auto& object = *value->get_if<ParamSet>();
  if (!job.topic.empty() && !object.contains("params")) {
    if (!object.contains("topic")) return set_line_params(job, *value).map([&] { return job; });
    return fail(Code::kInvalid, R"("topic" could be a parameter or the job's topic; put the )"
                                R"(parameters into "params", or leave TOPIC out of the command)");
  }
  if (job.topic.empty() && !object.contains("topic")) {
    return fail(Code::kInvalid, R"(the job has no "topic"; add one, or give TOPIC in the command)");
  }
  for (const auto& [key, member] : object) {
    if (const auto set = member.is_nil() ? Result<void>{} : set_line_key(job, key, member); !set) {
      return fail(Code::kInvalid, "key " + shown(key) + ": " + set.error().message);
    }
  }
  return job;
}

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
      return flush().and_then([&]() -> Result<void> { return at(record.line, job.error()); });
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

  static tl::unexpected<Error> at(std::uint64_t line, const Error& error) {
    return fail(error.code, "line " + std::to_string(line) + ": " + error.message);
  }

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
    if (!refused || batch.size() == 1) return at(batch.front().line, added.error());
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

Result<void> stream_lines(int input, const std::string& file, LineAdder& adder) {
  const DeferredSignal interrupted(SIGINT), terminated(SIGTERM);
  JsonRecords records;
  std::string chunk(std::size_t{1} << 16, '\0');
  for (bool ended = false; !ended;) {
    if (signal_during_lines != 0) return fail(Code::kClosed, "interrupted");
    pollfd readable{.fd = input, .events = POLLIN, .revents = 0};
    if (::poll(&readable, 1, kLinesIdleMillis) <= 0) {
      if (auto added = adder.flush(); !added) return added;
      continue;
    }
    const auto got = ::read(input, chunk.data(), chunk.size());
    if (got < 0) return unreadable_lines(file);
    ended = got == 0;
    ended ? records.finish() : records.feed({chunk.data(), static_cast<std::size_t>(got)});
    while (const auto record = records.next()) {
      if (auto taken = adder.take(*record); !taken) return taken;
    }
  }
  return adder.flush();
}

}  // namespace

Result<std::uint64_t> add_job_lines(Client& client, const JobLines& lines) {
  const bool standard = lines.file == "-";
  const int input = standard ? STDIN_FILENO : ::open(lines.file.c_str(), O_RDONLY | O_CLOEXEC);
  if (input < 0) return unreadable_lines(lines.file);
  // A reader of the IDs that ends early, such as `head`, must not cut the work short.
  std::signal(SIGPIPE, SIG_IGN);
  LineAdder adder(client, lines);
  auto done = stream_lines(input, lines.file, adder);
  if (!standard) ::close(input);
  if (!done) done.error().message += "; " + adder.state();
  if (done && !lines.json) std::cerr << "headrace: " << adder.summary() << '\n';
  if (signal_during_lines != 0) {
    if (!done) failure(done.error());
    ::raise(signal_during_lines);
  }
  return done.map([&] { return adder.jobs(); });
}

}  // namespace headrace::cli
