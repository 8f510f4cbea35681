#include "core/job_store/search.h"

#include <algorithm>

#include "core/topic/topic_pattern.h"
#include "headrace/limits.h"

namespace headrace::job {
namespace {

constexpr std::size_t kPageChapters = 32;

// Belongs to the reading thread while a page is under way.
class Searching final : public std::enable_shared_from_this<Searching> {
 public:
  Searching(const ChapterIndex& index, const Viewpoint& from, Search search,
            std::optional<TopicPattern> topics)
      : index_(index), from_(from), search_(std::move(search)), topics_(std::move(topics)) {}

  void next_page(Turn& turn, Turn::Sees sees) {
    ReadTask task = [self = shared_from_this(),
                     chapters = index_.after(last_, search_.filter, kPageChapters)](
                        const Snapshot& snapshot) -> Continuation {
      auto more = self->read_page(snapshot, chapters);
      if (!more) more = self->read_page(snapshot, chapters);
      return [self, more](Turn& later) { self->go_on(later, more); };
    };
    turn.search(std::move(task), sees);
  }

 private:
  void go_on(Turn& turn, const Result<bool>& more) {
    if (!more) return search_.done(turn, fail(more.error()));
    if (told_bytes_ > search_.most_bytes) {
      return search_.done(
          turn, fail(Code::kFull, "the first " + std::to_string(found_.size()) + " jobs have " +
                                      std::to_string(told_bytes_) + " bytes; at most " +
                                      std::to_string(search_.most_bytes) +
                                      " come at a time: ask for fewer"));
    }
    if (!*more) return search_.done(turn, std::move(found_));
    if (search_.wanted()) next_page(turn, Turn::Sees::kWhatIsThere);
  }

  // Whether there may be more.
  Result<bool> read_page(const Snapshot& snapshot, const std::vector<std::uint64_t>& chapters) {
    JobReader reader(snapshot);
    page_bytes_ = 0;
    for (const auto chapter : chapters) {
      for (unsigned i = 0; i < kChapterJobs; ++i) {
        const auto number = job_at(chapter, search_.filter.newest ? kChapterJobs - 1 - i : i);
        if (seen_ && (search_.filter.newest ? number >= *seen_ : number <= *seen_)) continue;
        if (found_.size() >= search_.filter.limit) return false;
        if (page_bytes_ >= limits::kReadBytes || told_bytes_ > search_.most_bytes) return true;
        if (auto looked = look_at(reader, number); !looked) return fail(looked.error());
        seen_ = number;
      }
      last_ = chapter;
    }
    return chapters.size() == kPageChapters;
  }

  // What is damaged is passed over, so that the rest can be found.
  Result<void> look_at(JobReader& reader, std::uint64_t number) {
    Standing standing;
    BytesView result;
    const auto there =
        reader.chapter(chapter_of(number)).standing(slot_of(number), standing, result);
    if (!there) return reader.status();
    const auto& state = search_.filter.state;
    if (!*there || standing.purged || (state && *state != state_of(standing, from_))) return {};
    const auto topic = reader.topic(standing);
    if (!topic) return fail(topic.error());
    if (!*topic || (topics_ && ((*topic)->empty() || !topics_->matches(**topic)))) return {};
    Job job;
    static_cast<Standing&>(job) = standing;
    job.result = result;
    auto read = reader.contents(job);
    if (read) read = reader.errors(job);
    if (read && job.result_bytes <= limits::kResultInRow) read = reader.result(job);
    if (!read && read.error().code != Code::kNotFound) return read;
    page_bytes_ += job.memory();
    told_bytes_ += job.result.size() + job.error.size();
    for (const auto& error : job.errors) told_bytes_ += error.size();
    found_.push_back(to_listed(job, from_));
    if (!read) found_.back().result.reset();
    return {};
  }

  const ChapterIndex& index_;
  const Viewpoint from_;
  const Search search_;
  const std::optional<TopicPattern> topics_;
  std::optional<std::uint64_t> last_;  // chapter that is done
  std::optional<std::uint64_t> seen_;  // job
  std::vector<JobInfo> found_;
  std::size_t told_bytes_ = 0, page_bytes_ = 0;
};

}  // namespace

void search(Turn& turn, const ChapterIndex& chapters, const Viewpoint& from, Search search) {
  std::optional<TopicPattern> topics;
  if (!search.filter.topic.empty()) {
    auto pattern = TopicPattern::parse(search.filter.topic);
    if (!pattern) return search.done(turn, fail(pattern.error()));
    topics = std::move(*pattern);
  }
  std::make_shared<Searching>(chapters, from, std::move(search), std::move(topics))
      ->next_page(turn, Turn::Sees::kAll);
}

}  // namespace headrace::job
