#include "tools/sim/clients/virtual_channel.h"

namespace headrace::sim {

VirtualChannel::~VirtualChannel() {
  if (!thread_.joinable()) return;
  is_interrupted_ = true;
  if (!is_done_) give_turn(true);
  thread_.join();
}

void VirtualChannel::start(std::function<void()> operation) {
  std::unique_lock lock(mutex_);
  thread_ = std::thread([this, operation = std::move(operation)] {
    try {
      operation();
    } catch (...) {
      error_ = std::current_exception();
    }
    const std::lock_guard ended(mutex_);
    is_done_ = true;
    is_operations_turn_ = false;
    turn_changed_.notify_one();
  });
  turn_changed_.wait(lock, [this] { return !is_operations_turn_; });
  if (error_) std::rethrow_exception(error_);
}

void VirtualChannel::give_turn(bool to_operation) {
  std::unique_lock lock(mutex_);
  is_operations_turn_ = to_operation;
  turn_changed_.notify_one();
  turn_changed_.wait(lock, [&] { return is_operations_turn_ != to_operation; });
}

void VirtualChannel::resume() {
  give_turn(true);
  if (error_) std::rethrow_exception(error_);
}

void VirtualChannel::pause(Millis time) {
  if (is_interrupted_) return;
  events_.after(time, [this] { resume(); });
  give_turn(false);
}

Result<Answer> VirtualChannel::send(call::Any call) {
  const Error closed{Code::kClosed, "the program's node has ended"};
  while (!is_interrupted_ && machine_.up() && machine_.paused()) pause(Millis{100});
  if (is_interrupted_ || !machine_.up()) return fail(closed);
  const auto answer = std::make_shared<std::optional<Result<Answer>>>();
  const auto finish = [this, answer](const Result<Answer>& given) {
    if (*answer) return;
    *answer = given;
    events_.after({}, [this] { resume(); });
  };
  machine_.request(std::move(call), finish, timeout());
  // A process that ends answers no call.
  events_.after(4 * timeout(), [finish, closed] { finish(fail(closed)); });
  give_turn(false);
  return answer->value_or(fail(closed));
}

Result<Answer> VirtualChannel::ask_alone(call::Any call) {
  return intercept && !is_interrupted_ ? intercept(std::move(call)) : send(std::move(call));
}

void VirtualChannel::ask_in_round(const NodeId& /*node*/, call::Any call, Use use) {
  round_.emplace_back(std::move(call), std::move(use));
}

void VirtualChannel::wait() {
  while (!round_.empty()) {
    auto round = std::exchange(round_, {});
    std::vector<Result<Answer>> answers;
    answers.reserve(round.size());
    for (auto& [call, use] : round) answers.push_back(ask_alone(std::move(call)));
    for (std::size_t i = 0; i < round.size(); ++i) round[i].second(std::move(answers[i]));
  }
}

}  // namespace headrace::sim
