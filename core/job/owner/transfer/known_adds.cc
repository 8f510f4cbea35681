#include "core/job/owner/transfer/known_adds.h"

#include "core/job_store/ids/tombstones.h"

namespace headrace::job {
namespace {

// Collects the outcomes of several lookups.
template <typename T>
struct LookupRound {
  KnownAdds::Done<T> done;
  std::size_t open = 0;
  Result<T> result{};

  void close_one(Turn& turn) {
    if (--open == 0) done(turn, std::move(result));
  }
};

// Lowers `page.next` to the first unfinished job of the segment. A damaged job is left out.
Result<void> list_ids_of(JobReader& reader, std::uint64_t segment, std::uint64_t from,
                         const NodeId& successor, bool with_unfinished, KnownAdds::Page& page) {
  Result<void> good;
  reader.segment(segment).each([&](const Standing& standing, BytesView tail) {
    if (standing.number < from || standing.number >= page.next) return;
    if (!with_unfinished && !is_terminal(standing.state)) return void(page.next = standing.number);
    // The successor has got this job itself, together with its ID.
    if (standing.extended->travel.went_to == successor) return;
    Job job;
    static_cast<Standing&>(job) = standing;
    if (job.purged) return page.ids.push_back({JobId::from_raw(tail), fingerprint(job)});
    // Only an ID that a caller has chosen can be added again.
    if (!job.foreign_id) return;
    if (const auto topic = reader.topic(job); !topic) good = fail(topic.error());
    if (!good || !reader.contents(job)) return;
    if (!is_terminal(job.state)) return page.unfinished.push_back(hash_of_key(job.id.raw()));
    page.ids.push_back({job.id, fingerprint(job)});
  });
  return good ? reader.status() : good;
}

Result<KnownAdds::Page> list_ids(const Snapshot& store, std::uint64_t from, std::uint64_t end,
                                 const NodeId& successor, bool with_unfinished) {
  KnownAdds::Page page{.next = end};
  JobReader reader(store);
  const auto cursor = store.cursor();
  for (auto left = limits::kParcelJobs / kSegmentJobs; left > 0; --left) {
    cursor->seek(keys::standings({segment_of(from), UINT64_MAX}));
    if (auto read = cursor->status(); !read) return fail(read.error());
    const auto row = cursor->valid() ? keys::parse_standings(cursor->key()) : std::nullopt;
    if (!row) return page;
    if (auto read = list_ids_of(reader, row->segment, from, successor, with_unfinished, page);
        !read)
      return fail(read.error());
    from = job_at(row->segment + 1, 0);
    if (from >= page.next) return page;
  }
  page.next = from;
  page.has_more = true;
  return page;
}

}  // namespace

void KnownAdds::find(Turn& turn, const std::vector<call::FindAdds::Question>& jobs,
                     Done<call::FindAdds::Found> done) {
  using Round = LookupRound<call::FindAdds::Found>;
  const auto round = std::make_shared<Round>(Round{std::move(done), 1});
  for (const auto& [id, key, until_started] : jobs) {
    const auto index = round->result->matches.size();
    auto& match = round->result->matches.emplace_back();
    const auto holder = storage_.unique_keys().find(key, turn);
    // See OutgoingJobs::may_have_started().
    if (holder && !(until_started && outgoing_.contains(holder->number)))
      match.key_holder = holder->id;
    if (!id) continue;
    ++round->open;
    storage_.look_up(*id, [round, index](Turn& later, const Result<Lookups::Found>& found) {
      if (!found) round->result = fail(found.error());
      if (round->result && found->job) {
        round->result->matches[index].has_id = true;
        round->result->matches[index].fingerprint = fingerprint(*found->job);
      }
      round->close_one(later);
    });
  }
  round->close_one(turn);
}

void KnownAdds::list(Turn& turn, std::uint64_t from, const NodeId& successor, bool with_unfinished,
                     Done<Page> done) {
  turn.search([from, end = storage_.next_number(), successor, with_unfinished,
               done = std::move(done)](const Snapshot& store) -> Continuation {
    return [done, page = list_ids(store, from, end, successor, with_unfinished)](Turn& later) {
      done(later, page);
    };
  });
}

void KnownAdds::keep(Turn& turn, const NodeId& sender, const Entries& ids, Done<void> done) {
  // The sender retires on this answer, so the IDs must be on disk first.
  using Round = LookupRound<void>;
  const auto sync = [this, done = std::move(done)](Turn& later, Result<void> good) {
    later.batch(Level::kDisk);
    storage_.journal().touch();
    done(later, std::move(good));
  };
  const auto round = std::make_shared<Round>(Round{sync, ids.size() + 1});
  // Any other record of the ID lasts long enough, and must stay in the index.
  const auto is_replaced = [sender](const Job& here) {
    return here.extended->moved &&
           (!has_moved_away(here) || here.extended->travel.went_to == sender);
  };
  for (const auto& entry : ids) {
    storage_.caller_ids().begin_lookup(entry.id);
    storage_.look_up(
        entry.id, [this, round, entry, is_replaced, began = storage_.caller_ids().now()](
                      Turn& later, const Result<Lookups::Found>& found) {
          const bool added_meanwhile = storage_.caller_ids().end_lookup(entry.id, began);
          if (!found) round->result = fail(found.error());
          // The lookup cannot have seen a job that was added since, and a tombstone would hide that
          // job.
          if (found && !added_meanwhile && (!found->job || is_replaced(*found->job)))
            store_id(later, entry);
          round->close_one(later);
        });
  }
  round->close_one(turn);
}

bool KnownAdds::has_inherited_keys(std::uint64_t number) const {
  return storage_.unique_keys().has_keys_below(number) || storage_.unique_keys().has_asked_keys();
}

// The record is a tombstone that names no node. So a failed job can still arrive under its ID.
void KnownAdds::store_id(Turn& turn, const call::KeepIds::Entry& entry) {
  Job job;
  job.id = entry.id;
  job.number = storage_.numbers().take(turn, Numbering::kJobs);
  job.state = JobState::kDropped;
  job.foreign_id = job.purged = true;
  job.extended.edit().moved = true;
  job.extended.edit().travel.fingerprint = entry.fingerprint;
  storage_.journal().segments().arrived(job.id);
  storage_.caller_ids().added(job.id);
  storage_.journal().add_tombstone(turn, job);
}

}  // namespace headrace::job
