#include "bindings/python/database.h"

#include <pybind11/stl.h>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "nodes/database/item.h"
#include "nodes/database/relay.h"

namespace headrace::python {
namespace {

using database::Dialect;

constexpr const char* kOutboxModule = "headrace.outbox";

// For a thread of Python's that has let go of the GIL. What is no Exception, as Ctrl-C, stays the thread's
// error: nothing more is called then, and waiting() raises it.
template <typename Call>
auto in_python(const Call& call) -> Result<decltype(call())> {
  const py::gil_scoped_acquire gil;
  if (PyErr_Occurred() != nullptr) return fail(Code::kClosed, "interrupted");
  try {
    return call();
  } catch (py::error_already_set& error) {
    const std::string text = error.what();
    if (!error.matches(PyExc_Exception)) error.restore();
    return fail(Code::kStore, text.substr(0, text.find('\n')));
  }
}

std::string to_cell(py::handle cell) {
  if (cell.is_none()) return {};
  if (PyBytes_Check(cell.ptr())) return py::reinterpret_borrow<py::bytes>(cell);
  if (PyMemoryView_Check(cell.ptr())) return std::string(Buffer(cell).view());
  return py::str(cell);
}

Dialect to_dialect(bool sqlite) { return sqlite ? Dialect::kSqlite : Dialect::kPostgresql; }

// A Driver of headrace/_drivers.py. Made with the GIL, used without.
class PythonDatabase final : public database::Database {
 public:
  explicit PythonDatabase(py::object driver)
      : dialect_(to_dialect(py::bool_(driver.attr("sqlite")))), driver_(std::move(driver)) {}
  ~PythonDatabase() override {
    const py::gil_scoped_acquire gil;
    const py::error_scope kept;
    static_cast<void>(in_python([&] { return driver_.attr("close")().is_none(); }));
    driver_ = py::object();
  }

  Dialect dialect() const override { return dialect_; }
  Result<database::Rows> run(const std::string& sql, const database::Cells& texts) override {
    return in_python([&] {
      database::Rows rows;
      for (const auto& row : py::list(driver_.attr("run")(sql, texts))) {
        const py::tuple given = py::reinterpret_borrow<py::object>(row);
        auto& cells = rows.emplace_back();
        cells.reserve(given.size());
        for (const auto& cell : given) cells.push_back(to_cell(cell));
      }
      return rows;
    });
  }
  Result<bool> notified(Millis timeout) override {
    return in_python(
        [&]() -> bool { return py::bool_(driver_.attr("notified")(timeout.count())); });
  }

 private:
  const Dialect dialect_;
  py::object driver_;
};

database::TableName to_table(py::handle table) {
  return take(database::TableName::parse(to_text(table, "table")));
}

class RelayObject final {
 public:
  RelayObject(const NodeObject& node, py::handle table, py::handle batch, py::handle lease,
              py::handle keep_sent)
      : node_(node.node),
        options_{to_table(table),
                 static_cast<std::size_t>(to_int(batch, "batch", 1, database::kMostBatch)),
                 to_millis(lease, "lease"), to_millis(keep_sent, "keep_sent")} {
    if (options_.lease < database::kLeastLease || options_.lease > database::kMostLease)
      raise_invalid("lease: give 0.2 to 3600 seconds");
  }

  // Before each run().
  void arm() {
    const auto ready = node_->get().wait_ready(Millis{0});
    if (!ready && ready.error().code == Code::kClosed) raise(ready.error());
    stop_ = {};
  }
  void stop() { stop_.request_stop(); }

  void run(py::handle open, py::handle note) {
    waiting([&, &node = node_->get(), stop = stop_.get_token()] {
      database::run_relay(node, connect_by(open), noting_by(note), stop);
      return Result<void>{};
    });
  }
  std::uint64_t once(py::handle open, py::handle note, bool running) {
    return waiting([&, &node = node_->get()] {
      return database::relay_once(node, connect_by(open), noting_by(note), running);
    });
  }

 private:
  static database::Connect connect_by(py::handle open) {
    return [open] {
      return in_python([&]() -> std::unique_ptr<database::Database> {
        return std::make_unique<PythonDatabase>(open());
      });
    };
  }
  database::RelayOptions noting_by(py::handle note) const {
    auto options = options_;
    options.note = [note](NoteLevel level, const std::string& text) {
      static_cast<void>(
          in_python([&] { return note(level == NoteLevel::kWarning, from_text(text)).is_none(); }));
    };
    return options;
  }

  const std::shared_ptr<OpenNode> node_;
  const database::RelayOptions options_;
  std::stop_source stop_;
};

// Raises what would make the row DEAD.
void check_row(py::handle id, py::handle kind, py::handle topic, py::handle params,
               py::handle options, py::handle payload) {
  take(database::to_item({text_or_empty(id, "id"), text_or_empty(kind, "kind"),
                          std::string(to_text(topic, "topic")), text_or_empty(params, "params"),
                          text_or_empty(options, "options"), Bytes(Buffer(payload).view())}));
}

}  // namespace

void bind_database(py::module_& module, NodeClass& node) {
  py::class_<RelayObject>(module, "_Relay", "What headrace.outbox.Relay runs.")
      .def("arm", &RelayObject::arm)
      .def("stop", &RelayObject::stop)
      .def("run", &RelayObject::run)
      .def("once", &RelayObject::once);
  module.def("_relay",
             [](const NodeObject& of, py::handle table, py::handle batch, py::handle lease,
                py::handle keep_sent) { return RelayObject(of, table, batch, lease, keep_sent); });
  module.def("_check_row", check_row);
  module.def("_check_params", [](py::handle params) { to_params(params); });
  module.def("_table", [](py::handle table, const std::string& suffix) {
    return to_table(table).sql(suffix);
  });
  module.def("_schema", [](bool sqlite, py::handle table) {
    return take(database::schema(to_dialect(sqlite), to_table(table)));
  });
  module.def("_ago", [](bool sqlite) { return database::sql_ago(to_dialect(sqlite)); });
  node.def(
      "relay",
      [](const NodeObject& self, const py::object& connect, const py::kwargs& options) {
        return py::module_::import(kOutboxModule)
            .attr("Relay")(py::cast(&self), connect, **options)
            .attr("start")();
      },
      py::arg("connect"), "Starts a headrace.outbox.Relay for the database of connect().");
}

void stop_relays(const NodeObject& node) {
  const py::str name(kOutboxModule);
  const auto outbox = py::reinterpret_steal<py::object>(PyImport_GetModule(name.ptr()));
  if (!outbox) return PyErr_Clear();  // nobody has imported it, or the interpreter ends
  outbox.attr("_stop_relays")(node.node->id());
}

}  // namespace headrace::python
