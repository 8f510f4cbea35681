#include "core/job_store/search.h"

#include <algorithm>

#include "headrace/limits/fields.h"
#include "headrace/limits/node.h"

namespace headrace::job {
namespace {

constexpr std::size_t kPageSegments = 32;

// Belongs to the reading thread while a page is being read.
class Searching final : public std::enable_shared_from_this<Searching> {
 public:
  Searching(SegmentIndex& index, const ViewContext& from, Search search)
      : index_(index),
        from_(from),
        horizon_(index.share_horizon(from.time)),
        search_(std::move(search)) {}

  void next_page(Turn& turn, Turn::Sees sees) {
    const auto segments = next_segments();
    for (const auto segment : segments) {
      if (search_.filter.workflow() &&
          index_.tags().by_tag().contains({TagIndex::kUnread, segment}))
        unread_.insert(segment);
    }
    ReadTask task = [self = shared_from_this(),
                     segments](const Snapshot& snapshot) -> Continuation {
      auto more = self->read_page(snapshot, segments);
      if (!more) more = self->read_page(snapshot, segments);
      return [self, more](Turn& later) { self->go_on(later, more); };
    };
    turn.search(std::move(task), sees);
  }

 private:
  std::vector<std::uint64_t> next_segments() const {
    if (search_.only && search_.only->empty()) return {};
    return index_.after(last_, search_.filter, kPageSegments, search_.active_segments);
  }

  void go_on(Turn& turn, const Result<bool>& more) {
    for (const auto& [segment, tags] : std::exchange(read_tags_, {})) {
      if (!index_.has(segment)) continue;
      for (const auto tag : tags) index_.tags().add(tag, segment);
      index_.tags().remove(TagIndex::kUnread, segment);
    }
    if (!more) return search_.done(turn, fail(more.error()));
    if (told_bytes_ > search_.most_bytes) {
      return search_.done(
          turn, fail(Code::kFull,
                     "the first " + std::to_string(found_.count) + " jobs have " +
                         std::to_string(told_bytes_) + " bytes; the limit for one call is " +
                         std::to_string(search_.most_bytes) + ": ask for fewer jobs with `limit`"));
    }
    if (!*more) return search_.done(turn, std::move(found_));
    if (search_.wanted()) next_page(turn, Turn::Sees::kWhatIsThere);
  }

  // Returns whether there may be more pages.
  Result<bool> read_page(const Snapshot& snapshot, const std::vector<std::uint64_t>& segments) {
    JobReader reader(snapshot);
    page_bytes_ = 0;
    const bool newest = search_.filter.given().newest;
    for (const auto segment : segments) {
      if (unread_.erase(segment) > 0) read_tags(reader, segment);
      for (unsigned i = 0; i < kSegmentJobs; ++i) {
        const auto number = job_at(segment, newest ? kSegmentJobs - 1 - i : i);
        if (seen_ && (newest ? number >= *seen_ : number <= *seen_)) continue;
        if (!search_.filter.counts() && found_.count >= search_.filter.given().limit) return false;
        found_.cut = detail_bytes_ >= kDetailBytes;
        if (found_.cut) return false;
        if (page_bytes_ >= limits::kReadBytes || told_bytes_ > search_.most_bytes) return true;
        if (auto looked = look_at(reader, number); !looked) return fail(looked.error());
        seen_ = number;
      }
      last_ = segment;
    }
    return segments.size() == kPageSegments;
  }

  // A segment with an unreadable job stays out of the index.
  void read_tags(JobReader& reader, std::uint64_t segment) {
    std::set<TagIndex::Tag> tags;
    bool good = true;
    reader.segment(segment).each([&](const Standing& standing, BytesView) {
      if (standing.purged) return;
      Job job;
      static_cast<Standing&>(job) = standing;
      good &= reader.contents(job).has_value();
      page_bytes_ += job.params.size();
      TagIndex::each_tag(job, [&](TagIndex::Tag tag) { tags.insert(tag); });
    });
    if (good && reader.status()) read_tags_[segment] = std::move(tags);
  }

  // Skips a damaged job, so that the other jobs can be found.
  Result<void> look_at(JobReader& reader, std::uint64_t number) {
    if (search_.only && !search_.only->contains(number)) return {};
    Standing standing;
    BytesView result;
    const auto there =
        reader.segment(segment_of(number)).standing(slot_of(number), standing, result);
    if (!there) return reader.status();
    const Filter& filter = search_.filter;
    if (!*there || !filter.takes_standing(standing, from_) || !horizon_.shows(standing)) return {};
    if (filter.asks_for_contents()) {
      const auto topic = reader.topic(standing);
      if (!topic) return fail(topic.error());
      if (!*topic || !filter.takes_topic(**topic)) return {};
      Job job;
      static_cast<Standing&>(job) = std::move(standing);
      job.result = result;
      if (auto read = reader.contents(job); !read) return read;
      page_bytes_ += job.params.size();
      if (!filter.takes_contents(job, from_)) return {};
      if (search_.visit) search_.visit(job, state_of(job, from_));
      if (auto told = filter.counts() ? Result<void>{} : tell(reader, job); !told) return told;
    }
    ++found_.count;
    return {};
  }

  Result<void> tell(const JobReader& reader, Job& job) {
    const auto detail = search_.filter.query().detail;
    Result<void> read;
    if (detail != JobQuery::Detail::kBrief) {
      read = reader.errors(job);
      if (read) read = reader.notes(job);
      if (read && job.result_bytes <= limits::kResultInRow) read = reader.result(job);
      if (!read && read.error().code != Code::kNotFound) return read;
    }
    page_bytes_ += job.memory();
    told_bytes_ += job.result.size() + job.error.size();
    for (const auto& error : job.errors) told_bytes_ += error.size();
    detail_bytes_ += detail_bytes(job, detail);
    found_.jobs.push_back(to_listed(job, from_, detail));
    if (!read) found_.jobs.back().result.reset();
    return {};
  }

  SegmentIndex& index_;
  const ViewContext from_;
  const RetentionCutoff horizon_;
  const Search search_;
  std::optional<std::uint64_t> last_;  // The last segment that is done.
  std::optional<std::uint64_t> seen_;  // The last job that was examined.
  std::set<std::uint64_t> unread_;     // The segments whose tags the index lacks.
  std::map<std::uint64_t, std::set<TagIndex::Tag>> read_tags_;
  FoundJobs found_;
  std::size_t told_bytes_ = 0, page_bytes_ = 0, detail_bytes_ = 0;
};

}  // namespace

void search(Turn& turn, SegmentIndex& segments, const ViewContext& from, Search search) {
  std::make_shared<Searching>(segments, from, std::move(search))->next_page(turn, Turn::Sees::kAll);
}

}  // namespace headrace::job
