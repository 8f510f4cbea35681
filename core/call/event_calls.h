// Calls of clients about best-effort events, and about a daemon's registrations, which run an
// action for each event (wire/registration_calls.h). calls.h explains what a call type declares.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "core/call/action.h"
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/call/wanted_fields.h"
#include "core/wire/registration_calls.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

// A monotonic time as in Greeting::clock.
inline std::uint64_t clock_reading(MonoTime time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
}

struct Publish {
  static constexpr Kind kKind{96};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kPublish;
  using Answer = Bytes;  // A Published, or for a request a list of RawAnswer.
  std::string topic{};
  Bytes params{};  // encoded
  Bytes payload{};
  Millis patience{1000};  // The timeout for waiting under backpressure.
  Bytes headers{};        // encoded, as in EventExtras
  // Any value but kNone makes the event a request, and `patience` the timeout for replies.
  enum class Answers : std::uint8_t { kNone, kFirst, kAll } answers = Answers::kNone;
  bool retain = false;  // The node retains the event as the last value of its topic.
  // When the timeout of a request ends, by Greeting::clock. 0: `patience` counts from the arrival.
  std::uint64_t deadline = 0;

  template <typename Fields>
  void fields(Fields& f) {
    f.text(topic, limits::kTopicBytes)
        .bin(params, limits::kParamsBytes)
        .payload(payload)
        .span(patience);
    f.bin(headers, limits::kHeadersBytes).number(answers, 2).flag(retain);
    f.later(deadline, std::uint64_t{0});
  }
};

// Events arrive as wire::ClientEventMessage until Unsubscribe, and while the client is not silent.
struct Subscribe {
  static constexpr Kind kKind{97};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kSubscribe;
  using Answer = Nothing;
  std::uint64_t subscription = 0;  // Chosen by the client.
  Wanted wanted{};
  // Lets the client continue this subscription after an outage, also over a new connection. 0: never.
  std::uint64_t token = 0;
  // The client's count. It is a receipt, or else the start of the count of a new subscription.
  std::uint64_t events = 0;
  std::uint64_t repeats = 0;  // A higher number asks for the retained events again.

  template <typename Fields>
  void fields(Fields& f) {
    WantedFields registration{wanted};
    f.number(subscription).one(registration).bin(wanted.evaluator, limits::kFrameBytes);
    f.number(token).number(events).number(repeats);
  }
};

struct Unsubscribe {
  static constexpr Kind kKind{98};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kSubscribe;
  using Answer = Nothing;
  std::uint64_t subscription = 0;

  template <typename Fields>
  void fields(Fields& f) {
    f.number(subscription);
  }
};

struct KeepRegistration {
  static constexpr Kind kKind{140};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;  // The registration's number, sent once the registration is on disk.
  wire::RequestId request{};
  wire::RegistrationText text{};

  template <typename Fields>
  void fields(Fields& f) {
    f.id(request).other(text);
  }
};

struct ListKept {
  static constexpr Kind kKind{141};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;  // a list of KeptRegistration

  template <typename Fields>
  void fields(Fields&) {}
};

struct RemoveKept {
  static constexpr Kind kKind{142};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;  // Empty, and sent once the removal is on disk.
  bool repeat = false;   // The registration may have been removed already.
  std::uint64_t number = 0;

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(repeat).number(number);
  }
};

// Acknowledges one event of a durable registration that a daemon keeps for a client, and asks for
// the next event.
struct ReadDurable {
  static constexpr Kind kKind{146};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;  // an EventRow, or empty
  wire::RequestId reader{};
  std::uint64_t number = 0;  // Counts the reader's calls. Call 0 takes over from another reader.
  wire::RegistrationText text{};
  std::optional<EventId> handled{};
  bool leaves = false;

  void fields(auto& f) { f.id(reader).number(number).other(text).id(handled).flag(leaves); }
};

}  // namespace headrace::call
