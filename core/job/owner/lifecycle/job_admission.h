// JobAdmission: recognizes repeated adds, checks new jobs against the limits, and creates them.
//
// An ID is looked up in the store if this store generated it, or if the add may be a repeat
// (CallerIds) and the ID may be old (IdSeries). A job that has moved away is found as a tombstone.
// An add never overtakes an earlier add of the same caller that waits for such a lookup, or that is
// being decoded or staged.
#pragma once

#include <list>
#include <span>
#include <unordered_map>

#include "core/job/owner/lifecycle/job_sender.h"
#include "core/job/owner/staging/add_stager.h"
#include "core/job/owner/tables/caller_order.h"
#include "core/job/queues/room_claims.h"
#include "core/job_store/transfer_batch.h"

namespace headrace::job {

struct Origin {
  AddedBy adder{};
  std::uint64_t line = 0;  // Adds with the same number are stored in the order of their arrival.
  call::AddLabel label{};
  std::uint64_t place = 0;  // See JobAdmission::reserve_place().
};

class JobAdmission final {
 public:
  JobAdmission(JobStorage& storage, Queues& queues, WaitingJobs& waiting, JobNotifier& notifier,
               JobSender& sender, AddStager& stager)
      : storage_(storage),
        queues_(queues),
        waiting_(waiting),
        notifier_(notifier),
        sender_(sender),
        stager_(stager) {}

  // The callee must pass a success on only after this turn's batch has reached its level.
  using Admitted = std::function<void(Result<Added> added)>;

  // Adds all jobs or none. `may_repeat`: the caller may have added them before. An existing ID
  // stands for its job, and fails with kInvalid if the JobContent differs.
  void add(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
           const Origin& from = {}, ExtraRows extra_rows = {});
  // Like add(), but accepts or refuses each job by itself. The IDs must differ.
  void add_joined(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
                  const Origin& from);
  // Holds up the later adds of `from.line`, except the one with the same `from.place`, which is not 0.
  void reserve_place(const Origin& from);
  void release_place(Turn& turn, const Origin& from);
  bool has_waiting_adds(const Origin& from) const { return lines_.contains(from.line); }
  // Calls `next` after the waiting adds of `from.line`, of which there must be one.
  void after_waiting_adds(const Origin& from, std::function<void()> next);
  bool has_waiting_adds() const { return !lines_.empty(); }
  bool has_large_adds() const { return places_ > 0 || !stager_.is_idle(); }

  // The answer has no IDs for the jobs of a workflow other than its root.
  // Adds without lookups. The jobs share a batch with all rows up to the journal's next cut.
  Result<Added> admit(Turn& turn, AddRequest&& add);
  // Looks up the IDs of jobs that go to admit() from an untrusted sender. `ids` must not be empty.
  // `done` is called in a later turn, with kInvalid if a stored job has one of the IDs, or kStore.
  void check_unused(std::vector<JobId> ids, std::function<void(Turn&, Result<void>)> done);
  // Stores a numbered job that `lane` has admitted, and makes the job wait.
  void insert(Turn& turn, Job&& job, Lane& lane);
  // While a reason is set, new jobs are refused with it, for example because the disk is full.
  void refuse_adds(std::optional<Error> why) { refusal_ = std::move(why); }
  void set_spare_bytes(std::uint64_t bytes) { spare_bytes_ = bytes; }  // See Store::spare_bytes().
  std::uint64_t spare_bytes() const { return spare_bytes_; }
  // Whether the queue of `copy` would take `count` such jobs now.
  Result<void> check_copies(NewJob& copy, std::uint64_t count);
  // `inquire` returns null unless other owners must be asked. The answers come after it has returned.
  using Inquire = std::function<InquiryPtr(const std::vector<NewJob>& jobs, bool about_ids)>;
  void inquire_by(Inquire inquire) { inquire_ = std::move(inquire); }
  // Whether the batch fits into its queue, which must exist. If not, room is reserved for it.
  bool has_room_for(const Now& now, const TransferBatch& transfer);
  CallerOrder& caller_order() { return caller_order_; }
  void invariants() const { caller_order_.invariants(); }

 private:
  struct Demand;
  struct Pending : AddRequest {
    Admitted done;
    std::uint64_t line = 0;
    std::vector<std::size_t> to_look_up{};  // Indexes of jobs.
    std::optional<std::uint64_t> began{};   // CallerIds::now() when the lookups began.
    Result<void> good{};
    std::uint64_t place = 0;
    bool is_held = false;  // The add is being staged, or is only a reserved place.
  };

  void begin(Turn& turn, Pending& add);
  void choose_lookups(Turn& turn, Pending& add);
  bool continues_series(const AddRequest& add) const;
  void look_up(const std::shared_ptr<Pending>& add);
  void advance_line(Turn& turn, std::uint64_t line);
  void end_lookups(Pending& add);
  bool must_stage(const Pending& add) const { return add.line != 0 && stager_.is_large(add); }
  void stage(const std::shared_ptr<Pending>& add);
  void answer_first(Turn& turn, std::uint64_t line);
  void answer(Turn& turn, Pending& add);

  Result<void> find_repeats(AddRequest& add) const;
  std::optional<UniqueKeys::Holder> holder_of(const Now& now, const AddRequest& add,
                                              std::size_t index) const;
  Result<void> check_workflows(AddRequest& add) const;
  bool must_await_home(const AddRequest& add, const WorkflowStep& step, const Job& job);
  bool is_duplicate(const Now& now, const AddRequest& add, std::size_t index,
                    const Demand& demand) const;
  Result<Demand> check(const Now& now, AddRequest& add);
  Result<void> count_jobs(const Now& now, AddRequest& add, std::size_t index, Demand& demand);
  // Creates the job at `index`, and the `alike` jobs after it.
  JobId create(Turn& turn, AddRequest& add, std::size_t index, std::size_t alike,
               WorkflowLinker& linker, WallTime added);
  void insert_alike(Turn& turn, Job& job, std::span<NewJob> alike, Lane& lane);

  JobStorage& storage_;
  Queues& queues_;
  WaitingJobs& waiting_;
  JobNotifier& notifier_;
  JobSender& sender_;
  AddStager& stager_;
  std::size_t places_ = 0;
  // By Origin::line. No list is empty.
  std::unordered_map<std::uint64_t, std::list<std::shared_ptr<Pending>>> lines_;
  RoomClaims claims_;
  CallerOrder caller_order_{queues_};
  std::optional<Error> refusal_;
  std::uint64_t spare_bytes_ = UINT64_MAX;
  Inquire inquire_;
};

}  // namespace headrace::job
