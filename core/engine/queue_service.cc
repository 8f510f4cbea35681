#include "core/engine/queue_service.h"

#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/queues.h"

namespace headrace {
namespace {

// Calls use(name without the prefix, value) for each record that is present.
template <typename Use>
void each_record(const RecordFeed& records, std::string_view prefix, const Use& use) {
  records.for_each(prefix, [&](const std::string& name, const StoredSetting& record) {
    if (record.value)
      use(name.substr(prefix.size()), decode_value(*record.value).value_or(Value{}));
  });
}

bool describes_queues(std::string_view name) {
  return name.starts_with(job::kQueueRecords) || name.starts_with(job::kSuspendedRecords) ||
         name.starts_with(job::kDrainedRecords) || name.starts_with(job::kTaskRecords);
}

}  // namespace

job::QueueTablePtr QueueService::read_queues() {
  std::vector<job::QueueSpec> queues;
  each_record(parts_.records, job::kQueueRecords,
              [&](const std::string& name, const Value& options) {
                auto good = job::check_queue_name(name);
                if (good)
                  good = read_options(queues.emplace_back(job::QueueSpec{name}),
                                      options.as<ParamSet>().value_or(ParamSet{}));
                if (good) return;
                turn_.note(LogCode::warning("queue.option_invalid"),
                           good.error().message + "; the invalid value is ignored");
              });
  std::set<std::string> suspended;
  each_record(parts_.records, job::kSuspendedRecords, [&](const std::string&, const Value& node) {
    suspended.insert(fit_text(node.as_text().value_or(""), limits::kNameBytes));
  });
  std::set<std::string> drained;
  each_record(parts_.records, job::kDrainedRecords, [&](const std::string&, const Value& host) {
    drained.insert(fit_text(host.as_text().value_or(""), limits::kNameBytes));
  });
  job::TaskTable tasks;
  each_record(parts_.records, job::kTaskRecords, [&](const std::string& name, const Value& task) {
    const auto good = tasks.read(task.as<ParamSet>().value_or(ParamSet{}));
    if (good) return;
    turn_.note(LogCode::warning("task.option_invalid"),
               "setting " + std::string(job::kTaskRecords) + name + ": " + good.error().message +
                   "; the invalid value is ignored");
  });
  return std::make_shared<job::QueueTable>(std::move(queues), std::move(suspended),
                                           std::move(drained), std::move(tasks));
}

void QueueService::subscribe() {
  parts_.records.subscribe(describes_queues, [this] {
    parts_.owner->set_queues(turn_, read_queues());
    parts_.job_transfer->on_queues_changed();
    node_.members_changed = true;  // Member::draining may have changed.
  });
}

void QueueService::make_change(Ticket ticket, const call::ChangeQueue& call) {
  using How = call::ChangeQueue::How;
  const auto name = std::string(job::kQueueRecords) + call.name;
  const bool there = settings_.find(name) != nullptr;
  if (!there && call.name != job::kDefaultQueue) {
    if (call.how == How::kAmend)
      return router_.close_call(ticket, fail(job::no_such_queue(call.name)));
    std::size_t queues = 1;
    each_record(parts_.records, job::kQueueRecords, [&](const std::string& one, const Value&) {
      queues += one != job::kDefaultQueue ? 1U : 0U;
    });
    if (queues >= limits::kQueues) {
      return router_.close_call(
          ticket,
          fail(Code::kFull, "there are " + std::to_string(limits::kQueues) +
                                " queues already: remove some, or separate jobs by `key` instead"));
    }
  }
  const auto before = map_at(settings_, name);
  ParamSet kept;
  for (const auto& [option, value] : before) {
    if (call.how != How::kReplace || option == "suspended" || option == "draining")
      kept.set(option, value);
  }
  const auto options = there && call.how == How::kDeclare
                           ? before
                           : job::change_options(call.name, kept, call.options);
  auto bytes = options.and_then([](const ParamSet& all) { return encode(Value(all)); });
  if (!bytes) return router_.close_call(ticket, fail(bytes.error()));
  if (job::QueueSpec queue{call.name}; read_options(queue, *options) && queue.cluster) {
    const job::QueueSpec* was = parts_.owner->queues().find(call.name);
    if (auto given = was != nullptr && was->cluster ? Result<void>{}
                                                    : parts_.job_transfer->give_home(call.name);
        !given)
      return router_.close_call(ticket, fail(given.error()));
  }
  if (!there || *options != before) {
    if (auto made = settings_.change(name, *bytes, call.change); !made)
      return router_.close_call(ticket, fail(made.error()));
  }
  router_.close_call(ticket, std::move(*bytes), settings_.stored(turn_));
}

void QueueService::serve(Ticket ticket, call::ReadQueueMetrics& /*call*/) {
  parts_.owner->statistics().measure_queues(turn_, [this, ticket](call::QueueMetrics metrics) {
    router_.close_call(ticket, call::to_bytes(std::move(metrics)));
  });
}

void QueueService::serve(Ticket ticket, call::ResumeWorkers& call) {
  const auto count = parts_.owner->health().resume_workers(turn_, call.worker);
  router_.close_call(ticket, call::to_bytes(call::ResumeWorkers::Resumed{count}));
}

void QueueService::serve(Ticket ticket, call::ViewQueues& call) {
  if (call.part == call::ViewQueues::Part::kOwners)
    return router_.close_call(ticket, QueueView{.owners = router_.owners()});
  parts_.owner->statistics().view(turn_, call.name, [this, ticket](Result<QueueView> view) {
    if (!view) return router_.close_call(ticket, fail(view.error()));
    for (QueueInfo& info : view->queues) {
      const job::QueueSpec* queue = parts_.owner->queues().find(info.name);
      if (queue != nullptr && queue->cluster)
        info.home = parts_.job_transfer->where().home(info.name).name;
    }
    router_.close_call(ticket, std::move(view));
  });
}

}  // namespace headrace
