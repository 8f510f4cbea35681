#include "core/job_store/tag_index.h"

#include <bit>

#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/job_store/rows.h"
#include "headrace/workflow.h"

namespace headrace::job {
namespace {

constexpr std::size_t kIndexedBytesAtOnce = 128 << 10;  // About 2,000 small jobs.
constexpr std::chrono::minutes kShrinkIndexAfter{1};    // Most blocks are empty by then.

keys::Key block_key(std::uint64_t block) { return keys::Key(keys::Space::kTagIndex).u64(block); }
keys::Key bucket_key(std::uint64_t block, unsigned bucket) {
  return block_key(block).u8(static_cast<std::uint8_t>(bucket));
}

// The highest bit tells a hash from the other numbers of a row.
TagHash stored_hash(BytesView bytes) {
  const std::uint64_t hash = wire::cluster_hash(bytes);
  return static_cast<TagHash>(hash ^ hash >> 32) | 1U << 31;
}

}  // namespace

TagHash hash_of_tag(std::string_view tag) {
  if (!tag.starts_with(kWorkflowTag)) return stored_hash(tag);
  const auto root = JobId::parse(tag.substr(kWorkflowTag.size()));
  return stored_hash(root ? root->raw() : tag);
}

void TagIndex::Rows::add(const Job& job) {
  const auto put = [&](TagHash tag) {
    Bucket& bucket = buckets[tag % kBuckets];
    wire::Writer out(bucket.body);
    if (std::exchange(bucket.tag, tag) != tag) out.u64(tag);
    out.u64((job.number - std::exchange(bucket.job, job.number)) % kBlockJobs);
  };
  for (const auto& tag : job.extras->tags) put(hash_of_tag(tag));
  // A search finds a root without a link by its ID, but a tenant's job can lose the row of its ID.
  if (!job.link && job.adder.names->tenant.empty()) return;
  if (root_hash == 0 || root != job.root()) {
    root = job.root();
    root_hash = stored_hash(root.raw());
  }
  put(root_hash);
}

void TagIndex::Rows::write(Turn& turn, std::uint64_t block) const {
  std::uint64_t used = 0;
  for (unsigned bucket = 0; bucket < kBuckets; ++bucket) {
    const Bytes& body = buckets[bucket].body;
    WriteBatch& batch = turn.batch_with_room(Level::kOs, body.size());
    body.empty() ? batch.erase(bucket_key(block, bucket))
                 : record::put(batch, bucket_key(block, bucket), kRecordVersion, body);
    if (!body.empty()) used |= 1ULL << bucket;
  }
  put_number(turn.batch(Level::kOs), block_key(block), used);
}

void TagIndex::erase(Turn& turn, std::uint64_t block) {
  WriteBatch& batch = turn.batch_with_room(Level::kOs, 0);
  batch.erase(block_key(block));
  for (unsigned bucket = 0; bucket < kBuckets; ++bucket) batch.erase(bucket_key(block, bucket));
}

std::optional<std::vector<std::uint64_t>> TagIndex::Query::read(const Snapshot& snapshot) const {
  std::vector<std::uint64_t> jobs;
  auto body = unwritten;
  if (!body) {
    const auto head = read_body(snapshot, block_key(block)).value_or(std::nullopt);
    if (!head) return std::nullopt;
    if (wire::Reader in(*head); (in.u64() >> tag % kBuckets & 1) == 0 && in.ok()) return jobs;
    body = read_body(snapshot, bucket_key(block, tag % kBuckets)).value_or(std::nullopt);
    if (!body) return std::nullopt;
  }
  wire::Reader in(*body);
  for (std::uint64_t current = 0, offset = 0; in.ok() && !in.at_end();) {
    if (const auto value = in.u64(); value >= kBlockJobs) {
      current = value;
    } else {
      offset = (offset + value) % kBlockJobs;
      if (current == tag) jobs.push_back(block * kBlockJobs + offset);
    }
  }
  return in.ok() ? std::optional(std::move(jobs)) : std::nullopt;
}

// A single segment is scanned quickly, so such a block gets its rows only after a search.
void TagIndex::open(Turn& turn, const Snapshot& snapshot) {
  for (const auto& [block, segments] : segments_) {
    if (segments > 1) to_build_.insert(block);
  }
  const auto at = snapshot.cursor();
  at->seek(block_key(0));
  while (at->valid() && keys::in_space(at->key(), keys::Space::kTagIndex)) {
    const auto block = keys::KeyReader(at->key(), keys::Space::kTagIndex).u64();
    if (!segments_.contains(block)) erase(turn, block);  // An earlier release has erased the jobs.
    if (at->key() == block_key(block).view()) to_build_.erase(block);
    at->key() < block_key(block + 1).view() ? at->seek(block_key(block + 1)) : at->next();
  }
}

void TagIndex::on_segment_erased(Turn& turn, std::uint64_t segment) {
  const auto block = segment / kBlockSegments;
  const auto left = --segments_.at(block);
  if (std::has_single_bit(left)) to_shrink_.try_emplace(block, turn.mono + kShrinkIndexAfter);
  if (left > 0) return;
  segments_.erase(block);
  to_build_.erase(block);
  to_shrink_.erase(block);
  if (unwritten_.erase(block) == 0) erase(turn, block);
}

void TagIndex::add(const Job& job) {
  HEADRACE_CHECK(job.number / kBlockJobs >= open_block_);
  Rows& rows = unwritten_[job.number / kBlockJobs];
  if (job.extras || job.link || job.adder.names) rows.add(job);
}

std::vector<TagIndex::Query> TagIndex::queries(TagHash tag, std::uint64_t above,
                                               std::uint64_t below, bool newest,
                                               std::size_t most) const {
  std::vector<Query> queries;
  if (above >= below) return queries;
  auto from = segments_.lower_bound((above + 1) / kBlockJobs);
  auto to = segments_.upper_bound((below - 1) / kBlockJobs);
  while (from != to && queries.size() < most) {
    Query& query = queries.emplace_back(Query{tag, (newest ? --to : from++)->first});
    if (const auto rows = unwritten_.find(query.block); rows != unwritten_.end())
      query.unwritten = rows->second.buckets[tag % kBuckets].body;
  }
  return queries;
}

void TagIndex::rebuild(std::uint64_t block) {
  if (block < open_block_ && segments_.contains(block)) to_build_.insert(block);
}

void TagIndex::end_turn(Turn& turn, std::uint64_t next_job) {
  open_block_ = next_job / kBlockJobs;
  for (auto at = unwritten_.begin(); at != unwritten_.end() && at->first < open_block_;
       at = unwritten_.erase(at))
    at->second.write(turn, at->first);
  while (next_timer(turn.mono) <= turn.mono) {
    to_build_.empty() ? rebuild(to_shrink_.extract(to_shrink_.begin()).key())
                      : build(turn, *to_build_.rbegin() * kBlockJobs, std::make_shared<Rows>());
  }
}

MonoTime TagIndex::next_timer(MonoTime now) const {
  if (is_building_ || !has_room_) return kNever;
  if (!to_build_.empty()) return now;
  return to_shrink_.empty() ? kNever : to_shrink_.begin()->second;
}

// A block with an unreadable job gets no rows, because another replica may be able to read the job.
void TagIndex::build(Turn& turn, std::uint64_t from, const std::shared_ptr<Rows>& rows) {
  is_building_ = true;
  turn.search([this, from, rows](const Snapshot& snapshot) -> Continuation {
    const auto block = from / kBlockJobs;
    const auto at = snapshot.cursor();
    const auto row = [&] { return at->valid() ? keys::parse_contents(at->key()) : std::nullopt; };
    const auto has_more = [&] { return row() && *row() / kBlockJobs == block; };
    bool good = true;
    at->seek(keys::contents(from));
    for (std::size_t bytes = 0; has_more() && bytes < kIndexedBytesAtOnce; at->next()) {
      const auto segment = segment_of(*row());
      const auto body = body_of(at->value());
      bytes += at->value().size();
      const bool is_whole = each_entry(body, [&](unsigned slot, BytesView entry) {
        Job job;
        job.number = job_at(segment, slot);
        good &= decode_contents(entry, job);
        rows->add(job);
      });
      good &= is_whole && !body.at_end();
    }
    good &= at->status().has_value();
    return [this, block, rows, good, next = has_more() ? row() : std::nullopt](Turn& later) {
      if (good && next) return build(later, *next, rows);
      is_building_ = false;
      if (to_build_.erase(block) > 0 && good) rows->write(later, block);
    };
  });
}

void TagIndex::invariants(const std::map<std::uint64_t, std::size_t>& segments) const {
  HEADRACE_INVARIANT(segments == segments_, "The tag index knows each block that has jobs.");
  for (const auto& [block, rows] : unwritten_) {
    HEADRACE_INVARIANT(block >= open_block_ && segments_.contains(block),
                       "A block is written as soon as no job can be added to it.");
  }
  for (const auto block : to_build_) {
    HEADRACE_INVARIANT(block < open_block_ && segments_.contains(block),
                       "Rows are built only for a block that has jobs, and can get no more.");
  }
  for (const auto& [block, due] : to_shrink_)
    HEADRACE_INVARIANT(segments_.contains(block), "An erased block is not built again.");
}

}  // namespace headrace::job
