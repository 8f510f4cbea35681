#include "bindings/python/settings.h"

#include <string>
#include <utility>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "headrace/node.h"

namespace headrace::python {

namespace {

constexpr Millis kRead{5'000};
constexpr Millis kChange{30'000};

// None where there is no such setting.
std::optional<Value> find(const SettingsObject& self, const py::object& name, Millis timeout) {
  const auto settings = self.host->settings();
  const std::string text(to_text(name, "name"));
  return waiting([&]() -> Result<std::optional<Value>> {
    auto value = settings.get(text, timeout);
    if (value) return std::optional<Value>(std::move(*value));
    if (value.error().code == Code::kNotFound) return std::optional<Value>();
    return fail(value.error());
  });
}

py::object get_setting(const SettingsObject& self, const py::object& name,
                       const py::object& fallback, const py::object& timeout) {
  const auto value = find(self, name, to_millis(timeout, "timeout"));
  return value ? from_value(*value) : fallback;
}

void set(const SettingsObject& self, const py::object& name, const py::object& value,
         const py::object& timeout) {
  auto settings = self.host->settings();
  const std::string text(to_text(name, "name"));
  const auto made = to_value(value, "value");
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return settings.set(text, made, wait); });
}

void remove(const SettingsObject& self, const py::object& name, const py::object& timeout) {
  auto settings = self.host->settings();
  const std::string text(to_text(name, "name"));
  const auto wait = to_millis(timeout, "timeout");
  waiting([&] { return settings.remove(text, wait); });
}

py::list items(const SettingsObject& self, const py::object& prefix, const py::object& timeout) {
  const auto settings = self.host->settings();
  const std::string text(to_text(prefix, "prefix"));
  const auto wait = to_millis(timeout, "timeout");
  py::list list;
  for (const auto& setting : waiting([&] { return settings.list(text, wait); })) {
    list.append(py::make_tuple(from_text(setting.name), from_value(setting.value)));
  }
  return list;
}

py::dict snapshot(const SettingsObject& self) {
  return py::dict(py::object(items(self, py::str(), py::float_(5.0))));
}

py::object get_item(const SettingsObject& self, const py::object& name) {
  const auto value = find(self, name, kRead);
  if (!value) throw py::key_error(std::string(py::str(name)));
  return from_value(*value);
}

void set_item(const SettingsObject& self, const py::object& name, const py::object& value) {
  auto settings = self.host->settings();
  const std::string text(to_text(name, "name"));
  const auto made = to_value(value, "value");
  waiting([&] { return settings.set(text, made, kChange); });
}

void delete_item(const SettingsObject& self, const py::object& name) {
  auto settings = self.host->settings();
  const std::string text(to_text(name, "name"));
  const bool removed = waiting([&]() -> Result<bool> {
    const auto gone = settings.remove(text, kChange);
    if (gone) return true;
    if (gone.error().code == Code::kNotFound) return false;
    return fail(gone.error());
  });
  if (!removed) throw py::key_error(text);
}

}  // namespace

void bind_settings(py::module_& module) {
  py::class_<SettingsObject> settings(module, "Settings");
  settings
      .def("get", get_setting, py::arg("name"), py::arg("default") = py::none(),
           py::arg("timeout") = 5.0)
      .def("set", set, py::arg("name"), py::arg("value"), py::arg("timeout") = 30.0)
      .def("remove", remove, py::arg("name"), py::arg("timeout") = 30.0)
      .def("items", items, py::arg("prefix") = "", py::arg("timeout") = 5.0)
      .def("keys", [](const SettingsObject& self) { return snapshot(self).attr("keys")(); })
      .def("values", [](const SettingsObject& self) { return snapshot(self).attr("values")(); })
      .def("__iter__", [](const SettingsObject& self) { return py::iter(snapshot(self)); })
      .def("__len__", [](const SettingsObject& self) { return snapshot(self).size(); })
      .def("__bool__", [](const SettingsObject&) { return true; })
      .def("__getitem__", get_item, py::arg("name"))
      .def("__setitem__", set_item, py::arg("name"), py::arg("value"))
      .def("__delitem__", delete_item, py::arg("name"))
      .def("__contains__", [](const SettingsObject& self, const py::object& name) {
        return find(self, name, kRead).has_value();
      }, py::arg("name"));
  // Unlike a dict, the object is always true and stays hashable, as released programs expect.
  const py::object mapping = py::module_::import("collections.abc").attr("Mapping");
  settings.attr("__eq__") = mapping.attr("__eq__");
  mapping.attr("register")(settings);
}

}  // namespace headrace::python
