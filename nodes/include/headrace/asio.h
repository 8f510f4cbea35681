// Asynchronous operations for Boost.Asio 1.74 or later, on a Node or a Client.
// See docs/guides/cpp-event-loops.md. headrace/asio_task.h adds typed tasks.
//
// - Each function takes any completion token, with the signature void(Result<T>), and copies its
//   arguments. The node or client must exist until the operation has started.
// - The handler runs exactly once on its associated executor, so you need no Node::descriptor().
//   If the execution context is destroyed first, it destroys the handler instead. A handler
//   without an executor runs on Asio's system executor.
// - A cancelled wait ends with kClosed. Cancel a wait with a stop token or, since Boost 1.77, with
//   Asio's cancellation. An add, a publish and a close cannot be cancelled.
// - g++ 12 destroys an aggregate twice if it is built inside a co_await expression. So store a
//   JobSpec, a Workflow, a DurableEvent or a ParamSet in a variable first.
#pragma once

#include "headrace/asio_operation.h"
#include "headrace/client.h"

namespace headrace::asio {

template <typename T>
concept Host = std::derived_from<T, Node> || std::derived_from<T, Client>;

// When a wait ends early. Give a duration, a stop token, or both in braces.
struct Until {
  Until() = default;
  Until(std::stop_token token) : stop(std::move(token)) {}
  template <typename Rep, typename Period>
  Until(std::chrono::duration<Rep, Period> time, std::stop_token token = {})
      : timeout(std::chrono::duration<double>(time) < std::chrono::years{100}
                    ? std::chrono::ceil<Millis>(time)
                    : kForever),
        stop(std::move(token)) {}

  std::optional<Millis> timeout;
  std::stop_token stop;
};

namespace detail {
inline Jobs& jobs_of(Node& node) { return node.jobs(); }
inline Client& jobs_of(Client& client) { return client; }
}  // namespace detail

// These four operations complete as add(), add_many(), add_workflow() and publish_durable() of a
// node return, with a timeout of 30 s. kFull also means that too many calls are pending.
template <Host Target, typename Token>
auto async_add(Target& host, const JobSpec& spec, Token token) {
  return detail::initiate<JobHandle>(token, {},
                                     [&host, copy = spec](const auto& done, auto&) mutable {
                                       return detail::jobs_of(host).try_add(std::move(copy), done);
                                     });
}

template <Host Target, typename Token>
auto async_add_many(Target& host, const std::vector<JobSpec>& specs, Token token) {
  return detail::initiate<std::vector<JobHandle>>(
      token, {}, [&host, copy = specs](const auto& done, auto&) mutable {
        return detail::jobs_of(host).try_add_many(std::move(copy), done);
      });
}

template <Host Target, typename Token>
auto async_add_workflow(Target& host, const Workflow& workflow, Token token) {
  return detail::initiate<JobHandle>(
      token, {}, [&host, copy = workflow](const auto& done, auto&) mutable {
        return detail::jobs_of(host).try_add_workflow(std::move(copy), done);
      });
}

template <Host Target, typename Token>
auto async_publish_durable(Target& host, const DurableEvent& event, Token token) {
  return detail::initiate<Stored>(token, {},
                                  [&host, copy = event](const auto& done, auto&) mutable {
                                    return host.try_publish_durable(copy, done);
                                  });
}

// Completes with the Result<Value> of JobHandle::result(). By default, there is no timeout.
template <typename Token>
auto async_result(const JobHandle& job, const Until& until, Token token) {
  return detail::initiate<Value>(
      token, until.stop, [job, until](const auto& done, auto& operation) {
        return operation.awaiting(job).try_result(done, until.timeout, operation.stop_token());
      });
}
template <typename Token>
auto async_result(const JobHandle& job, Token token) {
  return asio::async_result(job, Until(), std::move(token));
}

// Completes with the Result<Reply> of Node::request(). The default timeout is 5 s.
template <Host Target, typename Token>
auto async_request(Target& host, std::string_view topic, const ParamSet& params, BytesView payload,
                   const Until& until, Token token) {
  auto begin = [&host, name = std::string(topic), params, bytes = Bytes(payload), until](
                   const auto& done, auto& operation) {
    return host.request_async(name, params, bytes, done, until.timeout.value_or(Millis{5000}),
                              operation.stop_token());
  };
  return detail::initiate<Reply>(token, until.stop, std::move(begin));
}
template <Host Target, typename Token>
auto async_request(Target& host, std::string_view topic, const ParamSet& params, Token token) {
  return asio::async_request(host, topic, params, BytesView(), Until(), std::move(token));
}

// Completes with the next event of a Subscription or a ClientSubscription, as Result<ReceivedEvent>.
// kClosed: the subscription has ended. A wait that times out or is cancelled takes no event.
template <typename Events, typename Token>
auto async_next(const Events& events, const Until& until, Token token) {
  auto begin = [buffer = events.buffer(), until](const auto& done,
                                                 auto& operation) -> Result<void> {
    constexpr auto kCancelled = "the wait was cancelled";
    if (operation.stop_token().stop_requested()) return fail(Code::kClosed, kCancelled);
    const auto read = buffer->read(done);
    operation.on_stop([=] { buffer->cancel(read, {Code::kClosed, kCancelled}); });
    if (until.timeout)
      operation.after(*until.timeout, [=] {
        buffer->cancel(read, {Code::kTimeout, "no event arrived in time"});
      });
    return {};
  };
  return detail::initiate<ReceivedEvent>(token, until.stop, std::move(begin));
}
template <typename Events, typename Token>
auto async_next(const Events& events, Token token) {
  return asio::async_next(events, Until(), std::move(token));
}

// Completes with the Result<void> of Node::close(). Deferred jobs can finish on the executor meanwhile.
template <typename Token>
auto async_close(Node& node, Millis drain, Token token) {
  return detail::initiate<void>(
      token, {}, [&node, drain](const auto& done, auto&) { return node.close_async(drain, done); });
}

}  // namespace headrace::asio
