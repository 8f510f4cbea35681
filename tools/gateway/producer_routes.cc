#include "tools/gateway/producer_routes.h"

#include "core/call/job/job_options.h"
#include "core/call/job/job_value.h"
#include "headrace/limits/gateway.h"
#include "nodes/control/transaction.h"
#include "nodes/control/try_calls.h"
#include "nodes/threads/clock.h"
#include "tools/cli/json.h"
#include "tools/gateway/fields.h"
#include "tools/gateway/origin.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {
namespace {

// Calls `send` with the request's body and its Origin. `send` returns as CallTarget::try_ask().
template <typename Read, typename Send>
Result<void> send_body(const Request& request, const Read& read, const Send& send) {
  auto origin = Origin::of(request);
  if (!origin) return fail(origin.error());
  auto body = read(request.body);
  if (!body) return fail(body.error());
  return control::or_full(send(*body, *origin));
}

tl::unexpected<Error> lost_key_store() {
  return fail(Code::kUnreachable,
              "the gateway has lost the store to which it sends adds; repeat the request");
}

// Returns the callback for a call. It holds the token, so that a reload does not cut the call off.
template <typename Format>
auto answering(const Request& request, Format format) {
  return [exchange = request.exchange, token = request.token, client = request.client,
          format = std::move(format)](const auto& outcome) {
    auto good = outcome.map([](const auto&) {});
    if (!good && good.error().code == Code::kClosed)
      good = client && client != token->client() ? lost_key_store() : shutting_down();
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

Json marked(Json json, bool is_repeat) {
  if (is_repeat) json["repeated"] = true;
  return json;
}

Json added_json(const JobId& id, bool existed, bool is_repeat) {
  return marked({{"id", id.hex()}, {"existed", existed}}, is_repeat);
}

Json stored_json(const Stored& event) {
  return marked(
      {{"id", event.id.hex()}, {"destinations", event.destinations}, {"existed", event.repeated}},
      event.repeated);
}

Json published_json(const Published& event) {
  return {{"id", event.id.hex()}, {"destinations", event.destinations}, {"dropped", event.dropped}};
}

Json reply_json(Keys keys, const Reply& reply) {
  return {{"params", to_typed_json(reply.params, keys)},
          daemon::payload_member(reply.payload),
          {"node", reply.node.hex()}};
}

Json job_json(Keys keys, const JobInfo& job) {
  Json json;
  for (const auto& [name, value] : to_value(job)) {
    const bool is_from_user = name == "params" || name == "result" || name == "kept";
    json[name] = is_from_user ? to_typed_json(value, keys) : cli::to_json(value);
  }
  return json;
}

Json committed_json(const Committed& committed, const std::vector<JobId>& sent) {
  Json jobs = Json::array(), events = Json::array();
  for (std::size_t i = 0; i < std::min(sent.size(), committed.jobs.size()); ++i) {
    jobs.push_back(added_json(committed.jobs[i], committed.jobs[i] != sent[i],
                              std::ranges::binary_search(committed.repeated_jobs, i)));
  }
  for (const Stored& event : committed.events) events.push_back(stored_json(event));
  const auto is_repeat = [](const Json& item) { return item.contains("repeated"); };
  const bool is_all_known = (!jobs.empty() || !events.empty()) &&
                            std::ranges::all_of(jobs, is_repeat) &&
                            std::ranges::all_of(events, is_repeat);
  return marked({{"jobs", std::move(jobs)}, {"events", std::move(events)}}, is_all_known);
}

// A transaction that is too large will never fit, so the status must not advise another try.
tl::unexpected<Error> refused_item(const char* key, std::size_t index, Error why) {
  if (why.code == Code::kFull) why.code = Code::kInvalid;
  return fail(std::string("key '") + key + "': item " + std::to_string(index + 1) + ": ", why);
}

}  // namespace

Result<void> post_job(const Request& request) {
  return send_body(request, read_job_body, [&](JobSpec& spec, Origin& origin) -> Result<bool> {
    const Bytes digest = origin.apply(spec);
    auto job = to_new_job(std::move(spec));
    if (!job) return fail(job.error());
    if (!digest.empty()) job->extras.edit().request_digest = digest;
    const auto format = [](const Answer& answer) {
      const auto& added = std::get<Added>(answer);
      return added_json(added.ids.front(), added.existed(0), added.is_repeat(0));
    };
    return client::connection_of(*request.client)
        ->try_ask(control::add_of_one(std::move(*job)), runtime::transfer_deadline(),
                  answering(request, format));
  });
}

Result<void> post_transaction(const Request& request) {
  return send_body(request, read_transaction_body,
                   [&](Additions& all, Origin& origin) -> Result<bool> {
                     auto transaction = request.client->transaction();
                     if (!transaction) return fail(transaction.error());
                     std::vector<JobId> ids;
                     for (JobSpec& job : all.jobs) {
                       const Bytes digest = origin.apply(job);
                       const auto id = control::add_to(*transaction, std::move(job), digest);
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
  return send_body(
      request, read_workflow_body, [&](Workflow& tree, Origin& origin) -> Result<bool> {
        const Bytes digest = origin.apply(tree);
        auto made = control::to_call(std::move(tree), digest);
        if (!made) return fail(made.error());
        const auto done = [root = made->root, respond = answering(request, std::identity())](
                              const Result<Answer>& answer) {
          respond(control::to_root_handle(nullptr, answer, root).map([&](const JobHandle& job) {
            const bool is_repeat = !std::get<Committed>(*answer).repeated_jobs.empty();
            return added_json(job.id(), job.existed(), is_repeat);
          }));
        };
        return client::connection_of(*request.client)
            ->try_ask(std::move(made->call), runtime::transfer_deadline(), done);
      });
}

Result<void> get_job(const Request& request) {
  const auto id = parse_job_id(request.name);
  if (!id) return fail(id.error());
  Fields query(request.query);
  const auto wait = query.finish(query.duration("wait", limits::kGatewayWait).value_or(Millis{0}));
  if (!wait) return fail(wait.error());
  CallTarget& target = *request.token->connection();
  const auto format = std::bind_front(job_json, request.keys);
  if (*wait == Millis{0})
    return control::or_full(
        control::try_get(target, *id, runtime::transfer_deadline(), answering(request, format)));
  return target.wait_async(*id, limits::kResultBytes, answering(request, format),
                           runtime::mono_now() + *wait, stop_at_close(request));
}

Result<void> post_event(const Request& request) {
  return send_body(request, read_event_body, [&](EventBody& body, Origin& origin) -> Result<bool> {
    client::Connection& target = *client::connection_of(*request.client);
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
                                  answering(request, std::bind_front(reply_json, request.keys)),
                                  stop_at_close(request));
    });
  });
}

}  // namespace headrace::gateway
