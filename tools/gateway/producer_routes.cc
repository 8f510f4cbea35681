#include "tools/gateway/producer_routes.h"

#include "core/call/job/job_options.h"
#include "core/call/job/job_value.h"
#include "headrace/limits/gateway.h"
#include "nodes/control/try_calls.h"
#include "nodes/daemon/trace_context.h"
#include "nodes/threads/clock.h"
#include "tools/cli/json.h"
#include "tools/gateway/bodies.h"
#include "tools/gateway/fields.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {
namespace {

// What the HTTP headers add to the jobs and events of a request.
class Origin final {
 public:
  static Result<Origin> of(const Request& request) {
    const HttpRequest& http = request.exchange->request();
    Origin origin;
    for (const auto& [name, value] : http.headers) {
      if (name == "traceparent" || name == "tracestate" || name == "baggage") {
        std::string& list = origin.trace_[name];
        list.append(list.empty() ? "" : ",").append(value);
      } else if (name == "idempotency-key") {
        if (value.empty() || value.size() > limits::kJobKeyBytes || !origin.seed_.empty()) {
          return fail(Code::kInvalid, "give one header Idempotency-Key with 1 to " +
                                          std::to_string(limits::kJobKeyBytes) + " bytes");
        }
        // The holder of another token cannot predict these IDs, and so cannot take them first.
        origin.seed_ = hash_of_secret(request.token->entry().hash + http.path + '\n' + value);
      }
    }
    return origin;
  }

  const Headers& trace() const { return trace_; }

  // Completes a job or a durable event. Later releases must derive the same IDs.
  template <typename Item>
  void apply(Item& item) {
    daemon::continue_trace(trace_, item.headers);
    const auto position = items_++;
    if (item.id || seed_.empty()) return;
    item.id =
        decltype(item.id)::value_type::from_raw(hash_of_secret(seed_ + std::to_string(position)));
  }

  Result<PublishOptions> best_effort_options(const DurableEvent& event) const {
    if (!seed_.empty()) {
      return fail(Code::kInvalid,
                  "a best-effort event or a request cannot be deduplicated; leave out the header "
                  "Idempotency-Key, or publish a durable event");
    }
    PublishOptions options{event.headers, event.retain};
    daemon::continue_trace(trace_, options.headers);
    return options;
  }

 private:
  Headers trace_;
  Bytes seed_;  // Empty without an Idempotency-Key.
  std::size_t items_ = 0;
};

// Calls `send` with the request's body and its Origin. `send` returns as CallTarget::try_ask().
template <typename Read, typename Send>
Result<void> send_body(const Request& request, const Read& read, const Send& send) {
  auto origin = Origin::of(request);
  if (!origin) return fail(origin.error());
  auto body = read(request.body);
  if (!body) return fail(body.error());
  return control::or_full(send(*body, *origin));
}

// A store refuses another job under a known ID, but only marks such an event.
Result<void> check_repeat(const auto&) { return {}; }
Result<void> check_repeat(const Stored& event) {
  if (!event.differs) return {};
  return fail(Code::kInvalid,
              "event " + event.id.hex() +
                  " was not stored, because a different event had the same ID or Idempotency-Key");
}

// Returns the callback for a call. It holds the token, so that a reload does not cut the call off.
template <typename Format>
auto answering(const Request& request, Format format) {
  return [exchange = request.exchange, token = request.token,
          format = std::move(format)](const auto& outcome) {
    auto good = outcome.and_then([](const auto& value) { return check_repeat(value); });
    if (!good && good.error().code == Code::kClosed) good = shutting_down();
    if (!good) return exchange->respond(cli::error_response(good.error()));
    answer(*exchange, format(*outcome));
  };
}

// A wait whose client has gone should cost the cluster nothing more.
std::stop_token stop_at_close(const Request& request) {
  std::stop_source source;
  request.exchange->on_close([source]() mutable { source.request_stop(); });
  return source.get_token();
}

Json added_json(const JobId& id, bool existed) {
  Json json;
  json["id"] = id.hex();
  json["existed"] = existed;
  return json;
}

Json handle_json(const JobHandle& job) { return added_json(job.id(), job.existed()); }

Json stored_json(const Stored& event) {
  return {
      {"id", event.id.hex()}, {"destinations", event.destinations}, {"existed", event.repeated}};
}

Json published_json(const Published& event) {
  return {{"id", event.id.hex()}, {"destinations", event.destinations}, {"dropped", event.dropped}};
}

Json reply_json(const Reply& reply) {
  return {{"params", to_typed_json(reply.params)},
          daemon::payload_member(reply.payload),
          {"node", reply.node.hex()}};
}

Json job_json(const JobInfo& job) {
  Json json;
  for (const auto& [name, value] : to_value(job)) {
    const bool is_from_user = name == "params" || name == "result" || name == "kept";
    json[name] = is_from_user ? to_typed_json(value) : cli::to_json(value);
  }
  return json;
}

Json committed_json(const Committed& committed, const std::vector<JobId>& sent) {
  Json jobs = Json::array(), events = Json::array();
  for (std::size_t i = 0; i < std::min(sent.size(), committed.jobs.size()); ++i)
    jobs.push_back(added_json(committed.jobs[i], committed.jobs[i] != sent[i]));
  for (const Stored& event : committed.events) {
    events.push_back(stored_json(event));
    if (event.differs) events.back()["differs"] = true;
  }
  return {{"jobs", std::move(jobs)}, {"events", std::move(events)}};
}

// A transaction that is too large will never fit, so the status must not advise another try.
tl::unexpected<Error> refused_item(const char* key, std::size_t index, Error why) {
  if (why.code == Code::kFull) why.code = Code::kInvalid;
  return fail(std::string("key '") + key + "': item " + std::to_string(index + 1) + ": ", why);
}

}  // namespace

