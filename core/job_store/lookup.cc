#include "core/job_store/lookup.h"

#include <algorithm>

#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kQuestionsAtOnce = 256;  // About 1 ms to read, and 1 ms to change the jobs.

Result<JobPtr> read_asked(JobReader& reader, const Lookups::Question& question) {
  const auto read = [&](std::uint64_t number) -> Result<JobPtr> {
    if (number == 0) return nullptr;
    auto job =
        question.depth == Lookups::Depth::kStanding ? reader.standing(number) : reader.job(number);
    if (job && *job && question.id && (*job)->id != *question.id) return nullptr;
    return job;
  };
  auto job = read(question.number);
  if (!job || (*job && !(*job)->extended->moved) || !question.id) return job;
  auto other = reader.number_of(*question.id).and_then(read);  // The job may have come back.
  return other && !*other ? job : other;
}

Result<Lookups::Found> look(JobReader& reader, const Lookups::Question& question,
                            const ViewContext& from, std::size_t& bytes) {
  auto job = read_asked(reader, question);
  if (!job) return fail(job.error());
  Lookups::Found found{std::move(*job)};
  if (!found.job || found.job->purged) return found;
  if (question.payload && found.job->state != JobState::kSucceeded) {
    if (auto read = reader.payload(*found.job); !read && read.error().code != Code::kNotFound)
      return fail(read.error());
  }
  bytes += found.job->memory();
  if (question.depth != Lookups::Depth::kInfo) return found;
  const bool has_result = found.job->result_bytes <= question.result_bytes;
  if (auto read = has_result ? reader.result(*found.job) : Result<void>{}; !read)
    return fail(Code::kStore, read.error().message);
  found.info = std::make_unique<JobInfo>(to_info(*found.job, from));
  if (!has_result) found.info->result.reset();
  bytes += std::exchange(found.job->result, {}).size();
  return found;
}

}  // namespace

void Lookups::ask(Question question, Done done) {
  if (!segments_.has(segment_of(question.number))) question.number = 0;
  asked_.emplace_back(std::move(question), std::move(done));
}

void Lookups::end_turn(Turn& turn, const ViewContext& from) {
  if (reading_ || asked_.empty() || untold_bytes_ >= 3 * limits::kReadBytes) return;
  reading_ = true;
  const auto sees = settled_ == 0 ? Turn::Sees::kAll : Turn::Sees::kWhatIsThere;
  if (settled_ == 0) settled_ = asked_.size();
  std::vector<Question> questions(std::min(settled_, kQuestionsAtOnce));
  for (std::size_t i = 0; i < questions.size(); ++i) {
    if (const Question& one = asked_[i].first; !one.wanted || one.wanted()) questions[i] = one;
  }
  ReadTask task = [this, questions = std::move(questions),
                   from](const Snapshot& snapshot) -> Continuation {
    std::optional<JobReader> reader(snapshot);
    auto answers = std::make_shared<std::vector<Result<Found>>>();
    std::size_t bytes = 0;
    for (const auto& question : questions) {
      auto found = look(*reader, question, from, bytes);
      answers->push_back(found ? std::move(found)
                               : look(reader.emplace(snapshot), question, from, bytes));
      if (bytes >= limits::kReadBytes) break;
    }
    return [this, answers, bytes](Turn& later) {
      untold_bytes_ += bytes;
      later.when(later.visible(), [this, bytes](Turn&) { untold_bytes_ -= bytes; });
      reading_ = false;
      settled_ -= answers->size();
      for (auto& answer : *answers) {
        if (!answer || (answer->job && answer->job->damaged)) later.found_damage();
        const auto done = std::move(asked_.front().second);
        asked_.pop_front();
        done(later, std::move(answer));
      }
    };
  };
  turn.read(std::move(task), sees);
}

}  // namespace headrace::job
