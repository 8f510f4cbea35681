// Channel<T>: a topic whose events have the type T. Codec<T> encodes the events, and the header
// `content-type` names their type.
//
// A channel is a constant that any thread may use. Each function blocks and fails like the function
// of Node or Client that has the same name. See docs/reference/cpp.md.
#pragma once

#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include "headrace/codec.h"
#include "headrace/node.h"

namespace headrace {

class Client;

namespace runtime {

// The header `content-type` of one type. It is encoded once, so that an event needs no allocation.
class EventType final {
 public:
  explicit EventType(std::string name);
  bool matches(const Headers& headers) const;
  Error mismatch(const Headers& headers) const;
  PublishOptions added_to(PublishOptions options) const;
  Result<Published> publish(Node& node, std::string_view topic, const ParamSet& params,
                            BytesView payload, Millis timeout, const PublishOptions& options) const;
  Result<Published> publish(Node& node, std::string_view topic, const ParamSet& params,
                            const packing::PayloadArrays& arrays, Millis timeout,
                            const PublishOptions& options) const;
  const ParamSet& no_params() const { return no_params_; }

 private:
  std::string name_;
  Bytes headers_, extras_;  // Both are empty if `name_` is not a valid header.
  ParamSet no_params_;
};

// Thrown in a channel's callback. A durable event then becomes DEAD without further attempts.
struct UndecodableEvent final : std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace runtime

// NOLINTBEGIN(performance-unnecessary-value-param): clang-tidy 16 overlooks moves in templates.
template <typename T>
class Channel {
 public:
  // The channel does not copy `topic`. For receiving, `topic` may be a wildcard pattern.
  constexpr explicit Channel(std::string_view topic) : topic_(topic) {}
  template <std::same_as<std::string> Temporary>
  explicit Channel(const Temporary&&) = delete;
  constexpr std::string_view topic() const { return topic_; }

  Result<Published> publish(Node& node, const T& value, Millis timeout = kPublishTimeout,
                            const PublishOptions& options = {}) const {
    if constexpr (is_described()) {
      packing::PayloadArrays arrays;
      const ParamSet params = Codec<T>::encode_apart(value, arrays);
      return type().publish(node, topic_, params, arrays, timeout, options);
    } else {
      return encode(value, [&](const ParamSet& params, BytesView payload) {
        return type().publish(node, topic_, params, payload, timeout, options);
      });
    }
  }
  Result<Published> try_publish(Node& node, const T& value,
                                const PublishOptions& options = {}) const {
    return publish(node, value, Millis{0}, options);
  }
  Result<Published> publish(std::same_as<Client> auto& client, const T& value,
                            Millis timeout = kPublishTimeout,
                            const PublishOptions& options = {}) const {
    return encode(value, [&](const ParamSet& params, BytesView payload) {
      return client.publish(topic_, params, payload, timeout, type().added_to(options));
    });
  }
  // Returns an event for publish_durable(), a Transaction or RunningJob::publish().
  DurableEvent durable(const T& value) const {
    return encode(value, [&](const ParamSet& params, BytesView payload) {
      return DurableEvent{std::string(topic_), params, Bytes(payload), type().added_to({}).headers};
    });
  }

  // `callback` takes (const T&) or (const T&, const Event&), and may be move-only. An event that
  // decode() refuses counts as a failed callback, and the node logs the reason. A durable
  // registration makes that event DEAD instead.
  template <typename F>
  Result<Registration> subscribe(Node& node, F callback, OnOptions options = {}) const {
    return node.subscribe(std::string(topic_), decoding(std::move(callback)), std::move(options));
  }
  template <typename F>
  Result<Registration> on(Node& node, F callback, OnOptions options = {}) const {
    return node.on(std::string(topic_), decoding(std::move(callback)), std::move(options));
  }

  // Decodes an event that you have received yourself, for example from a client's subscription.
  // kInvalid: the event has another type or is malformed.
  static Result<T> decode(const Event& event) {
    return decode(event.headers, event.params, event.payload, [&] { return event.view(); });
  }
  static Result<T> decode(const ReceivedEvent& event) {
    return decode(event.headers, event.params, event.bytes(), [&] {
      return event.payload.empty() ? event.view : PayloadView::copy_of(event.payload);
    });
  }

 private:
  // False if the program has its own Codec for a described struct.
  static constexpr bool is_described() {
    return requires { &Codec<T>::decode_shared; };
  }

  static const runtime::EventType& type() {
    // The object is never destroyed, because the callbacks of a static Node can run during exit.
    static const auto* const kType = new runtime::EventType(std::string(Codec<T>::type()));
    return *kType;
  }
  static auto encode(const T& value, const auto& send) {
    if constexpr (is_described()) {
      packing::PayloadArrays arrays;
      const ParamSet params = Codec<T>::encode_apart(value, arrays);
      const auto in_place = arrays.in_place();
      return in_place ? send(params, *in_place) : send(params, arrays.joined());
    } else if constexpr (std::same_as<std::remove_cvref_t<decltype(Codec<T>::encode(value))>,
                                      ParamSet>) {
      return send(Codec<T>::encode(value), BytesView());
    } else {
      if constexpr (requires { Codec<T>::kSendsRawBytes; }) {
        if (const Bytes& mask = packing::padding_mask<T>(); !mask.empty()) {
          Bytes bytes(Codec<T>::encode(value));
          for (std::size_t index = 0; index != sizeof(T); ++index) bytes[index] &= mask[index];
          return send(type().no_params(), bytes);
        }
      }
      return send(type().no_params(), Codec<T>::encode(value));
    }
  }
  // `share` returns the payload in a form that an array can keep.
  static Result<T> decode(const Headers& headers, const ParamSet& params, BytesView payload,
                          [[maybe_unused]] const auto& share) {
    if (!type().matches(headers)) return fail(type().mismatch(headers));
    if constexpr (is_described()) {
      return Codec<T>::decode_shared(params, payload.empty() ? PayloadView() : share());
    } else {
      return Codec<T>::decode(params, payload);
    }
  }
  template <bool kIsCoroutine>
  static void refuse_coroutine() {
    static_assert(!kIsCoroutine,
                  "a coroutine cannot be a callback, because it would never run; read a "
                  "Subscription with asio::async_next(), and decode() each event");
  }
  template <typename F>
  static auto decoding(F callback) {
    static_assert(std::invocable<F&, T, const Event&> || std::invocable<F&, T>,
                  "the callback of a Channel<T> must be `void(const T& value)` or "
                  "`void(const T& value, const headrace::Event& event)`");
    // The order matters for a generic callback, which must not be tried with other arguments.
    if constexpr (std::invocable<F&, T, const Event&>) {
      refuse_coroutine<ReturnsAwaitable<F, T, const Event&>>();
    } else {
      refuse_coroutine<ReturnsAwaitable<F, T>>();
    }
    return [shared = std::make_shared<F>(std::move(callback))](const Event& event) {
      auto value = decode(event);
      if (!value) throw runtime::UndecodableEvent(value.error().message);
      if constexpr (std::invocable<F&, T, const Event&>) {
        (*shared)(std::move(*value), event);
      } else if constexpr (std::invocable<F&, T>) {
        (*shared)(std::move(*value));
      }
    };
  }

  std::string_view topic_;
};
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace headrace
