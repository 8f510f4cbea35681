#include "core/event/registration/registration.h"

#include "headrace/limits/fields.h"
#include "headrace/topic.h"

namespace headrace {
namespace {

// kInvalid for what contradicts itself.
Result<void> check(const LocalRegistration& registration) {
  const auto& [id, pattern, sink, where, phase, every, count, group, by_program, latest, overflow,
               queue, aside, question, reports_losses, is_paused, copy] =
      registration;
  const char* conflict = every > Nanos{0}                 ? "`every`"
                         : count                          ? "`count`"
                         : !group.empty()                 ? "`group`"
                         : !phase && !where.selects_all() ? "`where` if `phase` is false"
                                                          : nullptr;
  if (question && conflict != nullptr) {
    return fail(Code::kInvalid, std::string("a named evaluator cannot be combined with ") + conflict +
                                    ": the result would depend on which node evaluates");
  }
  if (question && question->text().size() + where.text().size() > limits::kSelectorBytes) {
    return fail(Code::kInvalid,
                "`where` and the evaluator's parameters (which count twice) exceed the limit of " +
                    std::to_string(limits::kSelectorBytes) + " bytes");
  }
  if (by_program && !phase && (!where.selects_all() || every > Nanos{0})) {
    return fail(Code::kInvalid,
                "if `phase` is false, `evaluate` cannot be combined with `where` or `every`");
  }
  if (group.empty()) return {};
  if (every > Nanos{0} || count || by_program || latest) {
    return fail(Code::kInvalid,
                "`group` cannot be combined with `every`, `count`, `latest` or `evaluate`, which "
                "need to see every event: filter with `where` instead");
  }
  if (is_system_topic(pattern.text())) {
    return fail(Code::kInvalid,
                "`group` cannot be used for $sys topics, because each node receives only its own "
                "$sys events");
  }
  if (auto valid = Topic::check(group); !valid) {
    return fail(Code::kInvalid, "a group name must be a valid topic: " + valid.error().message);
  }
  return {};
}

}  // namespace

Result<LocalRegistration> to_registration(const Wanted& wanted, bool by_program) {
  if (wanted.every < Micros{0} || wanted.every > kEveryMost) {
    return fail(Code::kInvalid, "`every` must be between 0 and 365 days");
  }
  if (wanted.overflow > Overflow::kKeepLatest) {
    return fail(Code::kInvalid, "overflow " + std::to_string(static_cast<unsigned>(wanted.overflow)) +
                                    " is unknown to this version of Headrace");
  }
  auto pattern = TopicPattern::parse(wanted.topic);
  if (!pattern) return fail(std::move(pattern.error()));
  auto where = Selector::parse(wanted.where);
  if (!where) return fail(std::move(where.error()));
  LocalRegistration registration{0, std::move(*pattern), wanted.sink || wanted.aside, std::move(*where),
                                 wanted.phase, wanted.every, wanted.count, wanted.group, by_program,
                                 wanted.latest};
  registration.overflow = wanted.overflow;
  registration.queue = wanted.queue;
  registration.aside = wanted.aside;
  if (!wanted.evaluator.empty()) {
    if (by_program) return fail(Code::kInvalid, "give either `evaluate` or a named evaluator, not both");
    auto question = NamedFilter::parse(wanted.evaluator);
    if (!question) return fail(std::move(question.error()));
    registration.question = std::move(*question);
    registration.by_program = true;
  }
  if (auto valid = check(registration); !valid) return fail(std::move(valid.error()));
  return registration;
}

RegistrationInfo info_of(const LocalRegistration& registration) {
  RegistrationInfo info;
  info.id = registration.id;
  info.topic = registration.pattern.text();
  info.sink = registration.sink;
  info.where = registration.where.text();
  info.group = registration.group;
  info.overflow = registration.overflow;
  info.queue = registration.queue;
  info.aside = registration.aside;
  info.phase = registration.phase;
  info.every = std::chrono::ceil<Micros>(registration.every);
  info.count = registration.count;
  info.latest = registration.latest;
  return info;
}

Interest interest_of(const LocalRegistration& registration) {
  Interest interest{registration.pattern.text(), registration.sink};
  interest.group = registration.group;
  interest.aside = registration.aside;
  interest.copy = registration.copy;
  if (registration.latest) interest.latest = registration.id;
  const bool remembers = registration.every > Nanos{0} || (registration.by_program && !registration.question);
  // Who counts evaluations, or acts on what was refused for reasons only it knows, sees each event.
  if (registration.count || (remembers && !registration.phase)) return interest;
  interest.phase = registration.phase;
  interest.where = registration.where.text();
  if (registration.question) interest.where.insert(0, registration.question->text());
  return interest;
}

}  // namespace headrace
