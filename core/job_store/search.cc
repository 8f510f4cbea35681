#include "core/job_store/search.h"

#include <algorithm>
#include <bitset>

#include "headrace/limits/fields.h"

namespace headrace::job {
namespace {

// A page takes 1 to 2 ms.
constexpr std::size_t kPageSegments = 32;
constexpr std::size_t kPageBlocks = 32;
constexpr std::size_t kPageBytes = 1 << 20;
constexpr std::size_t kExaminedBytes = 512;  // Examining a job counts as reading this much.

// Belongs to the reading thread while a page is being read.
class Searching final : public std::enable_shared_from_this<Searching> {
 public:
  Searching(SegmentIndex& index, const ViewContext& from, Search search)
      : index_(index),
        from_(from),
        horizon_(index.share_horizon(from.time)),
        search_(std::move(search)) {
    if (!search_.only) return;
    for (const auto number : *search_.only) add_candidate(number);
  }

  void next_page(Turn& turn, Turn::Sees sees) {
    if (candidates_.empty() && !is_listed_) {
      if (!search_.filter.given().tag.empty()) return list_by_tag(turn);
      const auto next = index_.after(last_, search_.filter, kPageSegments, search_.active_segments);
      for (const auto segment : next) candidates_[segment].set();
      is_listed_ = next.size() < kPageSegments;
      if (!is_listed_) last_ = next.back();
    }
    ReadTask task = [self = shared_from_this()](const Snapshot& snapshot) -> Continuation {
      auto more = self->read_page(snapshot);
      if (!more) more = self->read_page(snapshot);
      return [self, more](Turn& later) { self->go_on(later, more); };
    };
    turn.search(std::move(task), sees);
  }

 private:
  void add_candidate(std::uint64_t number) {
    if (number > above_ && number < below_) candidates_[segment_of(number)].set(slot_of(number));
  }

  void list_by_tag(Turn& turn) {
    const auto tag = hash_of_tag(search_.filter.given().tag);
    auto queries = index_.tags().queries(tag, above_, below_, newest_, kPageBlocks);
    turn.search([self = shared_from_this(), all = std::move(queries)](const Snapshot& snapshot) {
      std::size_t done = 0;
      while (done < all.size() && self->candidates_.size() < kPageSegments)
        self->read_block(snapshot, all[done++]);
      self->is_listed_ = done == all.size() && done < kPageBlocks;
      return Continuation([self](Turn& later) { self->on_blocks_read(later); });
    });
  }

  void read_block(const Snapshot& snapshot, const TagIndex::Query& query) {
    const auto first = query.block * kBlockJobs, last = first + kBlockJobs - 1;
    auto numbers = query.read(snapshot);
    // A job that returns a workflow becomes a root after its add, so only its ID leads to the job.
    if (const auto& root = search_.filter.workflow(); root && numbers) {
      const auto named = JobReader(snapshot).number_of(*root);
      for (const auto number : {root->low(), named.value_or(0)}) {
        if (number >= first && number <= last) numbers->push_back(number);
      }
      if (!named) numbers.reset();
    }
    if (numbers) {
      for (const auto number : *numbers) add_candidate(number);
    } else {
      unindexed_.push_back(query.block);
      for (auto number = first; number <= last; ++number) add_candidate(number);
    }
    (newest_ ? below_ : above_) = newest_ ? first : last;
  }

  void on_blocks_read(Turn& turn) {
    for (const auto block : std::exchange(unindexed_, {})) index_.tags().rebuild(block);
    std::erase_if(candidates_, [this](const auto& one) {
      return !index_.may_match(one.first, search_.filter) &&
             !search_.active_segments.contains(one.first);
    });
    go_on(turn, !candidates_.empty() || !is_listed_);
  }

  void go_on(Turn& turn, const Result<bool>& more) {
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
  Result<bool> read_page(const Snapshot& snapshot) {
    JobReader reader(snapshot);
    page_bytes_ = 0;
    for (auto left = kPageSegments; left > 0 && !candidates_.empty(); --left) {
      const auto at = newest_ ? std::prev(candidates_.end()) : candidates_.begin();
      for (unsigned i = 0; i < kSegmentJobs; ++i) {
        const unsigned slot = newest_ ? kSegmentJobs - 1 - i : i;
        if (!search_.filter.counts() && found_.count >= search_.filter.given().limit) return false;
        if (!at->second[slot]) continue;
        found_.cut = detail_bytes_ >= kDetailBytes;
        if (found_.cut) return false;
        if (page_bytes_ >= kPageBytes || told_bytes_ > search_.most_bytes) return true;
        if (auto good = look_at(reader, job_at(at->first, slot)); !good) return fail(good.error());
        at->second.reset(slot);
      }
      candidates_.erase(at);
    }
    return !candidates_.empty() || !is_listed_;
  }

  // Skips a damaged job, so that the other jobs can be found.
  Result<void> look_at(JobReader& reader, std::uint64_t number) {
    Standing standing;
    BytesView result;
    const auto there =
        reader.segment(segment_of(number)).standing(slot_of(number), standing, result);
    if (!there) return reader.status();
    const Filter& filter = search_.filter;
    if (!*there || !filter.takes_standing(standing, from_) || !horizon_.shows(standing)) return {};
    if (filter.asks_for_contents()) {
      page_bytes_ += kExaminedBytes;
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
  const bool newest_ = search_.filter.given().newest;
  std::map<std::uint64_t, std::bitset<kSegmentJobs>> candidates_;  // The slots, by segment.
  bool is_listed_ = search_.only.has_value();                      // No further candidates follow.
  std::optional<std::uint64_t> last_;  // The last segment that a search without a tag has listed.
  // A search by tag has not yet listed the jobs between these numbers.
  std::uint64_t above_ = search_.filter.query().above, below_ = search_.filter.query().below;
  std::vector<std::uint64_t> unindexed_;  // These blocks have no readable index.
  FoundJobs found_;
  std::size_t told_bytes_ = 0, page_bytes_ = 0, detail_bytes_ = 0;
};

}  // namespace

void search(Turn& turn, SegmentIndex& segments, const ViewContext& from, Search search) {
  std::make_shared<Searching>(segments, from, std::move(search))->next_page(turn, Turn::Sees::kAll);
}

}  // namespace headrace::job
