// The classes Node, Consumer and Member.
#include "bindings/python/node.h"

#include <pybind11/stl.h>
#include <pybind11/stl/filesystem.h>

#include <filesystem>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bindings/python/callbacks.h"
#include "bindings/python/convert.h"
#include "bindings/python/database.h"
#include "bindings/python/docstrings.h"
#include "bindings/python/events/durable.h"
#include "bindings/python/errors.h"
#include "bindings/python/host_methods.h"
#include "bindings/python/jobs/job_inbox.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/events/payloads.h"
#include "bindings/python/events/registrations.h"
#include "bindings/python/jobs/schedules.h"
#include "bindings/python/settings.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "nodes/runtime/setup.h"
#include "nodes/trust/credential_files.h"

namespace headrace::python {

namespace {

// Stands until the node closes, whatever becomes of the Python object, as a registration does.
struct ConsumerObject {
  std::shared_ptr<OpenNode> node;
  Consumer handle;
  std::weak_ptr<Kept> function{};  // Expires when a stopped consumer's last handler has returned.
};

std::vector<std::string> one_or_more_texts(const py::object& given, const char* what) {
  if (PyUnicode_Check(given.ptr())) return {std::string(to_text(given, what))};
  std::vector<std::string> texts;
  for (const auto& text : given) texts.emplace_back(to_text(text, what));
  return texts;
}

NodeObject open(const py::object& name, const std::optional<std::filesystem::path>& data,
                const py::object& listen, const py::object& join, const py::object& owner,
                const py::object& cluster, const py::object& tags, bool insecure, bool lan,
                bool beacon, const py::object& keep_results, const py::object& keep_results_count,
                const py::object& parallel, bool moved, bool force, const py::object& credential, bool migrate,
                bool is_private, const py::object& allow_users, const py::object& replica_listen,
                bool unix_sockets, bool shared_memory, const py::object& shared_memory_size, bool leaf) {
  NodeOptions options;
  options.leaf = leaf;
  options.shared_memory = shared_memory;
  if (!shared_memory_size.is_none()) {
    options.shared_memory_size = static_cast<std::size_t>(
        to_int(shared_memory_size, "shared_memory_size", static_cast<int>(limits::kSharedLeastPoolBytes),
               static_cast<int>(limits::kSharedPoolBytes)));
  }
  options.credential = to_credential(credential);
  options.migrate = migrate;
  options.is_private = is_private;
  options.allow_users = one_or_more_texts(allow_users, "allow_users");
  options.moved = moved;
  options.force = force;
  options.name = text_or_empty(name, "name");
  if (data) options.data = *data;
  options.listen = text_or_empty(listen, "listen");
  options.replica_listen = text_or_empty(replica_listen, "replica_listen");
  options.join = one_or_more_texts(join, "join");
  options.owner = text_or_empty(owner, "owner");
  options.cluster = to_text(cluster, "cluster");
  options.tags = to_texts(tags, "tags");
  options.insecure = insecure;
  options.lan = lan;
  options.beacon = beacon;
  options.unix_sockets = unix_sockets;
  options.keep_results = to_millis(keep_results, "keep_results");
  if (!keep_results_count.is_none()) {
    options.keep_results_count = static_cast<std::uint64_t>(
        to_int(keep_results_count, "keep_results_count", 0, std::numeric_limits<int>::max()));
  }
  if (!parallel.is_none()) options.parallel = static_cast<unsigned>(to_int(parallel, "parallel", 1, INT32_MAX));
  options.note = log_note;
  auto node = OpenNode::open(std::move(options));
  return {node, py::cast(JobsObject{node}), py::cast(SettingsObject{node}), make_schedules(node)};
}

// Of a consumer, as Python gives them.
struct Slots {
  py::object parallel, hwm, lwm;
};

ConsumerOptions to_options(const Slots& slots) {
  const auto mark = [](const py::object& given, const char* what) -> std::optional<unsigned> {
    if (given.is_none()) return std::nullopt;
    return static_cast<unsigned>(to_int(given, what, 0, static_cast<int>(limits::kHighWaterMark)));
  };
  ConsumerOptions options;
  options.parallel = static_cast<unsigned>(
      to_int(slots.parallel, "parallel", 1, static_cast<int>(limits::kParallel)));
  options.hwm = mark(slots.hwm, "hwm");
  options.lwm = mark(slots.lwm, "lwm");
  return options;
}

// Returns the first of a consumer's topics, and puts the others into `options`.
std::string split_topics(const py::object& topics, ConsumerOptions& options) {
  const bool is_list = PyList_Check(topics.ptr()) || PyTuple_Check(topics.ptr());
  if (!is_list) return std::string(to_text(topics, "topics"));
  const auto patterns = one_or_more_texts(topics, "topics");
  if (patterns.empty()) raise_invalid("topics: name at least one topic or pattern");
  options.more_topics.assign(patterns.begin() + 1, patterns.end());
  return patterns.front();
}

py::object consume(const NodeObject& self, const py::object& topics, const py::object& function,
                   const Slots& slots) {
  auto& node = self.node->get();
  const auto kept = self.node->keep(to_function(function, "fn", "job"));
  auto handler = job_handler(kept);
  auto options = to_options(slots);
  auto text = split_topics(topics, options);
  const auto remember = replace_redefined(py::cast(&self), "stop", from_text(text), function);
  auto handle = take(node.consume(std::move(text), std::move(handler), options));
  handle.keep();
  return remember(ConsumerObject{self.node, std::move(handle), kept});
}

ConsumerObject consume_into(const NodeObject& self, const py::object& inbox, int tag,
                            const py::object& topics, const py::object& parallel,
                            const py::object& hwm, const py::object& lwm) {
  auto options = to_options(Slots{parallel, hwm, lwm});
  options.one_thread = true;
  const auto first = split_topics(topics, options);
  auto handle = take(self.node->get().consume(first, inbox_handler(inbox, tag), options));
  handle.keep();
  return {self.node, std::move(handle)};
}

py::cpp_function consumer(const py::object& self, const py::object& topics,
                          const py::object& parallel, const py::object& hwm,
                          const py::object& lwm) {
  ConsumerOptions unused;
  split_topics(topics, unused);  // Refuses a decorator that was written without brackets.
  return py::cpp_function(
      [self, topics, slots = Slots{parallel, hwm, lwm}](const py::object& function) {
        consume(self.cast<NodeObject&>(), topics, function, slots);
        return function;
      },
      py::arg("function"));
}

void wait_ready(const NodeObject& self, const py::object& timeout) {
  auto& node = self.node->get();
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return node.wait_ready(wait); });
}

