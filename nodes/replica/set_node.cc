#include "nodes/replica/set_node.h"

#include <string_view>
#include <utility>

#include "core/store/meta.h"
#include "headrace/limits/membership.h"

namespace headrace::hosting {
namespace {

// True if the jobs were handed over, but the primary of that time did not disband the set.
bool store_has_retired(Store& store) {
  const auto heir =
      store.snapshot().and_then([](const auto& rows) { return meta::retired(*rows); });
  return heir && !heir->empty();
}

}  // namespace

void SetNode::before_turn(const Now& now, replica::Replica& replica) {
  replica.set_node_open(is_open());
  probes_->pass_to(now, replica);
  if (!leadership_) return;
  leadership_->propose(now, replica);
  if (stage_ == Stage::kOpenFailed) {
    end();
    replica.step_down(now, "the set's node does not open");
  } else if (stage_ == Stage::kOpen) {
    if (const auto heir = dissolution_.advance(now, replica)) hand_over(*heir);
  }
}

std::optional<std::string> SetNode::after_turn(const replica::Replica& replica, Store& store,
                                               bool may_open) {
  if (leadership_ && !leadership_->follow(replica)) {
    auto damage = leadership_->damage();
    end();
    if (damage) return damage;
  }
  const auto lease = replica.lease();
  const replica::Config* config = replica.config();
  if (leadership_ || !may_open || !lease || config == nullptr) return {};
  if (config->phase == replica::Phase::kForming) return {};
  // An earlier leadership period of this term may have reported commits that the store still lacks.
  if (replica.applied() < replica.committed()) return {};
  leadership_ = std::make_shared<LeadershipPeriod>(lease->term, store, shared_.mailbox);
  leadership_->follow(replica);
  open(*config, store);
  return {};
}

void SetNode::end() {
  if (!leadership_) return;
  std::exchange(leadership_, nullptr)->end();
  stage_ = Stage::kClosed;
  dissolution_ = {};
  shared_.task_thread.add([slot = std::exchange(slot_, nullptr)] { slot->reset(); });
}

void SetNode::open(const replica::Config& config, Store& store) {
  stage_ = Stage::kOpening;
  slot_ = std::make_shared<Slot>();
  run([options = options_for(config), internal = internal_options_for(config),
       &store](Slot& slot) -> Outcome {
    if (store_has_retired(store)) return {Outcome::Kind::kRetired};
    auto node = runtime::open_node(options, internal);
    if (!node) return {Outcome::Kind::kOpenFailed, node.error().message};
    slot.emplace(std::move(*node));
    return {Outcome::Kind::kOpened};
  });
}

void SetNode::hand_over(const NodeId& heir) {
  run([heir](Slot& slot) -> Outcome {
    const auto jobs = slot.value().hand_over({.to = heir.hex(), .retire = true});
    if (!jobs) return {Outcome::Kind::kHandOverFailed, jobs.error().message};
    slot.reset();  // While the lease lasts, so that the node announces its leave.
    return {Outcome::Kind::kRetired};
  });
}

// Ignores an outcome after the leadership period has ended, because that end explains any failure.
void SetNode::run(std::function<Outcome(Slot&)> task) {
  shared_.task_thread.add([this, task = std::move(task), slot = slot_, leadership = leadership_,
                           mailbox = shared_.mailbox] {
    if (!leadership->holds()) return;
    mailbox->post([this, leadership, outcome = task(*slot)] {
      if (leadership == leadership_ && leadership->holds()) on_outcome(outcome);
    });
  });
}

void SetNode::on_outcome(const Outcome& outcome) {
  using enum Outcome::Kind;
  stage_ = outcome.kind == kOpenFailed ? Stage::kOpenFailed : Stage::kOpen;
  if (outcome.kind == kRetired) {
    dissolution_.on_retired();
  } else if (outcome.kind == kOpened) {
    if (!std::exchange(last_open_error_, {}).empty()) shared_.failure.clear();
    shared_.note(LogCode::info("replica.node_opened"), "the set's node runs at this host");
  } else if (outcome.kind == kOpenFailed) {
    shared_.operation_failed("cannot open the set's node: " + outcome.why);
    if (std::exchange(last_open_error_, outcome.why) != outcome.why)
      shared_.note(LogCode::error("replica.node_failed"), shared_.failure);
  } else {
    dissolution_.on_failed();
    shared_.operation_failed("cannot dissolve the set: " + outcome.why);
    shared_.note(LogCode::error("replica.dissolve_failed"), shared_.failure);
  }
}

NodeOptions SetNode::options_for(const replica::Config& config) const {
  const runtime::Setup& host = shared_.setup;
  NodeOptions options;
  options.name = config.name;
  options.data = host.options.data;
  options.listen = host.replica_listen.text();
  options.unix_sockets = host.options.unix_sockets;
  options.lan = host.options.lan && host.replica_listen.is_wildcard();
  options.join = {shared_.board.members().front().endpoint};
  options.cluster = host.options.cluster;
  options.tags = {{"replica_set", config.name}};
  options.beacon = false;
  options.keep_results = host.options.keep_results;
  options.keep_results_count = host.options.keep_results_count;
  options.moved = true;
  options.shared_memory = host.options.shared_memory;
  options.shared_memory_size = host.options.shared_memory_size;
  return options;
}

runtime::InternalOptions SetNode::internal_options_for(const replica::Config& config) const {
  const runtime::Setup& host = shared_.setup;
  runtime::SetNodeOptions set{.id = config.set,
                              .place = "generation " + std::to_string(config.generation),
                              .protection = host.protection,
                              .access = leadership_,
                              .probes = probes_};
  set.protection.warnings.clear();
  if (auto& revocations = set.protection.revocations) {
    revocations = std::make_shared<trust::Revocations>(*revocations);
    set.protection.security.revoked = revocations->by_key();
  }
  for (const Member& member : shared_.board.members()) {
    const bool helps = member.state == "alive" && member.has_store && member.id != config.set &&
                       member.id != shared_.host();
    if (helps && set.members.size() < limits::kSeeds) set.members.push_back(member.endpoint);
  }

  runtime::InternalOptions internal;
  internal.callback_threads = 1;
  internal.callbacks_on_loop = false;
  internal.store = host.internal.store;
  internal.set = std::make_shared<const runtime::SetNodeOptions>(std::move(set));
  const auto& wants = host.internal.log.wants;
  internal.log.wants = [debug = wants && wants(LogLevel::kDebug)](LogLevel level) {
    return debug || level != LogLevel::kDebug;
  };
  internal.log.write = [name = config.name, mailbox = shared_.mailbox](LogCode code,
                                                                       const std::string& text) {
    // The host logs the same changes of the membership.
    if (!std::string_view(code.name()).starts_with("member."))
      mailbox->note(code, about_set(name, text));
  };
  return internal;
}

}  // namespace headrace::hosting
