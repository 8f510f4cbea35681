#include "tools/cli/store/store_kept_replica.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/job/queues/lane.h"
#include "core/job_store/add_again.h"
#include "core/job_store/mend.h"
#include "core/outbox/line_rows.h"
#include "core/replica/founding.h"
#include "core/replica/local_rows.h"
#include "core/store/repair.h"
#include "nodes/replica/directory.h"
#include "tools/cli/store/stored_jobs.h"

namespace headrace::cli {
namespace {

// A job that has begun comes first, and then the jobs that came with their queue.
std::pair<std::uint64_t, std::uint64_t> turn_of_kept_job(const job::Standing& job) {
  if (job.dispatch || job.pauses()) return {0, job.number};
  if (!job.extended->ahead) return {UINT64_MAX, job.number};
  const auto [rank, number] = job::place_ahead(job);
  return {rank, number};
}

NewJob kept_job_to_add(const job::Job& stored) {
  NewJob job = job::to_add_again(stored);
  job.id = stored.id;
  // With its backoff as a delay, a job would lose its place before the later jobs of its key.
  if (!stored.pauses()) job.not_before = stored.due;
  if (job.extras || stored.link->deadline) {
    // These durations count from the first add.
    JobExtras& extras = job.extras.edit();
    extras.expires_in = extras.deadline_in = {};
    extras.deadline = stored.link->deadline;
    extras.expires = stored.extended->expires;
  }
  return job;
}

}  // namespace

Result<std::unique_ptr<KeptReplica>> KeptReplica::open(const std::filesystem::path& directory) {
  // Files of another user would obstruct the daemon, and root must not follow that user's links.
  if (struct stat about{}; ::stat(directory.c_str(), &about) == 0 && about.st_uid != ::geteuid())
    return fail(Code::kForbidden, "run this command as the user who owns " + directory.string());
  if (std::error_code ignored; !std::filesystem::exists(directory / "db", ignored))
    return fail(Code::kInvalid, "there is no replica in " + directory.string());
  auto work = directory;
  work += ".salvaging";
  if (auto made = make_directory(work); !made) return fail(made.error());
  auto hold = DirectoryHold::take(work);
  if (!hold) return fail(hold.error());
  std::unique_ptr<KeptReplica> kept(new KeptReplica(std::move(work), std::move(*hold)));
  if (auto copied = kept->copy_from(directory); !copied) return fail(copied.error());
  if (auto listed = kept->list_work(); !listed) return fail(listed.error());
  return kept;
}

KeptReplica::~KeptReplica() {
  reader_.reset();
  rows_.reset();
  store_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(work_, ignored);
}

Result<void> KeptReplica::copy_from(const std::filesystem::path& directory) {
  const auto copy = work_ / "rows";
  std::error_code ignored;  // An interrupted run may have left these.
  std::filesystem::remove_all(copy, ignored);
  std::filesystem::remove_all(work_ / "rows.unfinished", ignored);
  const auto repaired =
      repair(directory, copy, false, [&](Store& rows, bool was_sound) -> Result<void> {
        const auto applied = rows.snapshot().and_then(
            [](const auto& snapshot) { return replica::get_row<replica::ConfigRow>(*snapshot); });
        if (applied) summary_.generation = applied->config.generation;
        Random random(0);
        const auto config = replica::recover_set(rows, random, {}, {}, {});
        if (!config) {
          return fail(
              applied ? Code::kStore : Code::kInvalid,
              "cannot read " + directory.string() + " as a replica: " + config.error().message);
        }
        summary_.set = config->set;
        summary_.name = config->name;
        return job::mend_copy(rows, was_sound).map([&](const job::RepairResult& jobs) {
          summary_.lost = jobs.lost;
        });
      });
  if (!repaired) return fail(repaired.error());
  summary_.superseded = hosting::was_superseded(directory);
  // The damage that the set's node has met may pass every checksum.
  summary_.damaged = !repaired->before.sound() || hosting::had_damaged_row(directory);
  LevelDbOptions options;
  options.reserve = options.ballast = 0;
  auto store = LevelDbStore::open(copy, std::move(options));
  if (!store) return fail(store.error());
  store_ = std::move(*store);
  return store_->snapshot().map([this](std::unique_ptr<Snapshot> rows) {
    rows_ = std::move(rows);
    reader_ = std::make_unique<job::JobReader>(*rows_);
  });
}

Result<void> KeptReplica::list_work() {
  auto queues = read_stored_queues(*rows_);
  if (!queues) return fail(queues.error());
  queues_ = std::move(*queues);

  std::vector<std::pair<std::uint64_t, std::uint64_t>> turns;
  std::vector<std::uint64_t> in_workflows;
  for (const auto segment : stored_segments(*rows_)) {
    reader_->segment(segment).each([&](const job::Standing& job, BytesView) {
      // A running job with `ends_as` has been stopped or removed.
      if (!is_terminal(job.state) && !job.extended->ends_as) turns.push_back(turn_of_kept_job(job));
      if (job.in_workflow()) in_workflows.push_back(job.number);
    });
    if (auto read = reader_->status(); !read) return read;
  }
  std::ranges::sort(turns);
  for (const auto& [rank, number] : turns) unfinished_.push_back(number);
  link_workflows(in_workflows);

  WriteBatch unused;
  return outbox::find_lines(*rows_, unused).map([this](const auto& lines) {
    for (const outbox::FoundLine& line : lines) {
      if (line.name.name == outbox::kTransfers) continue;
      summary_.durable_events += line.head.tail - std::max(line.head.done, line.head.drop_to);
    }
  });
}

void KeptReplica::link_workflows(const std::vector<std::uint64_t>& numbers) {
  std::map<JobId, Parent> by_wait_key;
  std::vector<std::pair<std::uint64_t, WorkflowLink>> links;
  for (const auto number : numbers) {
    const auto job = reader_->job(number).value_or(nullptr);
    if (job && job->link) links.emplace_back(number, *job->link);
    if (job && job->wait && !is_terminal(job->state))
      by_wait_key[job->wait->key] = {number, job->wait->mode == PartsMode::kTakeOver};
  }
  for (const auto& [number, link] : links) {
    const auto parent = by_wait_key.find(link.key), handler = by_wait_key.find(link.error_key);
    if (parent == by_wait_key.end()) continue;
    parents_[number] = parent->second;
    if (handler != by_wait_key.end()) parents_[handler->second.number] = parent->second;
  }
}

std::optional<std::uint64_t> KeptReplica::returned_by(std::uint64_t number) const {
  for (auto at = parents_.find(number); at != parents_.end();
       at = parents_.find(at->second.number)) {
    if (at->second.has_returned) return at->second.number;
  }
  return {};
}

KeptReplica::UnfinishedJob KeptReplica::read(std::uint64_t number) {
  const auto stored = reader_->job(number).value_or(nullptr);
  if (!stored || stored->topic.empty()) return {.damage = "its record is damaged"};
  UnfinishedJob found{.queue = queues_->of(stored->topic, stored->extras->queue).name};
  if (!reader_->payload(*stored)) found.damage = "its payload is damaged";
  found.job = kept_job_to_add(*stored);
  if (!stored->foreign_id) found.generated_at = stored->added;
  if (stored->wait) found.parent_in = stored->root();
  return found;
}

}  // namespace headrace::cli