void wait_listener(const NodeObject& self, const py::object& topic, const py::object& timeout) {
  const auto& node = self.node->get();
  const auto text = to_text(topic, "topic");
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return node.wait_listener(text, wait); });
}

py::object lend(const NodeObject& self, const py::object& size) {
  auto& node = self.node->get();
  const auto bytes = static_cast<std::size_t>(
      to_int(size, "size", 0, static_cast<int>(limits::kEventPayloadBytes)));
  return to_loan(take(node.loan(bytes)));
}

py::list members(const NodeObject& self) {
  py::list list;
  for (auto& member : self.node->get().members()) list.append(py::cast(std::move(member)));
  return list;
}

void bind_member(py::module_& module) {
  py::class_<Member>(module, "Member")
      .def_property_readonly("id", [](const Member& member) { return member.id.hex(); })
      .def_property_readonly("name", [](const Member& member) { return from_text(member.name); })
      .def_readonly("state", &Member::state)
      .def_property_readonly("endpoint",
                             [](const Member& member) { return from_text(member.endpoint); })
      .def_readonly("incarnation", &Member::incarnation)
      .def_property_readonly("host", [](const Member& member) { return from_text(member.host); })
      .def_property_readonly("version",
                             [](const Member& member) { return from_text(member.version); })
      .def_readonly("protocol_level", &Member::protocol_level)
      .def_readonly("has_store", &Member::has_store)
      .def_readonly("revoked", &Member::revoked)
      .def_readonly("leaf", &Member::leaf)
      .def_readonly("draining", &Member::draining)
      .def_property_readonly("tags",
                             [](const Member& member) { return from_texts(member.tags); })
      .def_property_readonly("data_endpoint",
                             [](const Member& member) { return from_text(member.data_endpoint); })
      .def_readonly("advert_version", &Member::advert_version)
      .def_property_readonly("since", [](const Member& member) { return from_time(member.since); })
      .def_property_readonly("round_trip",
                             [](const Member& member) -> std::optional<double> {
                               if (!member.round_trip) return {};
                               return std::chrono::duration<double>(*member.round_trip).count();
                             })
      .def_property_readonly("clock_skew",
                             [](const Member& member) -> std::optional<double> {
                               if (!member.clock_skew) return {};
                               return std::chrono::duration<double>(*member.clock_skew).count();
                             })
      .def_property_readonly("security",
                             [](const Member& member) { return from_text(member.security); })
      .def_property_readonly("credential",
                             [](const Member& member) { return from_text(member.credential); })
      .def("__repr__", [](const Member& member) {
        return "<headrace.Member " + member.name + " " + member.state + " " + member.endpoint + ">";
      });
}

