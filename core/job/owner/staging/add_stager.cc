#include "core/job/owner/staging/add_stager.h"

#include <algorithm>
#include <tuple>

#include "core/base/invariant.h"
#include "core/job_store/rows.h"

namespace headrace::job {
namespace {

constexpr std::uint64_t kLargestExtraGap = 1 << 22;
constexpr std::size_t kPlannedSlicesInTurn = 8;

// Whether the job is cheap to copy, and needs no more than a place in a lane and timers.
bool is_plain(const NewJob& job) {
  return job.payload.size() < kPieceBytes && job.extras->unique.empty() &&
         !job.extras->has_deadline() &&
         (!job.step || (job.step->distance > 0 && !job.step->wait && !job.step->has_error_handler));
}

// Whether the two jobs get the same standing and pass the same checks. `next` follows `job`.
bool are_alike(const NewJob& job, const NewJob& next) {
  const auto fields = [](const NewJob& one) {
    const JobExtras& extras = *one.extras;
    return std::tie(one.topic, one.priority, one.level, one.not_before, extras.queue, extras.key,
                    extras.key_until, extras.delay, extras.expires, extras.expires_in,
                    one.has_queue_of_task);
  };
  return is_plain(job) && is_plain(next) && fields(job) == fields(next) &&
         job.id.has_value() == next.id.has_value() &&
         next.step->distance == (job.step ? job.step->distance + 1 : 0);
}

}  // namespace

// The answers of other owners would grow stale, and a joined add is small.
bool AddStager::is_large(const AddRequest& add) const {
  if (add.joined || add.inquiry || !add.known.empty() || !add.keyless.empty() || add.is_planned())
    return false;
  std::size_t bytes = 0;
  for (const NewJob& job : add.jobs) {
    // Such a job is never stored, so it must leave no staged row.
    if (job.level == Level::kMemory) return false;
    bytes += job.params.size() + job.payload.size();
  }
  return add.jobs.size() > 2 * slice_jobs_ || bytes >= slice_jobs_ * kPayloadInRow;
}

void AddStager::begin(AddRequest& add, Steps steps) {
  // If a queue changed between two slices, the jobs of one add would get different defaults.
  add.planned_with = queues_.table();
  StagedAdd& rows = stages_.emplace_back(add, std::move(steps)).rows;
  for (const NewJob& job : add.jobs) {
    if (job.id) rows.ids.push_back(*job.id);
  }
  // Every other add searches these IDs.
  if (!std::ranges::is_sorted(rows.ids)) std::ranges::sort(rows.ids);
  storage_.journal().staged().adds.push_back(&rows);
}

void AddStager::plan(Turn& turn, Stage& stage) {
  AddRequest& add = stage.add;
  // Planning a whole add in one turn would hold up every other call.
  const auto end = std::min(add.alike.size() + kPlannedSlicesInTurn * slice_jobs_, add.jobs.size());
  for (auto i = add.alike.size(); i < end; ++i) {
    apply_defaults(add.jobs[i], *add.planned_with);
    add.alike.push_back(0);
    // The last turn checks only the first job of each such group, which keeps that turn short.
    if (i > 0 && are_alike(add.jobs[i - 1], add.jobs[i])) {
      ++add.alike[stage.leader];
    } else {
      stage.leader = i;
    }
  }
  if (!add.is_planned()) return;
  // An add that will be refused, or that has duplicates, would only write rows to erase them again.
  stage.steps.check(turn) ? choose_numbers(turn, stage) : stage.rows.discard(turn);
}

void AddStager::choose_numbers(const Now& now, Stage& stage) {
  stage.began = now.wall;
  stage.counter = storage_.next_number();
  // If other adds reach the staged numbers, all rows are written again. A larger add takes longer,
  // and so needs more room.
  const auto gap = slice_jobs_ + stage.add.jobs.size() / 4 + extra_gap_;
  stage.rows.first = job_at(segment_of(stage.counter + gap) + 1, 0);
  stage.numbers = storage_.numbers();
  stage.numbers.skip_to(stage.rows.first);
  stage.linker.emplace(stage.numbers, storage_.workflows().facts(), stage.add.returned_to);
}

std::size_t AddStager::write_contents(Turn& turn, Stage& stage) {
  const auto index = stage.written++;
  NewJob& spec = stage.add.jobs[index];
  Job job = take_contents(turn, spec, stage.add.by, stage.numbers, stage.began);
  if (spec.step && stage.linker) stage.linker->link(turn, index, *spec.step, job);
  const auto bytes = stage.contents.add(turn, job);
  // The add needs its contents again if the staged rows are discarded.
  return_contents(job, spec);
  stage.last = job.number;
  stage.rows.rows.resize(job.number - stage.rows.first + 1, job.row);
  if (job.payload_apart()) {
    stage.pieces = static_cast<unsigned>((job.payload_bytes - 1) / kPieceBytes + 1);
    // This only records how to erase the pieces, which later slices write.
    erase_pieces(stage.rows.undo, keys::payload(job.number), job.payload_bytes);
  }
  if (spec.step && spec.step->distance == 0) stage.roots.push_back(std::move(job));
  return bytes;
}

void AddStager::write_slice(Turn& turn, Stage& stage) const {
  constexpr std::size_t kJobOverhead = 256;  // A small row takes the store as long as these bytes.
  std::size_t bytes = 0;
  for (const auto end = stage.written + slice_jobs_;
       !stage.is_written() && bytes < kPieceBytes && stage.written < end;) {
    if (stage.pieces == 0) {
      bytes += write_contents(turn, stage) + kJobOverhead;
    } else {
      const Bytes& payload = stage.add.jobs[stage.written - 1].payload;
      const auto last = static_cast<unsigned>((payload.size() - 1) / kPieceBytes);
      bytes += put_piece(turn, keys::payload(stage.last), last - --stage.pieces, payload);
    }
  }
  if (stage.is_written()) stage.contents.flush(turn);
  pacer_.on_slice(turn, WritePacer::Work::kAdd, bytes);
}

std::optional<WallTime> AddStager::land(Turn& turn, const AddRequest& add) {
  if (stages_.empty() || &stages_.front().add != &add) return std::nullopt;
  Stage& stage = stages_.front();
  StagedRows& staged = storage_.journal().staged();
  // A stop of an earlier workflow with the same ID changes the links of the new jobs.
  const auto has_same_run = [this](Job& root) {
    const auto run = root.run();
    root.link.edit().run = 0;
    return storage_.workflows().facts().uncovered_run(root) == run;
  };
  // The rows assume that each job is new and gets its planned number. Numbers must also ascend in
  // the order of the commits.
  if (stage.rows.is_discarded || !add.is_all_new || storage_.next_number() > stage.rows.first ||
      !std::ranges::all_of(stage.roots, has_same_run)) {
    stage.rows.discard(turn);
    return std::nullopt;
  }
  // From here on, the discard in end() must leave the rows alone.
  stage.rows.undo.clear();
  std::erase(staged.adds, &stage.rows);
  storage_.numbers().skip_to(stage.rows.first);
  staged.landing = &stage.rows;
  return stage.began;
}

void AddStager::end(Turn& turn) {
  Stage& stage = stages_.front();
  if (stage.linker) {
    const auto taken = storage_.next_number() - stage.counter;
    // Without this, a steady flow of other adds could overrun every stage. The gap shrinks again,
    // because its numbers are never used.
    extra_gap_ = std::min(std::max(extra_gap_ - extra_gap_ / 8, 16 * taken), kLargestExtraGap);
  }
  stage.steps.end(turn, stage.rows.lost_an_id);
  // An add that was refused in the end must leave no rows.
  stage.rows.discard(turn);
  std::erase(storage_.journal().staged().adds, &stage.rows);
  stages_.pop_front();
}

void AddStager::end_turn(Turn& turn) {
  if (stages_.empty()) return;
  pacer_.end_turn(turn);
  Stage& stage = stages_.front();
  if (!stage.add.is_planned()) return plan(turn, stage);
  if (stage.rows.is_discarded || stage.is_written()) return end(turn);
  if (pacer_.next_write(stage.add.arrived) <= turn.mono) write_slice(turn, stage);
}

MonoTime AddStager::next_timer() const {
  if (stages_.empty()) return kNever;
  const Stage& stage = stages_.front();
  const bool writes = stage.add.is_planned() && !stage.rows.is_discarded && !stage.is_written();
  return writes ? pacer_.next_timer(stage.add.arrived) : stage.add.arrived;
}

void AddStager::invariants() const {
  const StagedRows& staged = storage_.journal().staged();
  HEADRACE_INVARIANT(staged.landing == nullptr,
                     "The jobs of a staged add are created in one turn.");
  HEADRACE_INVARIANT(std::ranges::equal(staged.adds, stages_, {}, {},
                                        [](const Stage& stage) { return &stage.rows; }),
                     "The journal knows the rows of each staged add, in the order of the adds.");
  for (const Stage& stage : stages_) {
    const StagedAdd& rows = stage.rows;
    HEADRACE_INVARIANT(&stage == &stages_.front() || (stage.written == 0 && rows.undo.empty()),
                       "Only the first staged add has rows.");
    HEADRACE_INVARIANT(stage.written == 0 || rows.first > stage.counter,
                       "Staged rows have numbers that were unused when the writing began.");
    HEADRACE_INVARIANT(!rows.is_discarded || rows.undo.empty(), "A discarded add leaves no rows.");
    HEADRACE_INVARIANT(!rows.lost_an_id || rows.is_discarded,
                       "An add is discarded when another job takes one of its IDs.");
  }
}

}  // namespace headrace::job
