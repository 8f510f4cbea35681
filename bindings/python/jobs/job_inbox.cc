#include "bindings/python/jobs/job_inbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "bindings/python/callbacks.h"
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/instances.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/running_job.h"
#include "bindings/python/worker/job_programs.h"
#include "nodes/handlers/deferred_run.h"

namespace headrace::python {

namespace {

using InboxTicket = std::uint64_t;  // Identifies one attempt.

struct InboxJob {
  InboxTicket ticket = 0;
  int tag = 0;
  DeferredJob job;
  runtime::DeferredRun run;
  runtime::StartCheck check = runtime::StartCheck::of_this_thread();
  std::uint64_t mark = 0;  // See job_programs.h.
};

// The part of the inbox that the node's threads share.
class JobArrivals final {
 public:
  struct Batch {
    std::vector<InboxJob> jobs;
    std::vector<InboxTicket> news;  // The attempts whose stop reason or OwnerReplies has changed.
    std::vector<int> ended;         // The tags of the consumers that have stopped and have no jobs.
  };

  JobArrivals() = default;
  ~JobArrivals() { ::close(fd_); }
  JobArrivals(const JobArrivals&) = delete;
  JobArrivals& operator=(const JobArrivals&) = delete;

  int fd() const { return fd_; }
  InboxTicket next_ticket() { return ++last_ticket_; }

  // Applies `change` to the batch and wakes the loop. Returns false if the inbox is closed.
  template <typename Change>
  bool add(Change change) {
    {
      const std::lock_guard lock(mutex_);
      if (closed_) return false;
      change(batch_);
      if (std::exchange(signalled_, true)) return true;
    }
    ::eventfd_write(fd_, 1);
    return true;
  }

  Batch take_batch(bool and_close) {
    eventfd_t count = 0;
    ::eventfd_read(fd_, &count);
    const std::lock_guard lock(mutex_);
    signalled_ = false;
    closed_ |= and_close;
    return std::exchange(batch_, {});
  }

 private:
  const int fd_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  std::atomic<InboxTicket> last_ticket_{0};
  std::mutex mutex_;  // Guards the following members.
  Batch batch_;
  bool signalled_ = false;
  bool closed_ = false;
};

// Belongs to a consumer's handler, which the node destroys after the consumer's last attempt.
class ConsumerEnd final {
 public:
  ConsumerEnd(std::shared_ptr<JobArrivals> arrivals, int tag)
      : arrivals_(std::move(arrivals)), tag_(tag) {}
  ~ConsumerEnd() {
    arrivals_->add([this](JobArrivals::Batch& batch) { batch.ended.push_back(tag_); });
  }
  ConsumerEnd(const ConsumerEnd&) = delete;
  ConsumerEnd& operator=(const ConsumerEnd&) = delete;

 private:
  const std::shared_ptr<JobArrivals> arrivals_;
  const int tag_;
};

// The Python object. The GIL guards it. Calls for an attempt that has finished have no effect.
class JobInbox final {
 public:
  JobInbox() {
    if (arrivals_->fd() >= 0) return;
    PyErr_SetFromErrno(PyExc_OSError);
    throw py::error_already_set();
  }
  ~JobInbox() { close(); }
  JobInbox(const JobInbox&) = delete;
  JobInbox& operator=(const JobInbox&) = delete;

  const std::shared_ptr<JobArrivals>& arrivals() const { return arrivals_; }

  py::tuple take_all() {
    if (forks_ != forks()) raise_forked();
    auto batch = arrivals_->take_batch(false);
    py::list jobs;
    py::list news;
    py::list ended;
    for (InboxJob& one : batch.jobs) {
      jobs.append(py::make_tuple(one.ticket, one.tag, to_running_job(one.job, one.check)));
      one.mark = begin_job_programs();
      running_->emplace(one.ticket, std::move(one));
    }
    for (const InboxTicket ticket : batch.news) news.append(ticket);
    for (const int tag : batch.ended) ended.append(tag);
    return py::make_tuple(jobs, news, ended);
  }

  void succeed(InboxTicket ticket, const py::object& result) {
    if (const auto one = remove(ticket)) one->job.finish(outcome_of_result(result));
  }

  // None requeues the job.
  void fail_with(InboxTicket ticket, const py::object& exception) {
    const auto one = remove(ticket);
    if (!one) return;
    one->job.finish(exception.is_none() ? JobOutcome::hand_back()
                                        : outcome_of_exception(exception, one->job.job()));
  }