void bind_reply(py::module_& module) {
  py::class_<Reply>(module, "Reply")
      .def_property_readonly("params", [](const Reply& reply) { return from_params(reply.params); })
      .def_property_readonly("payload",
                             [](const Reply& reply) { return from_bytes(reply.payload); })
      .def_property_readonly("node", [](const Reply& reply) { return reply.node.hex(); })
      .def_property_readonly(
          "error",
          [](const Reply& reply) -> py::object {
            return reply.error.empty() ? py::object(py::none()) : from_text(reply.error);
          })
      .def("__repr__",
           [](const Reply& reply) { return "<headrace.Reply of " + reply.node.hex() + ">"; });
}

void bind_handles(py::module_& module) {
  py::class_<ConsumerObject>(module, "Consumer")
      .def(
          "stop",
          [](ConsumerObject& self) {
            self.node->get();
            self.handle.stop();
            drop_kept();
          })
      .def("_has_ended", [](const ConsumerObject& self) { return self.function.expired(); })
      .def("_interrupt", [](ConsumerObject& self) {
        self.node->get();
        self.handle.interrupt();
      });
}

std::uint64_t hand_over(const NodeObject& self, const py::object& to, bool retire, const py::object& drain,
                        const py::object& timeout) {
  const HandOverOptions options{std::string(to.is_none() ? "" : to_text(to, "to")), retire, to_millis(drain, "drain"),
                                to_millis(timeout, "timeout")};
  Node& node = self.node->get();
  return waiting([&] { return node.hand_over(options); });
}

void close_node(const NodeObject& self, const py::object& drain, bool hands_over, bool retire) {
  const HandOverOptions options{.retire = retire, .drain = to_millis(drain, "drain")};
  try {
    stop_relays(self);
    Node* node = (hands_over || retire) && !self.node->closes() ? &self.node->get() : nullptr;
    if (node != nullptr && !runtime::in_callback(*node)) waiting([&] { return node->hand_over(options); });
  } catch (const py::error_already_set&) {
    self.node->close(options.drain);
    throw;
  }
  self.node->close(options.drain);
}

