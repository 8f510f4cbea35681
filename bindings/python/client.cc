#include "bindings/python/client.h"

#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/greenlets.h"
#include "bindings/python/host_methods.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/schedules.h"
#include "bindings/python/node.h"
#include "bindings/python/settings.h"
#include "core/base/pinned_address.h"
#include "core/base/timers/shutdown.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/client/follow_node.h"
#include "nodes/client/store_list.h"
#include "transport/endpoint.h"

template <>
class pybind11::detail::type_caster<headrace::client::StoreList>
    : public headrace::python::CheckedCaster<headrace::client::StoreList> {};

namespace headrace::python {

namespace {

// Returns a comma-separated list. Empty if neither the argument nor the environment names a node.
std::optional<std::string> named_endpoint(const py::object& node) {
  std::string text = text_or_empty(node, "node");
  const bool given = !text.empty();
  // NOLINTNEXTLINE(concurrency-mt-unsafe): Python changes the environment only under the GIL.
  if (const char* named = std::getenv("HEADRACE_NODE"); !given && named != nullptr) text = named;
  if (text.empty()) return std::nullopt;
  const std::string source = given ? "node: " : "$HEADRACE_NODE: ";
  std::vector<NodeId> pins;
  const auto nodes = client::endpoints_of({.endpoint = text}, &pins);
  if (!nodes) raise_invalid(source + nodes.error().message);
  std::vector<std::string> endpoints;
  for (const auto& one : *nodes)
    endpoints.push_back(PinnedAddress{pins[endpoints.size()], one.text()}.text());
  return client::join_endpoints(endpoints);
}

std::shared_ptr<OpenClient> open_client(const py::object& node, const py::object& cluster,
                                        const py::object& credential, bool migrate, bool insecure,
                                        const py::object& timeout, const py::object& owner) {
  const auto named = named_endpoint(node);
  ClientOptions options{.endpoint = named.value_or(std::string(kUnnamedEndpoint)),
                        .cluster = text_or_empty(cluster, "cluster"),
                        .timeout = to_millis_or_none(timeout, "timeout").value_or(Millis{5000}),
                        .credential = to_credential(credential),
                        .migrate = migrate,
                        .insecure = insecure,
                        .owner = text_or_empty(owner, "owner"),
                        .extend_timeout = timeout.is_none()};
  if (const auto good = client::check_owner(options.owner); !good) raise(good.error());
  cooperate_with_gevent();
  options = take(client::with_default_node(std::move(options)));
  return std::make_shared<OpenClient>(std::move(options));
}

client::StoreList store_list_of(const py::object& node, const py::object& cluster) {
  const auto endpoint = named_endpoint(node).value_or(std::string(kUnnamedEndpoint));
  return {endpoint, text_or_empty(cluster, "cluster")};
}

py::object stores_of(const NodeObject& node, const std::string& seeds) {
  const auto stores = client::pinned_stores(node.node->get().members(), seeds);
  return from_value(Value::Array(stores.begin(), stores.end()));
}

py::dict keywords_to_join(client::StoreList& stores, const py::kwargs& given) {
  const auto option = [&](const char* name) { return given.attr("get")(name); };
  const auto is_set = [&](const char* name) { return static_cast<bool>(py::bool_(option(name))); };
  NodeOptions options;
  options.listen = text_or_empty(option("listen"), "listen");
  options.credential = to_credential(option("credential"));
  if (is_set("join")) options.join = one_or_many(option("join"), "join");
  if (is_set("allow_users"))
    options.allow_users = one_or_many(option("allow_users"), "allow_users");
  options.tags = to_texts(option("tags"), "tags");
  options.lan = is_set("lan");
  options.insecure = is_set("insecure");
  options.migrate = is_set("migrate");
  options.is_private = is_set("private");
  options.leaf = is_set("leaf");
  const auto joining = waiting([&] { return stores.join(options); });

  py::dict keywords = given.attr("copy")();
  keywords["cluster"] = from_text(joining.cluster);
  keywords["join"] = from_value(Value::Array(joining.join.begin(), joining.join.end()));
  keywords["allow_users"] =
      from_value(Value::Array(joining.allow_users.begin(), joining.allow_users.end()));
  keywords["tags"] = from_texts(joining.tags);
  keywords["lan"] = joining.lan;
  keywords["insecure"] = joining.insecure;
  keywords["migrate"] = joining.migrate;
  keywords["private"] = joining.is_private;
  keywords["leaf"] = joining.leaf;
  if (!joining.listen.empty()) keywords["listen"] = from_text(joining.listen);
  if (joining.credential != options.credential) {
    keywords["credential"] =
        py::module_::import("os").attr("fsdecode")(from_bytes(joining.credential));
  }
  return keywords;
}

py::object leaf_advice(const NodeObject& node) {
  const auto note = client::recommend_leaf(node.node->get().members());
  if (!note) return py::none();
  return from_text(note->text);
}

void close_client(OpenClient& self, const py::object& drain) {
  self.close(drain.is_none() ? timers::kDrain : to_millis(drain, "drain"));
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
}

double seconds_since_progress(OpenClient& self) {
  const auto sent_at = client::connection_of(*self.get())->sent_at();
  return std::chrono::duration<double>(runtime::mono_now() - sent_at).count();
}

double seconds_to_reach(const client::StoreList& stores) {
  return std::chrono::duration<double>(stores.time_to_reach()).count();
}

py::list members_of(OpenClient& self, const py::object& timeout) {
  const auto client = self.get();
  const auto wait = to_millis(timeout, "timeout");
  py::list list;
  for (auto& member : waiting([&] { return client->members(wait); })) {
    list.append(py::cast(std::move(member)));
  }
  return list;
}

}  // namespace

void bind_client(py::module_& module) {
  ClientClass client(module, "Client");
  client.def("close", close_client, py::arg("drain") = 5.0)
      .def("__enter__", [](const py::object& self) { return self; })
      .def("__exit__", [](OpenClient& self, const py::args&) { close_client(self, py::none()); })
      .def_property_readonly("endpoint",
                             [](OpenClient& self) { return from_text(self.endpoint()); })
      .def_property_readonly("jobs",
                             [](OpenClient& self) { return JobsObject{self.shared_from_this()}; })
      .def_property_readonly(
          "settings", [](OpenClient& self) { return SettingsObject{self.shared_from_this()}; })
      .def_property_readonly(
          "schedules", [](OpenClient& self) { return make_schedules(self.shared_from_this()); })
      .def("members", members_of, py::arg("timeout") = 5.0)
      .def("_seconds_since_progress", seconds_since_progress)
      .def("__repr__",
           [](OpenClient& self) { return from_text("<headrace.Client " + self.endpoint() + ">"); });
  bind_host_methods(client);
  bind_client_publish(client);
  bind_client_subscribe(client);
  module.def("_open_client", open_client).def("_pinned_stores", stores_of);
  py::class_<client::StoreList>(module, "_StoreList")
      .def(py::init(&store_list_of))
      .def_property_readonly("seeds", &client::StoreList::seeds)
      .def_property_readonly("knows_other_store", &client::StoreList::knows_other_store)
      .def_property_readonly("time_to_reach", seconds_to_reach)
      .def("options_to_join", keywords_to_join)
      .def("save", [](client::StoreList& self, NodeObject& node) { self.save(node.node->get()); });
  module.def("_recommend_leaf", leaf_advice);
}

}  // namespace headrace::python
