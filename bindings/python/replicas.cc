#include "bindings/python/replicas.h"

#include <functional>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "nodes/control/replica_survey.h"

namespace headrace::python {
namespace {

py::object from_replica_set(const ReplicaSetInfo& set) {
  const auto types = py::module_::import("headrace._replica_info");
  const auto text_or_none = [](const std::string& text) -> py::object {
    return text.empty() ? py::object(py::none()) : from_text(text);
  };
  const auto number_or_none = [](const std::optional<std::uint64_t>& number) -> py::object {
    return number ? py::object(py::int_(*number)) : py::none();
  };
  py::list hosts;
  for (const ReplicaInfo& host : set.hosts) {
    hosts.append(types.attr("ReplicaInfo")(host.id.hex(), from_text(host.name), host.state,
                                           host.voter, number_or_none(host.lag_entries),
                                           number_or_none(host.lag_bytes),
                                           text_or_none(host.trouble)));
  }
  py::list warnings;
  for (const std::string& warning : set.warnings) warnings.append(from_text(warning));
  return types.attr("ReplicaSetInfo")(set.id.hex(), from_text(set.name), set.state,
                                      text_or_none(set.primary), set.survives, set.term, hosts,
                                      warnings);
}

// Calls `method` with the set's name, the `arguments` and the timeout, without the GIL.
template <typename Method, typename... Arguments>
auto change_replicas(const ReplicasObject& self, Method method, const py::object& name,
                     const py::object& timeout, const Arguments&... arguments) {
  Replicas replicas(self.host->target());
  const std::string set(to_text(name, "name"));
  const auto wait = to_millis(timeout, "timeout");
  return waiting([&] { return std::invoke(method, replicas, set, arguments..., wait); });
}

py::object create_replica_set(const ReplicasObject& self, const py::object& name,
                              const py::object& hosts, bool wait, bool force,
                              const py::object& timeout) {
  if (py::isinstance<py::str>(hosts) || !py::isinstance<py::iterable>(hosts))
    throw py::type_error("hosts must be a list of node names, such as ['a', 'b', 'c']");
  std::vector<std::string> names;
  for (const py::handle host : hosts) names.emplace_back(to_text(host, "a host"));
  const auto create = [&](Replicas& replicas, const std::string& set, Millis limit) {
    return replicas.create_with(set, names, {.wait = wait, .force = force}, limit);
  };
  return from_replica_set(change_replicas(self, create, name, timeout));
}

py::list list_all_replica_sets(const ReplicasObject& self, const py::object& timeout) {
  const Replicas replicas(self.host->target());
  const auto wait = to_millis(timeout, "timeout");
  py::list sets;
  for (const ReplicaSetInfo& set : waiting([&] { return replicas.list(wait); }))
    sets.append(from_replica_set(set));
  return sets;
}

// Takes a list of OwnerInfo, and returns the names of some of these owners.
py::list name_owners_with_hidden_jobs(const ReplicasObject& self, const py::list& offline) {
  std::vector<OwnerInfo> owners;
  for (const py::handle given : offline) {
    OwnerInfo& owner = owners.emplace_back();
    owner.id = NodeId::parse(given.attr("id").cast<std::string>()).value_or(NodeId{});
    owner.name = given.attr("name").cast<std::string>();
    if (const py::object jobs = given.attr("unfinished"); !jobs.is_none())
      owner.unfinished = jobs.cast<std::uint64_t>();
  }
  const control::FanOut nodes(self.host->target(), Millis{5000});
  const auto find = [&]() -> Result<std::vector<OwnerInfo>> {
    return control::owners_with_hidden_jobs(nodes, owners);
  };
  py::list names;
  for (const OwnerInfo& owner : waiting(find)) names.append(from_text(owner.name));
  return names;
}

py::object add_replica_host(const ReplicasObject& self, const py::object& name,
                            const py::object& host, bool wait, const py::object& timeout) {
  const std::string node(to_text(host, "host"));
  const auto add = [&](Replicas& replicas, const std::string& set, Millis limit) {
    return replicas.add_with(set, node, {.wait = wait}, limit);
  };
  return from_replica_set(change_replicas(self, add, name, timeout));
}

py::object promote_replica_host(const ReplicasObject& self, const py::object& name,
                                const py::object& host, const py::object& timeout) {
  const std::string node(to_text(host, "host"));
  return from_replica_set(change_replicas(self, &Replicas::promote, name, timeout, node));
}

py::object remove_replica_host(const ReplicasObject& self, const py::object& name,
                               const py::object& host, bool force, const py::object& timeout) {
  const std::string node(to_text(host, "host"));
  return from_replica_set(change_replicas(self, &Replicas::remove, name, timeout, node, force));
}

py::object recover_replica_set(const ReplicasObject& self, const py::object& name,
                               const py::object& host, bool force, const py::object& timeout) {
  const auto node = text_or_empty(host, "host");
  const auto recover = [&](Replicas& replicas, const std::string& set, Millis limit) {
    return replicas.recover(set, node, force, limit);
  };
  return from_replica_set(change_replicas(self, recover, name, timeout));
}

void dissolve_replica_set(const ReplicasObject& self, const py::object& name,
                          const py::object& heir, const py::object& timeout) {
  change_replicas(self, &Replicas::dissolve, name, timeout, std::string(to_text(heir, "heir")));
}

}  // namespace

void bind_replicas(py::module_& module) {
  const auto name = py::arg("name");
  const auto host = py::arg("host");
  const auto wait = py::arg("wait").noconvert() = true;
  const auto timeout = [](double seconds) { return py::arg("timeout") = seconds; };
  module.def("_owners_with_hidden_jobs", name_owners_with_hidden_jobs);
  py::class_<ReplicasObject>(module, "Replicas")
      .def("create", create_replica_set, name, py::arg("hosts"), py::kw_only(), wait,
           py::arg("force").noconvert() = false, timeout(60))
      .def("list", list_all_replica_sets, timeout(5))
      .def("add", add_replica_host, name, host, py::kw_only(), wait, timeout(600))
      .def("remove", remove_replica_host, name, host, py::kw_only(),
           py::arg("force").noconvert() = false, timeout(30))
      .def("promote", promote_replica_host, name, host, py::kw_only(), timeout(30))
      .def("recover", recover_replica_set, name, py::arg("host") = py::none(), py::kw_only(),
           py::arg("force").noconvert() = false, timeout(600))
      .def("dissolve", dissolve_replica_set, name, py::arg("heir"), py::kw_only(), timeout(600));
}

}  // namespace headrace::python
