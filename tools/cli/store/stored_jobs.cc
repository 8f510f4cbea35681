#include "tools/cli/store/stored_jobs.h"

#include <algorithm>
#include <charconv>

#include "core/base/utf8.h"
#include "core/job_store/outcome_rows.h"
#include "core/job_store/upgrade.h"
#include "core/settings/settings_table.h"
#include "core/store/keys.h"
#include "core/store/repair.h"
#include "core/value/value_codec.h"
#include "nodes/storage/identity.h"
#include "nodes/threads/clock.h"

namespace headrace::cli {
namespace {

bool is_bulk_row(BytesView key) {
  using keys::Space;
  return std::ranges::any_of(
      std::array{Space::kPayload, Space::kResult, Space::kPartResult, Space::kLine,
                 Space::kRetained, Space::kEventIds, Space::kUnmatched},
      [&](Space space) { return keys::in_space(key, space); });
}

}  // namespace

// A job's queue follows from its topic and the queues' options.
Result<job::QueueTablePtr> read_stored_queues(const Snapshot& rows) {
  SettingsTable settings;
  if (const auto loaded = settings.load(rows); !loaded) return fail(loaded.error());
  std::vector<job::QueueSpec> queues;
  job::TaskTable tasks;
  for (const auto& [name, setting] : settings.all()) {
    if (name.starts_with(job::kTaskRecords) && setting.value) {
      static_cast<void>(tasks.read(decode_params(*setting.value).value_or(ParamSet{})));
    }
    if (!name.starts_with(job::kQueueRecords) || !setting.value) continue;
    auto& queue = queues.emplace_back(job::QueueSpec{name.substr(job::kQueueRecords.size())});
    // A node ignores an invalid option, too.
    static_cast<void>(read_options(queue, decode_params(*setting.value).value_or(ParamSet{})));
  }
  return std::make_shared<const job::QueueTable>(std::move(queues), std::set<std::string>{},
                                                 std::set<std::string>{}, std::move(tasks));
}

std::vector<std::uint64_t> stored_segments(const Snapshot& rows) {
  std::vector<std::uint64_t> segments;
  const auto cursor = rows.cursor();
  for (cursor->seek(keys::space(keys::Space::kStandings)); cursor->valid(); cursor->next()) {
    const auto row = keys::parse_standings(cursor->key());
    if (!row) break;
    if (segments.empty() || segments.back() != row->segment) segments.push_back(row->segment);
  }
  return segments;
}

NodeId owner_of_directory(const std::filesystem::path& data) {
  std::error_code ignored;
  if (!std::filesystem::exists(data / "identity.key", ignored)) return {};
  const auto identity = runtime::keep_identity(data);
  return identity ? identity->id : NodeId{};
}

Result<StoredJobs> StoredJobs::read(const std::filesystem::path& data) {
  StoredJobs jobs;
  const auto found = survey(data, [&](BytesView key, BytesView value) -> Result<void> {
    if (is_bulk_row(key)) return {};
    WriteBatch batch;
    batch.put(key, value);
    return jobs.store_->write(batch, true);
  });
  if (!found) return fail(found.error());
  const Now now{runtime::mono_now(), runtime::wall_now()};
  const NodeId owner = owner_of_directory(data);
  const auto upgraded = job::upgrade(*jobs.store_, owner, now, [](LogCode, const std::string&) {});
  if (!upgraded) return fail(upgraded.error());
  const auto queues = jobs.store_->snapshot().and_then([&](const std::unique_ptr<Snapshot>& rows) {
    return jobs.count_finished_parts(*rows).and_then([&] { return read_stored_queues(*rows); });
  });
  if (!queues) return fail(queues.error());
  jobs.from_ = {owner, now.wall, now.wall.time_since_epoch(), *queues};
  jobs.sound_ = found->sound();
  return jobs;
}

// The record of a parent has these counts only after its wait has ended.
Result<void> StoredJobs::count_finished_parts(const Snapshot& rows) {
  const auto count = [this](const JobId& key, const PartOutcome& outcome, bool) {
    JobParts& parts = finished_parts_[key];
    if (outcome.rank().is_final)
      ++(outcome.rank().succeeded ? parts.succeeded : parts.unsuccessful);
  };
  return job::each_outcome(rows, count).map([](std::uint64_t) {});
}

Result<void> StoredJobs::walk(const job::Filter& filter,
                              const std::function<bool(job::JobReader&, job::Job&)>& use) const {
  const auto rows = store_->snapshot();
  if (!rows) return fail(rows.error());
  const bool newest = filter.given().newest;
  auto segments = stored_segments(**rows);
  if (newest) std::ranges::reverse(segments);
  job::JobReader reader(**rows);
  for (const auto segment : segments) {
    for (unsigned i = 0; i < job::kSegmentJobs; ++i) {
      job::Job one;
      BytesView result;
      const auto slot = newest ? job::kSegmentJobs - 1 - i : i;
      // A damaged row hides its jobs, and sound() reports that.
      if (!reader.segment(segment).standing(slot, one, result).value_or(false)) continue;
      if (!filter.takes_standing(one, from_) || !job::RetentionCutoff{}.shows(one)) continue;
      one.result = result;
      if (!reader.contents(one) || !filter.takes_topic(one.topic)) continue;
      if (filter.takes_contents(one, from_) && !use(reader, one)) return {};
    }
  }
  return {};
}

Result<JobPage> StoredJobs::search(const JobFilter& filter) const {
  JobQuery query{.detail = JobQuery::Detail::kAll};
  if (!filter.after.empty()) {  // The cursor is the number of the last job that was listed.
    const char* end = filter.after.data() + filter.after.size();
    const auto read =
        std::from_chars(filter.after.data(), end, filter.newest ? query.below : query.above);
    if (read.ec != std::errc{} || read.ptr != end) {
      return fail(Code::kInvalid, "invalid cursor " + shown(filter.after) +
                                      "; use the cursor that a list of this directory has printed");
    }
  }
  const auto compiled = job::Filter::make(filter, query);
  if (!compiled) return fail(compiled.error());
  JobPage page;
  const auto walked = walk(*compiled, [&](job::JobReader& reader, job::Job& one) {
    if (page.jobs.size() >= filter.limit) {
      if (!page.jobs.empty()) page.cursor = std::to_string(page.jobs.back().number);
      return false;
    }
    const bool whole = reader.errors(one) && reader.notes(one) && reader.result(one);
    page.jobs.push_back(job::to_listed(one, from_, query.detail));
    JobInfo& info = page.jobs.back();
    if (!whole) info.result.reset();
    if (one.waits() && info.parts && finished_parts_.contains(one.wait->key)) {
      const JobParts& finished = finished_parts_.at(one.wait->key);
      info.parts = {info.parts->total, finished.succeeded, finished.unsuccessful};
    }
    return true;
  });
  if (!walked) return fail(walked.error());
  return page;
}

Result<void> StoredJobs::each(const std::function<void(const job::Job&)>& use) const {
  return job::Filter::make({}, {.detail = JobQuery::Detail::kBrief})
      .and_then([&](const job::Filter& all) {
        return walk(all, [&](job::JobReader&, const job::Job& one) {
          use(one);
          return true;
        });
      });
}

}  // namespace headrace::cli