  // None ends the wait.
  void wait_for(InboxTicket ticket, const py::object& awaited) const {
    const InboxJob* one = find(ticket);
    if (one == nullptr) return;
    awaited.is_none() ? one->run.end_wait() : take(one->run.begin_wait(to_job_id(awaited)));
  }

  bool blocks(InboxTicket ticket, const JobInfo& job) const {
    const InboxJob* one = find(ticket);
    return one != nullptr && one->run.blocks(job);
  }

  bool is_kill_ordered(InboxTicket ticket) const {
    const InboxJob* one = find(ticket);
    return one != nullptr && one->job.job().time_until_kill().has_value();
  }

  py::tuple news(InboxTicket ticket) const {
    const InboxJob* one = find(ticket);
    const auto news = one != nullptr ? one->run.news() : runtime::OwnerReplies{.over = true};
    py::object refused = py::none();
    if (!news.refused_wait.is_zero()) {
      refused = py::make_tuple(news.refused_wait.hex(),
                               to_exception(runtime::wait_refused(news.refused_wait)));
    }
    return py::make_tuple(news.checkpoint, news.confirmed, news.over, refused);
  }

  // Requeues the unfinished jobs, and any that arrive later.
  void close() {
    if (forks_ != forks()) {
      // The jobs belong to the parent process, so they are neither finished nor freed.
      static_cast<void>(running_.release());
      return;
    }
    const auto hand_back = JobOutcome::hand_back();
    for (const auto& [ticket, one] : std::exchange(*running_, {})) {
      end_job_programs(one.mark, true);
      one.job.finish(hand_back);
    }
    for (const InboxJob& one : arrivals_->take_batch(true).jobs) one.job.finish(hand_back);
  }

 private:
  using ByTicket = std::unordered_map<InboxTicket, InboxJob>;

  const InboxJob* find(InboxTicket ticket) const {
    if (forks_ != forks()) raise_forked();
    const auto found = running_->find(ticket);
    return found == running_->end() ? nullptr : &found->second;
  }

  std::optional<InboxJob> remove(InboxTicket ticket) {
    if (find(ticket) == nullptr) return std::nullopt;
    InboxJob one = std::move(running_->extract(ticket).mapped());
    end_job_programs(one.mark, peek_stop_reason(one.job.job()) != StopReason::kNone);
    return one;
  }

  const unsigned forks_ = forks();
  std::unique_ptr<ByTicket> running_ = std::make_unique<ByTicket>();
  const std::shared_ptr<JobArrivals> arrivals_ = std::make_shared<JobArrivals>();
};

}  // namespace
}  // namespace headrace::python

template <>
class pybind11::detail::type_caster<headrace::python::JobInbox>
    : public headrace::python::CheckedCaster<headrace::python::JobInbox> {};

namespace headrace::python {

std::function<JobOutcome(RunningJob&)> inbox_handler(py::handle inbox, int tag) {
  const auto& arrivals = inbox.cast<JobInbox&>().arrivals();
  return [arrivals, tag, end = std::make_shared<ConsumerEnd>(arrivals, tag)](RunningJob& job) {
    const InboxTicket ticket = arrivals->next_ticket();
    const InboxJob one{ticket, tag, job.defer(), {}};
    // The loop ignores updates that precede the job, so an early stop is reported again below.
    one.run.watch([arrivals, ticket] {
      arrivals->add([ticket](JobArrivals::Batch& batch) { batch.news.push_back(ticket); });
    });
    const bool open = arrivals->add([&](JobArrivals::Batch& batch) {
      batch.jobs.push_back(one);
      if (peek_stop_reason(job) != StopReason::kNone) batch.news.push_back(ticket);
    });
    return open ? JobOutcome::later() : JobOutcome::hand_back();
  };
}

void bind_job_inbox(py::module_& module) {
  py::class_<JobInbox>(module, "_JobInbox")
      .def(py::init<>())
      .def("fileno", [](const JobInbox& inbox) { return inbox.arrivals()->fd(); })
      .def("take", &JobInbox::take_all)
      .def("succeed", &JobInbox::succeed)
      .def("fail", &JobInbox::fail_with)
      .def("wait_for", &JobInbox::wait_for)
      .def("blocks", &JobInbox::blocks)
      .def("is_kill_ordered", &JobInbox::is_kill_ordered)
      .def("news", &JobInbox::news)
      .def("close", &JobInbox::close);
}

}  // namespace headrace::python
