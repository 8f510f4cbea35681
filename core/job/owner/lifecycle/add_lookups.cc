#include "core/base/check.h"
#include "core/job/owner/lifecycle/job_admission.h"

namespace headrace::job {

void JobAdmission::add(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
                       Origin from, ExtraRows extra_rows) {
  Pending add{{std::move(jobs), from.adder, 0, std::move(extra_rows)},
              std::move(done),
              may_repeat,
              from.line};
  begin(turn, add);
}

void JobAdmission::add_joined(Turn& turn, std::vector<NewJob> jobs, bool may_repeat, Admitted done,
                              Origin from) {
  Pending add{{std::move(jobs), from.adder}, std::move(done), may_repeat, from.line};
  add.joined = true;
  begin(turn, add);
}

void JobAdmission::begin(Turn& turn, Pending& add) {
  HEADRACE_CHECK(!add.jobs.empty());
  choose_lookups(turn, add);
  if (add.to_look_up.empty() && !lines_.contains(add.line)) return answer(turn, add);
  const auto waiting = std::make_shared<Pending>(std::move(add));
  lines_[waiting->line].push_back(waiting);
  if (!waiting->to_look_up.empty()) look_up(waiting);
}

void JobAdmission::choose_lookups(Turn& turn, Pending& add) {
  CallerIds& ids = storage_.caller_ids();
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    if (!id) continue;
    const bool made_here = storage_.numbers().number_in(*id) != 0;
    if (made_here || (!ids.series().is_new(*id) && (add.may_repeat || ids.may_be_recent(*id))))
      add.to_look_up.push_back(i);
  }
  if (!add.to_look_up.empty() && continues_series(add))
    ids.series().follow(turn, *add.jobs.front().id);
}

// Whether the caller seems to number its jobs. Random IDs are not worth the read of a series.
bool JobAdmission::continues_series(const AddRequest& add) const {
  const auto& id = add.jobs.front().id;
  if (!id) return false;
  if (add.jobs.size() > 1 && add.jobs[1].id) return add.jobs[1].id->high() == id->high();
  return storage_.caller_ids().may_be_recent(JobId::from_halves(id->high(), id->low() - 1));
}

void JobAdmission::look_up(const std::shared_ptr<Pending>& add) {
  add->began = storage_.caller_ids().now();
  for (const auto& job : add->jobs) {
    if (job.id) storage_.caller_ids().begin_lookup(*job.id);
  }
  for (const auto i : add->to_look_up) {
    const auto read = [this, add, i](Turn& turn, const Result<Lookups::Found>& found) {
      if (!found) add->good = add->refuse(i, found.error());
      if (add->good && found && found->job) {
        add->known.insert(i);
        if (auto same = check_repeat(add->jobs[i], *found->job); !same)
          add->good = add->refuse(i, same.error());
      }
      if (i != add->to_look_up.back()) return;
      add->to_look_up.clear();
      advance_line(turn, add->line);
    };
    storage_.look_up(*add->jobs[i].id, read);
  }
}

// Answers the adds at the front of a line, up to the first one that waits for the store.
void JobAdmission::advance_line(Turn& turn, std::uint64_t line) {
  for (auto at = lines_.find(line); at != lines_.end(); at = lines_.find(line)) {
    const auto add = at->second.front();
    if (!add->to_look_up.empty()) return;
    // Its IDs may have been added while it waited.
    add->began ? end_lookups(*add) : choose_lookups(turn, *add);
    if (!add->to_look_up.empty()) return look_up(add);
    at->second.pop_front();
    if (at->second.empty()) lines_.erase(at);
    add->good ? answer(turn, *add) : add->done(fail(add->good.error()));
  }
}

void JobAdmission::end_lookups(Pending& add) {
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    const auto& id = add.jobs[i].id;
    const bool added_meanwhile = id && storage_.caller_ids().end_lookup(*id, *add.began);
    if (added_meanwhile && add.good && !add.known.contains(i)) add.to_look_up.push_back(i);
  }
}

void JobAdmission::answer(Turn& turn, Pending& add) {
  const auto first = storage_.next_number();
  const bool alone = !add.extra_rows;
  auto added = admit(turn, std::move(static_cast<AddRequest&>(add)));
  const bool created = storage_.next_number() != first;
  if (created && alone && added->ids.size() == 1) sender_.on_single_add(first);
  // Without a commit in this turn, the answer would have to wait for some later sync.
  if (added && (!added->existing.empty() || added->repeats > 0)) storage_.journal().touch();
  storage_.journal().cut(turn);
  add.done(std::move(added));
}

}  // namespace headrace::job