void bind_life(NodeClass& node) {
  node.def(py::init(&open), py::kw_only(), py::arg("name") = py::none(),
           py::arg("data") = py::none(), py::arg("listen") = py::none(),
           py::arg("join") = py::tuple(), py::arg("owner") = py::none(),
           py::arg("cluster") = "default", py::arg("tags") = py::none(),
           py::arg("insecure") = false, py::arg("lan") = false, py::arg("beacon") = true,
           py::arg("keep_results") = 86'400, py::arg("keep_results_count") = py::none(), py::arg("parallel") = py::none(),
           py::arg("moved") = false, py::arg("force").noconvert() = false,
           py::arg("credential") = py::none(), py::arg("migrate") = false,
           py::arg("private") = false, py::arg("allow_users") = py::tuple(),
           py::arg("replica_listen") = py::none(), py::arg("unix_sockets") = true, py::arg("shared_memory") = true,
           py::arg("shared_memory_size") = py::none(), py::arg("leaf") = false)
      .def(
          "close", close_node, py::arg("drain") = 5.0, py::kw_only(), py::arg("hand_over").noconvert() = false,
          py::arg("retire").noconvert() = false)
      .def("hand_over", hand_over, py::arg("to") = py::none(), py::kw_only(), py::arg("retire").noconvert() = false,
           py::arg("drain") = 5.0, py::arg("timeout") = 40.0)
      .def("__enter__", [](const py::object& self) { return self; })
      .def("__exit__", [](const NodeObject& self, const py::args&) { stop_relays(self), self.node->close(); })
      .def("stop", [](const NodeObject& self) { self.node->stop(); })
      .def("run", [](const NodeObject& self) { self.node->run(); })
      .def("_check_credential", [](const NodeObject& self) { take(runtime::check_credential(self.node->get())); })
      .def("_check_authority",
           [](const NodeObject& self) {
             take(runtime::check_authority_is_protected(runtime::credential_path(self.node->get())));
           })
      .def("wait_ready", wait_ready, py::arg("timeout") = 5.0)
      .def_property_readonly("id", [](const NodeObject& self) { return self.node->id(); })
      .def_property_readonly("name",
                             [](const NodeObject& self) { return from_text(self.node->name()); })
      .def_property_readonly(
          "endpoint", [](const NodeObject& self) { return from_text(self.node->endpoint()); })
      .def_property_readonly("jobs", [](const NodeObject& self) { return self.jobs; })
      .def_property_readonly("settings", [](const NodeObject& self) { return self.settings; })
      .def("members", members)
      .def("__repr__", [](const NodeObject& self) {
        return "<headrace.Node " + self.node->name() + " " + self.node->endpoint() + ">";
      });
}

void bind_events(NodeClass& node) {
  node.def(
          "match_count",
          [](const NodeObject& self, const py::object& topic) {
            return self.node->get().match_count(to_text(topic, "topic"));
          },
          py::arg("topic"))
      .def("_expects_listeners",
           [](const NodeObject& self, const py::object& topic) {
             return runtime::expects_listeners(self.node->get(), to_text(topic, "topic"));
           })
      .def("loan", lend, py::arg("size"))
      .def("wait_listener", wait_listener, py::arg("topic"), py::arg("timeout") = 5.0);
}

void bind_consumers(NodeClass& node) {
  node.def(
          "consume",
          [](const NodeObject& self, const py::object& topics, const py::object& function,
             const py::object& parallel, const py::object& hwm, const py::object& lwm) {
            return consume(self, topics, function, {parallel, hwm, lwm});
          },
          py::arg("topics"), py::arg("fn"), py::arg("parallel") = 1, py::arg("hwm") = py::none(),
          py::arg("lwm") = py::none())
      .def("_consume_into", consume_into)
      .def("consumer", consumer, py::arg("topics"), py::arg("parallel") = 1,
           py::arg("hwm") = py::none(), py::arg("lwm") = py::none());
}

}  // namespace

std::string to_credential(const py::object& given) {
  if (!py::hasattr(given, "__fspath__")) return text_or_empty(given, "credential");
  return py::module_::import("os").attr("fsencode")(given).cast<std::string>();
}

void bind_node(py::module_& module) {
  bind_member(module);
  bind_reply(module);
  bind_handles(module);
  NodeClass node(module, "Node", class_docstring("Node"));
  bind_life(node);
  bind_events(node);
  bind_registrations(module, node);
  bind_publish(node);
  bind_durable(module);
  bind_host_methods(node);
  bind_database(module, node);
  bind_consumers(node);
  bind_schedules(module, node);
}

}  // namespace headrace::python