Result<void> post_job(const Request& request) {
  return send_body(request, read_job_body, [&](JobSpec& job, Origin& origin) {
    origin.apply(job);
    return control::try_add(request.token->connection(), std::move(job),
                            runtime::transfer_deadline(), answering(request, handle_json));
  });
}

Result<void> post_transaction(const Request& request) {
  return send_body(request, read_transaction_body,
                   [&](Additions& all, Origin& origin) -> Result<bool> {
                     auto transaction = request.token->client().transaction();
                     if (!transaction) return fail(transaction.error());
                     std::vector<JobId> ids;
                     for (JobSpec& job : all.jobs) {
                       origin.apply(job);
                       const auto id = transaction->add(std::move(job));
                       if (!id) return refused_item("jobs", ids.size(), id.error());
                       ids.push_back(*id);
                     }
                     for (std::size_t index = 0; index < all.events.size(); ++index) {
                       origin.apply(all.events[index]);
                       const auto id = transaction->publish(all.events[index]);
                       if (!id) return refused_item("events", index, id.error());
                     }
                     all = {};
                     return control::commit(*transaction, runtime::transfer_deadline())
                         .map([&](const Committed& committed) {
                           answer(*request.exchange, committed_json(committed, ids));
                           return true;
                         });
                   });
}

Result<void> post_workflow(const Request& request) {
  return send_body(request, read_workflow_body, [&](Workflow& workflow, Origin& origin) {
    origin.apply(workflow.job);
    continue_trace(origin.trace(), workflow);
    return control::try_add_workflow(request.token->connection(), std::move(workflow),
                                     runtime::transfer_deadline(), answering(request, handle_json));
  });
}

Result<void> get_job(const Request& request) {
  const auto id = parse_job_id(request.name);
  if (!id) return fail(id.error());
  Fields query(request.query);
  const auto wait = query.finish(query.duration("wait", limits::kGatewayWait).value_or(Millis{0}));
  if (!wait) return fail(wait.error());
  CallTarget& target = *request.token->connection();
  if (*wait == Millis{0})
    return control::or_full(
        control::try_get(target, *id, runtime::transfer_deadline(), answering(request, job_json)));
  return target.wait_async(*id, limits::kResultBytes, answering(request, job_json),
                           runtime::mono_now() + *wait, stop_at_close(request));
}

Result<void> post_event(const Request& request) {
  return send_body(request, read_event_body, [&](EventBody& body, Origin& origin) -> Result<bool> {
    client::Connection& target = *request.token->connection();
    DurableEvent& event = body.event;
    if (body.is_durable) {
      origin.apply(event);
      return control::try_publish_durable(target, event, runtime::transfer_deadline(),
                                          answering(request, stored_json));
    }
    return origin.best_effort_options(event).and_then([&](const PublishOptions& options) {
      return target.try_publish(
          {event.topic, event.params, event.payload, kPublishTimeout, options},
          answering(request, published_json));
    });
  });
}

Result<void> post_request(const Request& request) {
  return send_body(request, read_request_body, [&](const RequestBody& body, const Origin& origin) {
    const DurableEvent& event = body.event;
    return origin.best_effort_options(event).and_then([&](const PublishOptions& options) {
      return control::try_request(*request.token->connection(),
                                  {event.topic, event.params, event.payload, body.timeout, options},
                                  answering(request, reply_json), stop_at_close(request));
    });
  });
}

}  // namespace headrace::gateway
