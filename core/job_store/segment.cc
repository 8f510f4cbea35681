#include "core/job_store/segment.h"

#include <bitset>

#include "core/call/fields.h"
#include "core/job_store/rows.h"

namespace headrace::job {
namespace {

std::string part_of(const char* what, const Job& job) {
  return std::string("the ") + what + " of job " + std::to_string(job.number);
}

Result<void> read_pieces(const Snapshot& snapshot, const keys::Key& first, std::uint64_t size,
                         const std::string& what, Bytes& into) {
  Bytes whole;
  whole.reserve(size);
  for (unsigned piece = 0; whole.size() < size; ++piece) {
    const auto sealed = snapshot.get(keys::piece(first, piece));
    if (!sealed) return fail(sealed.error());
    const auto body = body_of(*sealed ? **sealed : BytesView{}).rest();
    if (body.empty() || body.size() > size - whole.size())
      return fail(Code::kNotFound, damaged(what).value().message);
    whole.append(body);
  }
  into = std::move(whole);
  return {};
}

}  // namespace

void Segment::found_damaged() {
  fault_ = damaged("a stored record of jobs " + std::to_string(job_at(number_, 0)) + " to " +
                   std::to_string(job_at(number_, kSegmentJobs - 1)))
               .value();
}

void Segment::read_row() {
  if (!serials_.empty()) at_.next();
  over_ = true;
  // LevelDB continues after a block that it cannot read.
  if (auto status = at_.status(); !status) {
    fault_ = status.error();
    return;
  }
  const auto key = at_.valid() ? keys::parse_standings(at_.key()) : std::nullopt;
  if (!key || key->segment != number_) return;
  const auto opened = record::open(at_.value());
  if (!opened) return found_damaged();
  wire::Reader in(rows_.emplace_back(opened->body));
  const bool oldest = in.boolean();
  std::bitset<kSegmentJobs> here;
  const bool whole = each_entry(in, [&](unsigned slot, BytesView entry) {
    if (!entries_[slot].empty() && !here[slot]) return;
    entries_[slot] = entry;
    here[slot] = true;
  });
  if (!whole) return found_damaged();
  serials_.push_back(key->serial);
  over_ = oldest;
}

Result<bool> Segment::standing(unsigned slot, Standing& standing, BytesView& tail) {
  while (entries_[slot].empty() && !over_) read_row();
  if (!entries_[slot].empty()) {
    standing.number = job_at(number_, slot);
    if (decode_standing(entries_[slot], standing, tail)) return true;
    found_damaged();
  }
  if (fault_) return fail(*fault_);
  return false;
}

void Segment::each(const std::function<void(const Standing&, BytesView)>& use) {
  while (!over_) read_row();
  for (unsigned slot = 0; slot < kSegmentJobs; ++slot) {
    if (entries_[slot].empty()) continue;
    Standing one;
    BytesView tail;
    if (standing(slot, one, tail)) use(one, tail);
  }
}

Segment& JobReader::segment(std::uint64_t number) {
  if (segment_ && segment_->number() == number) return *segment_;
  // A failed cursor stays failed.
  if (!cursor_ || !cursor_->status()) cursor_ = snapshot_.cursor();
  cursor_->seek(keys::standings({number, UINT64_MAX}));
  return segment_.emplace(*cursor_, number);
}

Result<JobPtr> JobReader::standing(std::uint64_t number) {
  auto job = std::make_shared<Job>();
  BytesView tail;
  const auto there = segment(segment_of(number)).standing(slot_of(number), *job, tail);
  if (!there) return fail(there.error());
  if (!*there) return nullptr;
  if (job->purged) {
    job->id = JobId::from_raw(tail);
  } else {
    job->result = tail;
  }
  return job;
}

Result<JobPtr> JobReader::job(std::uint64_t number) {
  auto job = standing(number);
  if (!job || !*job || (*job)->purged) return job;
  if (auto read = contents(**job); !read) return fail(read.error());
  if (auto read = errors(**job); !read) return fail(read.error());
  if (auto read = notes(**job); !read) return fail(read.error());
  return job;
}

Result<std::uint64_t> JobReader::number_of(const JobId& id) const {
  const auto body = read_body(snapshot_, keys::job_id(id));
  if (!body) return fail(body.error());
  return *body ? wire::Reader(**body).u64() : 0;
}

// Uses a cursor, because each get() that has to search several tables makes LevelDB compact sooner.
Result<std::optional<Bytes>> JobReader::seek_row(BytesView key, bool follows) {
  if (!rows_) rows_ = snapshot_.cursor();
  if (follows && rows_->valid()) rows_->next();  // Cheaper than a seek into a table of each level.
  if (!rows_->valid() || rows_->key() != key) rows_->seek(key);
  if (rows_->valid() && rows_->key() == key && rows_->status()) return Bytes(rows_->value());
  return snapshot_.get(key);
}

// Empty if its row is missing or damaged.
Result<BytesView> JobReader::entry_of(const Standing& job) {
  const auto first = job_at(segment_of(job.number), job.row);
  if (row_ != first) {
    const bool follows = row_ && segment_of(*row_) == segment_of(first - 1) &&
                         !contents_[slot_of(first - 1)].empty();
    auto sealed = seek_row(keys::contents(first), follows);
    if (!sealed) return fail(sealed.error());
    row_ = first;
    row_bytes_ = std::move(*sealed).value_or(Bytes{});
    contents_ = {};
    each_entry(body_of(row_bytes_),
               [&](unsigned slot, BytesView entry) { contents_[slot] = entry; });
  }
  return contents_[slot_of(job.number)];
}

Result<std::optional<std::string_view>> JobReader::topic(const Standing& job) {
  return entry_of(job).map(topic_in_contents);
}

Result<void> JobReader::contents(Job& job) {
  const auto entry = entry_of(job);
  if (!entry) return fail(entry.error());
  if (!decode_contents(*entry, job)) return damaged(part_of("record", job));
  return {};
}

Result<void> JobReader::errors(Job& job) const {
  if (!job.erred) return {};
  const auto sealed = snapshot_.get(keys::errors(job.number));
  if (!sealed) return fail(sealed.error());
  const auto opened = record::open(*sealed ? **sealed : BytesView{});
  // The job can run and finish without its errors.
  if (!opened || !decode_errors(opened->body, job)) {
    job.damaged = true;
    job.error = damaged("the error history of this job").value().message;
  }
  return {};
}

Result<void> JobReader::notes(Job& job) const {
  if (!job.extended->noted) return {};
  const auto sealed = snapshot_.get(keys::notes(job.number));
  if (!sealed) return fail(sealed.error());
  if (!call::from_bytes(body_of(*sealed ? **sealed : BytesView{}).rest(), job.notes.edit())) {
    job.damaged = true;
    job.notes.edit() = {
        .log = {damaged("the log, progress and checkpoint data of this job").value().message}};
  }
  return {};
}

Result<void> JobReader::payload(Job& job) const {
  if (!job.payload_apart()) return {};
  return read_pieces(snapshot_, keys::payload(job.number), job.payload_bytes,
                     part_of("payload", job), job.payload);
}

Result<void> JobReader::result(Job& job) const {
  if (!job.result_apart()) return {};
  return read_pieces(snapshot_, keys::result(job.number), job.result_bytes, part_of("result", job),
                     job.result);
}

}  // namespace headrace::job
