#include "tools/sim/workflows/workflow_programs.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/engine/workflow/wait_auditor.h"

namespace headrace::sim {
namespace {

constexpr Millis kAttendEvery{400};
constexpr std::chrono::hours kWorkflowsFinishWithin{3};
constexpr std::chrono::minutes kOutcomesArriveWithin{1};

// Returns false if `holds` is still false after `patience`.
bool run_until_holds(EventQueue& events, Nanos patience, const std::function<bool()>& holds) {
  for (const MonoTime latest = events.now() + patience; !holds();) {
    if (events.now() >= latest) return false;
    events.run_until(events.now() + std::chrono::seconds{2});
  }
  return true;
}

}  // namespace

WorkflowPrograms::WorkflowPrograms(const Surroundings& world, const Scenario& scenario,
                                   const std::vector<std::unique_ptr<Machine>>& machines)
    : world_(world), scenario_(scenario), machines_(machines) {
  const bool clocks_agree = world_.random.chance(0.5);
  ledger_.skew = Millis{clocks_agree ? 5 : 10'005};
  for (const auto& one : machines_) {
    one->set_program(*this);
    if (clocks_agree) one->set_clock(-one->plan().clock_offset);
  }
}

// --- The programs that add workflows.

void WorkflowPrograms::plan() {
  Random& random = world_.random;
  for (unsigned i = 0; i < scenario_.workflows; ++i) {
    const bool twice = scenario_.moves > 0 && random.chance(0.25);
    const Tag root = plans_.plan_workflow(twice, scenario_.operations == 0);
    const MonoTime added =
        world_.events.now() + Millis{random.between(0, Millis{scenario_.span}.count() * 4 / 5)};
    for (unsigned add = 0; add < (twice ? 2 : 1); ++add) {
      Submission& workflow = workflows_.emplace_back(Submission{root, choose_adder()});
      workflow.retry_steps = random.chance(0.7) ? 8 : 0;
      world_.events.at(added + Millis{add * random.below(random.chance(0.5) ? 10 : 3000)},
                       [this, &workflow] { attend(workflow); });
    }
    while (!twice && random.chance(0.7)) plan_operation(workflows_.back(), added);
    if (!twice && scenario_.filter_stops > 0 && random.chance(scenario_.filter_stops))
      filter_stops_.plan(root, added);
  }
}

// A node that chooses its owner by itself may choose another one for a repeated add.
MachineNumber WorkflowPrograms::choose_adder() {
  for (;;) {
    const auto number = static_cast<MachineNumber>(
        world_.random.between(scenario_.first_program(), scenario_.nodes - 1));
    const MachinePlan& plan = machines_[number]->plan();
    if (plan.has_store || !plan.owner.empty()) return number;
  }
}

void WorkflowPrograms::plan_operation(const Submission& workflow, MonoTime added) {
  Random& random = world_.random;
  const auto members = plans_.members(workflow.root);
  const Tag one = members[random.below(members.size())];
  const MonoTime when = added + Millis{random.between(0, random.chance(0.5) ? 500 : 4000)};
  const call::ConfirmStops by_tag{.owner = machines_[random.below(scenario_.owners)]->id(),
                                  .roots = {*world_.ledger.job(workflow.root).plan.id},
                                  .by_tag = true};
  switch (random.below(6)) {
    case 0: return world_.events.at(when, [=, this] { operator_.stop_job(members.front()); });
    case 1:
    case 2: return world_.events.at(when, [this, one] { operator_.stop_job(one); });
    case 3: return world_.events.at(when, [=, this] { operator_.confirm(by_tag, when); });
    default:
      world_.events.at(when, [this, members] {
        for (const Tag tag : members) {
          if (world_.random.chance(0.7)) operator_.retry_job(tag, world_.random.chance(0.5));
        }
      });
  }
}

// Adds the workflow until the outcome of the add is known, and then retries it while it fails.
void WorkflowPrograms::attend(Submission& workflow) {
  using State = Submission::State;
  const Machine& adder = *machines_[workflow.adder];
  if (workflow.state == State::kAsked && (!adder.up() || adder.incarnation() != workflow.asked_in))
    workflow.state = State::kDue;
  if (workflow.state == State::kDue) add(workflow);
  if (workflow.state == State::kAdded) {
    const auto root = newest_copy(world_.ledger, workflow.root);
    workflow.at_rest = workflow.retry_steps == 0 || !root || root->has_succeeded();
    if (!workflow.at_rest && root->has_failed()) {
      --workflow.retry_steps;
      operator_.retry_job(workflow.root, true);
    }
  }
  workflow.at_rest |= workflow.state == State::kAbandoned;
  if (!workflow.at_rest) world_.events.after(kAttendEvery, [this, &workflow] { attend(workflow); });
}

void WorkflowPrograms::add(Submission& workflow) {
  using State = Submission::State;
  Machine& adder = *machines_[workflow.adder];
  if (has_retired(adder)) workflow.state = State::kAbandoned;
  if (workflow.state == State::kAbandoned || !adder.up() || adder.paused()) return;
  const bool repeats = std::exchange(workflow.asked_in, adder.incarnation()) != 0;
  workflow.state = State::kAsked;
  seen_["adds repeated"] += repeats ? 1 : 0;
  const auto answered = [this, &workflow](const Result<Answer>& answer) {
    if (!answer) {
      const Code code = answer.error().code;
      const bool may_work = code == Code::kOutcomeUnknown || code == Code::kUnreachable;
      workflow.state = may_work ? State::kDue : State::kAbandoned;
      if (code == Code::kInvalid) world_.ledger.broken(Check::kAnswers, answer.error().message);
      return;
    }
    workflow.state = State::kAdded;
    const auto& id = world_.ledger.job(workflow.root).plan.id;
    if (id && std::get<Committed>(*answer).jobs != std::vector{*id})
      world_.ledger.broken(Check::kAnswers, "a workflow is acknowledged under another ID");
  };
  adder.request(
      call::Transact{.repeat = true, .items = plans_.encode(workflow.root, WorkflowOrigin::kAdded)},
      answered, std::chrono::seconds{10});
}

// --- The handlers.

void WorkflowPrograms::prepare_run(MachineNumber at, const job::HeldJob& held,
                                   const std::function<void()>& run) {
  const WorkflowJob* job = plans_.find(tag_of(held.params));
  if (job == nullptr) return run();
  first_copies_.try_emplace(job->tag, held.id);
  ledger_.run_begins(held);
  if (job->parts.empty()) return run();
  const auto answered = [this, held, run](const Result<Answer>& answer) {
    on_parts(held, answer);
    run();
  };
  machines_[at]->request(
      call::ReadParts{.owner = held.from.node, .number = held.number, .for_run = true}, answered,
      std::chrono::seconds{10});
}

// One page holds all outcomes of these small workflows.
void WorkflowPrograms::on_parts(const job::HeldJob& held, const Result<Answer>& answer) {
  call::ReadParts::Page page;
  HEADRACE_CHECK(!answer || call::from_bytes(std::get<Bytes>(*answer), page));
  const auto parts = plans_.at(tag_of(held.params)).parts.size();
  if (page.total == parts && page.next == parts && page.outcomes.size() == parts)
    return ledger_.parts_read(held, page.outcomes);
  read_errors_[held.token] =
      answer ? Error{Code::kNotFound, "some parts are missing"} : answer.error();
}

void WorkflowPrograms::adjust_end(const job::HeldJob& held, JobEnd& end) {
  const WorkflowJob* job = plans_.find(tag_of(held.params));
  if (job == nullptr || end.kind != JobEnd::Kind::kOk) return;
  const auto run = "run " + std::to_string(++last_run_);
  if (const auto error = read_errors_.find(held.token); error != read_errors_.end()) {
    end.kind = JobEnd::Kind::kFail;
    end.error = error->second.message;
    if (error->second.code == Code::kNotFound) ledger_.parts_missing(held);
  } else if (job->fails_until_retried && first_copies_.at(job->tag) == held.id) {
    end.kind = JobEnd::Kind::kCancel;
    end.error = run + " has failed";
  } else if (job->returned == 0) {
    wire::Writer(end.result).text(run + std::string(job->result_padding, '.'));
  }
  ledger_.run_ends(held, end);
}

Bytes WorkflowPrograms::outputs(const job::HeldJob& held, bool succeeds) {
  const WorkflowJob* job = plans_.find(tag_of(held.params));
  if (job == nullptr || job->returned == 0 || !succeeds) return {};
  return plans_.encode(job->returned, WorkflowOrigin::kReturned);
}

// --- The owners.

void WorkflowPrograms::submitted(MachineNumber at, const Commit& commit) {
  outcomes_.submitted(at, commit.batch);
  ledger_.submitted(at, commit.batch);
}

bool WorkflowPrograms::sends(MachineNumber from, Send& send) {
  wire::Reader in(send.message);
  in.array(UINT32_MAX);
  const auto kind = static_cast<wire::Kind>(in.u64());
  if (wire::JobItem item; kind == wire::Kind::kJobItem && decode(in, item))
    ledger_.dispatched(*machines_[from], item.job_number);
  if (kind == call::ExchangeFacts::kKind && world_.plant == Plant::kMisdirectsStops) {
    for (const WorkflowFact& fact : stored_facts(*machines_[from])) {
      const auto at = send.message.find(fact.key.root.raw());
      if (at != Bytes::npos && fact.key.kind == FactKind::kStopped) send.message[at] = 0;
    }
  }
  if (kind != call::PutOutcomes::kKind) return true;
  ++seen_["shipments of outcomes"];
  if (world_.plant != Plant::kMisdirectsOutcomes) return true;
  for (const auto& [key, places] : outcomes_.places()) {
    if (const auto at = send.message.find(key.raw()); at != Bytes::npos) ++send.message[at];
  }
  return true;
}

// --- The end.

bool WorkflowPrograms::settle() {
  const auto has_finished = [this] {
    return std::ranges::all_of(workflows_, &Submission::at_rest) && filter_stops_.is_idle() &&
           !ledger_.has_unfinished_jobs();
  };
  // The call of a retry may still be on its way, and World::settle() waits for that call.
  bool finished = false;
  run_until_holds(world_.events, kWorkflowsFinishWithin, [&] {
    finished = has_finished();
    return finished || !world_.ledger.broken(Check::kNotStuck).empty();
  });
  if (!finished) world_.ledger.broken(Check::kWorkflowsFinish, "a workflow does not finish");
  return finished;
}

void WorkflowPrograms::finish() {
  for (const Submission& workflow : workflows_) {
    ledger_.check_workflow(workflow.root, workflow.state == Submission::State::kAdded);
    const auto copies = stored_copies(world_.ledger, workflow.root);
    const bool succeeded = std::ranges::any_of(copies, &StoredCopy::has_succeeded);
    ++seen_[copies.empty()      ? "workflows not stored"
            : !succeeded        ? "workflows failed"
            : copies.size() > 1 ? "workflows succeeded after a retry"
                                : "workflows succeeded"];
  }
  ledger_.check_missing_parts();
  filter_stops_.finish();
  OutcomeLedger::Leftovers leftovers;
  run_until_holds(world_.events, kOutcomesArriveWithin, [&] {
    leftovers = outcomes_.find_leftovers();
    return leftovers.faults.empty();
  });
  world_.ledger.evaluated({Check::kOutcomesErased});
  for (const auto& fault : leftovers.faults) world_.ledger.broken(Check::kOutcomesErased, fault);
  seen_["outcomes unclaimed"] += leftovers.unclaimed;
  // The wait takes several times as long as the rest of a run.
  if (leftovers.unclaimed > 0 && world_.random.chance(0.2)) check_outcomes_expire();
}

void WorkflowPrograms::check_outcomes_expire() {
  ++seen_["waits for the end of unclaimed outcomes"];
  const Millis jump = WaitAuditor::kUnclaimedKeptFor + std::chrono::minutes{1};
  for (const auto& one : machines_) one->set_clock(jump);
  const auto are_gone = [this] { return outcomes_.find_leftovers().unclaimed == 0; };
  // Each failure of a disk restarts its node, and with it the wait.
  if (!run_until_holds(world_.events, 10 * WaitAuditor::kDeniedFor, are_gone))
    world_.ledger.broken(Check::kOutcomesErased, "unclaimed outcomes stay for more than a day");
}

}  // namespace headrace::sim
