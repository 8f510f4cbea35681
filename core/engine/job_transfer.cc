// JobTransfer: packs and sends transfer batches, and applies their outcomes.
#include "core/engine/job_transfer.h"

#include "core/base/shell_word.h"
#include "core/base/timers/owners.h"
#include "headrace/limits/fields.h"

namespace headrace {

std::optional<job::TransferBatch> JobTransfer::read_batch(BytesView row) {
  auto batch = job::read_transfer(row);
  const bool has_events = batch && batch->label.purpose == Purpose::kEvents;
  if (has_events && !outbox::Relay::can_read_events(batch->events)) batch.reset();
  return batch;
}

Result<void> JobTransfer::open(Turn& turn, const Snapshot& store) {
  if (auto opened = owing_.open(turn, store); !opened) return opened;
  inquiries_.open(turn);
  const auto rows = parts_.relay.carry_for(*this, store);
  if (!rows) return fail(rows.error());
  job::JobReader reader(store);
  for (const auto& [to, row] : *rows) {
    auto transfer = read_batch(row);
    if (!transfer) {
      parts_.relay.transfers_to(to).hold_unreadable_row();
      under_way_[to].is_known = false;
      continue;
    }
    UnderWay& sent = under_way_[to] = {transfer->label};
    if (StoreMover::has_packed(sent.label)) {
      mover_.restore(to, std::move(*transfer), reader);
      continue;
    }
    for (job::Job& job : transfer->jobs) {
      const auto here = reader.standing(job.number).value_or(nullptr);
      // A failed read must not pass for a job that has finished.
      if (auto read = reader.status(); !read) return read;
      // Only a job that still waits is frozen again. Without that, it could run here and at the
      // target.
      if (!here || is_terminal(here->state) || here->dispatch) continue;
      static_cast<job::Standing&>(job) = *here;
      job.payload_bytes = job.payload.size();
      job.drop_bulk();
      parts_.owner.exporter().on_sent(job);
      sent.jobs.push_back(std::make_shared<job::Job>(std::move(job)));
    }
  }
  return {};
}

Result<void> JobTransfer::check_batch(const NodeId& to) const {
  if (!under_way_.contains(to) || !parts_.relay.transfers_to(to).has_unreadable_row()) return {};
  return fail(Code::kStore,
              "no jobs can move to node " + where().name_of(to) +
                  ", because the stored batch that was on its way there cannot be read: to go on, "
                  "run `headrace outbox drop /jobs --node " +
                  shell_word(where().name_of(self_)) +
                  "`, which keeps the batch's jobs, although they may then run twice");
}

void JobTransfer::end_turn(Turn& turn) {
  send_at_ = sweep_at_ = kNever;
  if (parts_.relay.conditions().view && !parts_.relay.conditions().held) {
    sweeper_.end_turn(turn);
    sweep_at_ = sweeper_.next_timer(turn);
  }
  // A route may be outdated until the next plan.
  if (plan_at_ <= turn.mono || mover_.is_reading()) return;
  // A steady flow of jobs would otherwise keep the history from ever leaving.
  if (leaving_ && mover_is_next_ && may_advance_mover()) {
    mover_is_next_ = false;
    send_at_ = mover_.advance(turn);
    if (mover_.is_reading()) return;
  }
  // The queues take turns, so that a long queue cannot hold up the others.
  auto at = routes_.upper_bound(served_);
  for (auto left = routes_.size(); left > 0 && read_ == Read::kNone; --left, ++at) {
    if (at == routes_.end()) at = routes_.begin();
    advance(turn, at->first, at->second);
  }
  if (may_advance_mover()) send_at_ = std::min(send_at_, mover_.advance(turn));
}

void JobTransfer::advance(Turn& turn, const std::string& queue, Route& route) {
  using Step = job::PackOrder::Step;
  if (!route.open || under_way_.contains(route.aim.to)) return;
  if (turn.mono < route.retry_at) return void(send_at_ = std::min(send_at_, route.retry_at));
  const bool has_waiting = route.queue->length() > 0;
  // Held jobs go first, because the later jobs of their keys wait for them at the target.
  if (auto ended = holds_.ended_runs(*route.queue, route.aim.to); !ended.empty()) {
    if (!has_waiting || keeps_order(turn, route)) send_held_jobs(turn, queue, std::move(ended));
    return;
  }
  // A running job may have to run again, and the later jobs of its key would have left by then.
  if (route.queue->running > 0 && !may_pass_runs(turn, route)) return;
  if (has_waiting && !keeps_order(turn, route)) return;
  if (route.aim.purpose == Purpose::kMove) {
    // From here on, undoing the move means bringing jobs back.
    if (Home home = where().home(queue); std::exchange(home.untouched, false)) {
      home.first_late = parts_.owner.next_number();
      return set_home(turn, queue, home);
    }
  }
  const auto step = parts_.owner.exporter().advance(route.order, *route.queue, route.end);
  if (step == Step::kList) {
    send_at_ = turn.mono;
  } else if (step != Step::kCaughtUp) {
    served_ = queue;
    read_ = Read::kUnderWay;
    step == Step::kSort ? sort_places(turn, route) : pack(turn, route);
  } else if (route.aim.purpose == Purpose::kMove) {
    finish_move(turn, queue, route);
  } else if (route.queue->running < route.passed_runs) {
    route.order = {};  // A job that was skipped while it ran may be waiting again.
    route.passed_runs = 0;
    send_at_ = turn.mono;
  } else if (!std::exchange(route.caught_up, true) && !standing_.owner.is_zero()) {
    reconsider();
  }
}

// Returns false while the route's jobs must stay, so that no job overtakes an earlier job of its key.
bool JobTransfer::keeps_order(Turn& turn, Route& route) {
  const job::QueueSpec& queue = route.queue->spec;
  if (route.queue->grouped == 0 || route.aim.purpose == Purpose::kMove) return true;
  const auto give_up = [&](const std::string& why) {
    if (!std::exchange(route.overtakes, true))
      warn_of_overtaking(turn, "the jobs of queue " + queue.name + " must leave while " + why);
  };
  if (const NodeId node = waits_.overtaken(*route.queue, route.aim.to); !node.is_zero()) {
    const auto why = "earlier jobs at node " + where().name_of(node) + " have not finished";
    if (!has_heir() || (attempt_ && attempt_->drains)) {
      put_off(turn, route, why);
      return false;
    }
    give_up(why);
  }
  if (route.aim.purpose != Purpose::kBequest) return true;
  // A set begins its wait with its dissolution. Its hosts wait for no cluster queue.
  if (parts_.is_set && queue.cluster) give_up("the queue's home takes no jobs");
  // A store that uses another owner sends its later jobs the same way.
  if (parts_.is_set || (is_standing(route.aim) && !waits_.is_awaited_by_other_than(route.aim.to)))
    return true;
  if (waits_.prepare_sending(turn, queue, route.aim.to)) return true;
  send_at_ = std::min<MonoTime>(send_at_, turn.mono + timers::kRefusedBatchPauses.first);
  return false;
}

void JobTransfer::sort_places(Turn& turn, const Route& route) {
  turn.search([this, places = route.order.places()](const Snapshot&) -> Continuation {
    std::ranges::sort(*places);
    return [this](Turn&) {
      if (std::exchange(read_, Read::kNone) != Read::kOutdated) routes_.at(served_).order.sorted();
    };
  });
}

void JobTransfer::pack(Turn& turn, const Route& route) {
  // Several batches must fit into a queue of limited length.
  const auto most =
      std::clamp<std::uint64_t>(route.queue->spec.max_length / 4, 1, limits::kParcelJobs);
  parts_.owner.exporter().pack(turn, route.order.next(served_, most),
                               [this](Turn& later, Result<job::TransferSelection> packing) {
                                 if (std::exchange(read_, Read::kNone) == Read::kOutdated) return;
                                 Route& served = routes_.at(served_);
                                 if (!packing)
                                   return put_off(later, served, packing.error().message);
                                 packed(later, served, std::move(*packing));
                               });
}

// Sends the held jobs that wait again, ahead of their keys. Releases the hold when none is left.
void JobTransfer::send_held_jobs(Turn& turn, const std::string& queue,
                                 std::vector<std::uint64_t> jobs) {
  served_ = queue;
  read_ = Read::kUnderWay;
  const auto done = [this](Turn& later, Result<job::TransferSelection> packing) {
    if (std::exchange(read_, Read::kNone) == Read::kOutdated) return;
    Route& route = routes_.at(served_);
    if (!packing) return put_off(later, route, packing.error().message);
    if (!route.open) return;
    if (!packing->jobs.empty()) return send(later, route, std::move(packing->jobs), {}, true);
    holds_.release(served_, route.aim.to, packing->listed);
    route.order = {};  // One of them may have changed during the read.
  };
  parts_.owner.exporter().pack(turn, {.queue = queue, .listed = std::move(jobs)}, done);
}

void JobTransfer::send_for_mover(Turn& turn, const job::TransferLabel& label, const Bytes& row) {
  const NodeId to = mover_.target().node;
  const bool is_new = under_way_.emplace(to, UnderWay{label}).second;
  HEADRACE_CHECK(is_new);
  parts_.relay.transfers_to(to).append_transfer(turn, row, 0);
  reconsider();
}

// The jobs have left. The unique keys that outlast their jobs follow, and then the home changes.
void JobTransfer::finish_move(Turn& turn, const std::string& queue, Route& route) {
  const Home home = where().home(queue);
  const auto below = home.first_late != 0 ? home.first_late : route.end;
  auto keys = parts_.owner.exporter().pack_keys(turn, queue, route.last_key, below);
  if (keys.empty()) return set_home(turn, queue, {.node = route.aim.to, .forces = home.forces});
  route.last_key = keys.back().name;
  route.before_transfer = route.order;
  send(turn, route, {}, std::move(keys));
}

void JobTransfer::packed(Turn& turn, Route& route, job::TransferSelection packing) {
  if (!route.open) return;
  // A held job must go ahead of its key, which only send_held_jobs() arranges.
  std::erase_if(packing.jobs, [&](const job::PackedJob& one) {
    return holds_.is_held(served_, route.aim.to, one.job->number);
  });
  // A refusal goes back to this point, so that the refused jobs are the next to leave.
  if (!packing.jobs.empty()) route.before_transfer = route.order;
  route.order.packed(packing);
  const bool ahead = is_standing(route.aim) && awaited_by_set().has_value();
  if (!packing.jobs.empty()) send(turn, route, std::move(packing.jobs), {}, ahead);
}

void JobTransfer::send(Turn& turn, Route& route, std::vector<job::PackedJob> jobs,
                       std::vector<job::TransferredKey> keys, bool ahead) {
  const auto& queue = route.queue->spec.name;
  const Home home = where().home(queue);
  job::TransferLabel label{self_, route.aim.purpose, queue, home.forces};
  const auto [at, is_new] = under_way_.emplace(route.aim.to, UnderWay{label});
  HEADRACE_CHECK(is_new);
  label.keys = std::move(keys);
  label.ahead = ahead;
  const auto first_late = home.node == self_ && home.first_late != 0 ? home.first_late : UINT64_MAX;
  for (const auto& one : jobs) {
    // A later stop must be confirmed by every owner that may have got a job of its workflow.
    parts_.owner.workflows().facts().mark_transfer(turn, *one.job, route.aim.to);
    if (parts_.owner.exporter().lacks_key(turn, *one.job, first_late))
      label.keyless.push_back(one.job->number);
  }
  std::ranges::sort(label.keyless);
  parts_.relay.transfers_to(route.aim.to)
      .append_transfer(turn, job::transfer_row(std::move(label), jobs), jobs.size());
  for (auto& one : jobs) {
    parts_.owner.exporter().on_sent(*one.job);
    at->second.jobs.push_back(std::move(one.job));
  }
  route.open = false;
  mover_is_next_ = true;
  reconsider();
}

void JobTransfer::put_off(const Now& now, Route& route, std::string why) {
  route.trouble = std::move(why);
  route.pause = timers::kRefusedBatchPauses.after(route.pause);
  route.retry_at = now.mono + route.pause;
  reconsider();
}

// The outcome for the jobs is written before the stream forgets the batch.
void JobTransfer::settled(Turn& turn, const NodeId& to, const std::optional<std::string>& refusal) {
  const auto over = under_way_.extract(to);
  if (!over) return;
  reconsider();
  const job::TransferLabel& label = over.mapped().label;
  const std::vector<job::JobPtr>& jobs = over.mapped().jobs;
  if (StoreMover::has_packed(label)) {
    if (attempt_ && !refusal) ++attempt_->progress;
    return mover_.settled(turn, to, label, refusal);
  }
  bool rewound = false;
  if (const auto at = routes_.find(label.queue); at != routes_.end() && at->second.aim.to == to) {
    Route& route = at->second;
    const auto before = std::exchange(route.before_transfer, {});
    route.trouble.clear();
    if (refusal) {
      put_off(turn, route, "node " + where().name_of(to) + " refuses the jobs: " + *refusal);
      route.last_key.clear();
      rewound = before.has_value();
      if (rewound) route.order = *before;
    } else {
      route.pause = {};
    }
  }
  if (!refusal) {
    // A node that takes further adds itself must still heed the keys of these jobs.
    const job::QueueSpec* queue = parts_.owner.queues().find(label.queue);
    const bool heeds_keys = label.purpose == Purpose::kBequest && !parts_.is_set &&
                            standing_.owner.is_zero() && queue != nullptr && !queue->cluster;
    // A copy of a key is right only if the job's end at the successor cannot release the key.
    const auto keeps_key = [&](const job::Job& job) {
      return heeds_keys && job.extras->unique_for != Millis{} &&
             job.extras->unique_after == UniqueAfter::kAny;
    };
    bool has_lost_keys = false;
    for (const auto& job : jobs) {
      parts_.left(*job, to);
      if (job->extras->unique.empty() || parts_.owner.exporter().lacks_key(turn, *job, UINT64_MAX))
        continue;
      inquiries_.on_moved_away(*job);
      has_lost_keys |= !keeps_key(*job);
    }
    if (heeds_keys && has_lost_keys) inquiries_.on_keys_handed_over(turn, to);
    count_handed_over(jobs);
    return parts_.owner.exporter().on_accepted(turn, jobs, to, keeps_key);
  }
  parts_.owner.exporter().on_refused(turn, jobs);
  // The batch that is being read lacks the refused jobs, and would overtake them.
  if (read_ == Read::kUnderWay) read_ = Read::kOutdated;
  if (rewound || jobs.empty()) return;
  for (auto& [queue, route] : routes_) {  // Any route may cover these jobs by now.
    route.order = {};
    route.before_transfer.reset();
  }
}

// Settles the batches whose streams will never report an outcome, and reports unreadable batches.
void JobTransfer::settle_unanswered(Turn& turn) {
  for (auto at = under_way_.begin(); at != under_way_.end();) {
    const NodeId to = at->first;
    UnderWay& sent = at++->second;
    if (const auto good = check_batch(to); !good && !std::exchange(sent.has_logged, true))
      turn.note(LogCode::error("job.transfer_unreadable"), good.error().message);
    outbox::Stream& stream = parts_.relay.transfers_to(to);
    const bool dropped = stream.pending() == 0;
    if (!dropped && !parts_.settings.is_retired(to)) continue;
    if (dropped || !sent.is_known || !parts_.settings.has_retired_itself(to)) {
      turn.note(LogCode::warning("job.transfer_unknown"),
                "it is unknown whether node " + where().name_of(to) + " received " +
                    (sent.is_known ? std::to_string(sent.jobs.size()) : "some") +
                    " transferred jobs: they stay on this node, and may run twice");
    }
    // A retired node has recorded its last accepted batch. Keeping those jobs would run them twice.
    const bool taken = !dropped && where().has_taken(to, stream.last_position().receipt());
    settled(turn, to, taken ? std::nullopt : std::optional<std::string>("it is gone"));
    stream.drop(turn);
  }
}

bool JobTransfer::idle() const {
  return std::ranges::none_of(routes_, [&](const auto& one) {
    const Route& route = one.second;
    return route.queue->unfinished > 0 && route.queue->running == 0 &&
           route.pause < timers::kRefusedBatchPauses.longest && where().takes_jobs(route.aim.to);
  });
}

}  // namespace headrace
