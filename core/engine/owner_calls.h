// OwnerCalls: makes the calls of one owner to other owners, and decodes their answers. It is for the
// state machines of core what FanOut is for code that may block.
//
// Each call ends once, in a later turn. The router repeats a call until timers::kForwardedCallTimeout,
// so an error means that the other owner has refused the call or has been silent for that long.
//
// A small value. One thread. The router and the turn must outlive it.
#pragma once

#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/call/fields.h"
#include "core/router/call_router.h"

namespace headrace {

// The calls of one activity, either to one owner in turn or to several owners at once. The object
// must stay at its address while it is open.
class CallSeries final {
 public:
  // These two enclose a step that is no call, such as a read or a sync before a call.
  void begin() { ++open_; }
  void end() { --open_; }
  bool is_open() const { return open_ > 0; }
  bool has_failed() const { return has_failed_; }  // Whether the last call has failed.

  void pause_until(MonoTime time) { due_ = time; }
  MonoTime due() const { return is_open() ? kNever : due_; }  // When the next call may begin.

  // From now on, the owner counts as silent until a call succeeds.
  void need_answer(MonoTime now) { silent_since_ = std::min(silent_since_, now); }
  MonoTime silent_since() const { return silent_since_; }  // kNever if no answer is needed.

 private:
  friend class OwnerCalls;

  std::size_t open_ = 0;
  bool has_failed_ = false;
  MonoTime due_{}, silent_since_ = kNever;
};

class OwnerCalls final {
 public:
  OwnerCalls(CallRouter& router, Turn& turn) : router_(router), turn_(turn) {}

  // Calls `then(Turn&, const Result<Reply>&)`. Any other `Reply` than Answer is decoded from the body.
  // If the call and the reply have items(), a successful reply has as many items as its call.
  template <typename Reply = Answer, typename Call, typename Then>
  void ask(Call call, Then then) const {
    const auto answered = [&turn = turn_, then, items = items_in(call)](const Answer& answer) {
      then(turn, decode<Reply>(answer, items));
    };
    const auto failed = [&turn = turn_, then](const Error& why) {
      then(turn, Result<Reply>(fail(why)));
    };
    router_.ask_own(std::move(call), answered, failed);
  }

  // The same as part of a series, which is up to date when `then` runs.
  template <typename Reply = Answer, typename Call, typename Then>
  void ask(CallSeries& series, Call call, Then then) const {
    series.begin();
    ask<Reply>(std::move(call), [&series, then](Turn& turn, const Result<Reply>& reply) {
      series.end();
      series.has_failed_ = !reply;
      if (reply) series.silent_since_ = kNever;
      then(turn, reply);
    });
  }

 private:
  template <typename Message>
  static std::size_t items_in(const Message& message) {
    if constexpr (requires { message.items(); }) return message.items();
    return 0;
  }

  template <typename Reply>
  static Result<Reply> decode(const Answer& answer, std::size_t items) {
    if constexpr (std::is_same_v<Reply, Answer>) {
      return answer;
    } else {
      Reply reply;
      if (call::from_bytes(std::get<Bytes>(answer), reply) && items_in(reply) == items)
        return reply;
      return fail(Code::kProtocol, "the answer of the other owner node is malformed");
    }
  }

  CallRouter& router_;
  Turn& turn_;
};

}  // namespace headrace
