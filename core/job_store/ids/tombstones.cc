#include "core/job_store/ids/tombstones.h"

#include "core/call/job/task_params.h"

namespace headrace::job {

// 32-bit FNV-1a.
std::uint32_t fingerprint(std::string_view topic, BytesView params, std::uint64_t payload_bytes,
                          BytesView content_digest) {
  std::uint32_t hash = 2'166'136'261;
  const auto size = std::to_string(payload_bytes).append(content_digest);
  const Bytes bare = without_metadata(params);
  for (const std::string_view part : {topic, std::string_view(bare), std::string_view(size)}) {
    for (const char byte : part) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 16'777'619U;
    hash *= 16'777'619U;  // a zero byte ends each part
  }
  return hash;
}

std::uint32_t fingerprint(const Job& job) {
  return job.purged
             ? job.extended->travel.fingerprint
             : fingerprint(job.topic, job.params, job.payload_bytes, job.extras->content_digest);
}

bool has_fingerprint(const JobContent& content, std::uint32_t known) {
  const auto with = [&](BytesView digest) {
    return fingerprint(content.topic, content.params, content.payload_bytes, digest);
  };
  return known == with(content.content_digest) || known == with({});
}

bool have_same_content(const Job& a, const Job& b) {
  if (a.purged && b.purged) return fingerprint(a) == fingerprint(b);
  if (a.purged) return has_fingerprint(content_of(b), fingerprint(a));
  if (b.purged) return has_fingerprint(content_of(a), fingerprint(b));
  JobContent content = content_of(a);
  content.request_digest = {};  // Both jobs were accepted, so other options make no second job.
  // The stored jobs of release 0.6 have no digests, and their parts did not count.
  if (content.content_digest.empty() && b.extras->content_digest.empty()) content.parts.reset();
  return content.matches(content_of(b));
}

Job id_standing(const Job& finished) {
  Job kept;
  kept.id = finished.id;
  kept.number = finished.number;
  kept.row = finished.row;
  kept.state = finished.state;
  kept.stamp = finished.stamp;
  kept.purged = true;
  if (finished.extended->moved) kept.extended.edit().moved = true;
  if (finished.extended->id_from_tenant) kept.extended.edit().id_from_tenant = true;
  if (!finished.extended->moved || has_moved_away(finished) || finished.purged ||
      finished.extended->id_from_tenant)
    kept.extended.edit().travel = {finished.extended->travel.went_to, fingerprint(finished)};
  return kept;
}

Result<std::vector<Job>> read_moved_away(const Snapshot& store,
                                         const std::vector<std::uint64_t>& segments) {
  JobReader reader(store);
  std::vector<Job> jobs;
  for (const auto segment : segments) {
    reader.segment(segment).each([&](const Standing& standing, BytesView tail) {
      if (!has_moved_away(standing)) return;
      Job& job = jobs.emplace_back();
      static_cast<Standing&>(job) = standing;
      if (job.purged) job.id = JobId::from_raw(tail);
    });
    if (auto read = reader.status(); !read) return fail(read.error());
  }
  return jobs;
}

// Every job that came from another owner has a row under its id, and that row names the latest stay
// of the job here. So tombstones that count always point forward in time, and never form a cycle.
Result<std::vector<std::size_t>> find_remembered(const Snapshot& store,
                                                 const std::vector<JobId>& ids, bool tombstones) {
  JobReader reader(store);
  std::vector<std::size_t> remembered;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const auto number = reader.number_of(ids[i]);
    if (!number) return fail(number.error());
    if (*number == 0) continue;
    if (!tombstones) {
      const auto job = reader.standing(*number);
      if (!job) return fail(job.error());
      if (!*job || (*job)->extended->moved) continue;
    }
    remembered.push_back(i);
  }
  return remembered;
}

void TombstoneTimes::add(std::uint64_t segment, StoreTime due) {
  if (segments_.insert(segment).second) by_time_.emplace(due, segment);
}

std::vector<std::uint64_t> TombstoneTimes::take_due(StoreTime now, std::size_t most) {
  std::vector<std::uint64_t> due;
  while (due.size() < most && next_due() <= now) {
    due.push_back(by_time_.extract(by_time_.begin()).value().second);
    segments_.erase(due.back());
  }
  return due;
}

}  // namespace headrace::job
