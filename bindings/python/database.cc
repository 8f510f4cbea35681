#include "bindings/python/database.h"

#include <pybind11/stl.h>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "nodes/database/item.h"
#include "nodes/database/relay.h"
#include "nodes/database/secret_file.h"
#include "nodes/database/url.h"

namespace headrace::python {
namespace {

using database::Dialect;

constexpr const char* kRelayModule = "headrace._relay";

std::string sqlstate_of(py::handle error) {
  for (const char* name : {"sqlstate", "pgcode"}) {  // psycopg, psycopg2
    const py::object state = py::getattr(error, name, py::none());
    if (py::isinstance<py::str>(state)) return py::str(state);
  }
  return {};
}

// Calls Python from a Python thread that has released the GIL. An error such as KeyboardInterrupt,
// which is no Exception, stays pending. No further call is made then, and waiting() raises it.
template <typename Call>
auto in_python(const Call& call) -> Result<decltype(call())> {
  const py::gil_scoped_acquire gil;
  if (PyErr_Occurred() != nullptr) return fail(Code::kClosed, "interrupted");
  try {
    return call();
  } catch (py::error_already_set& error) {
    const std::string text = error.what();
    const auto code = database::code_of_sqlstate(sqlstate_of(error.value()));
    if (!error.matches(PyExc_Exception)) error.restore();
    return fail(code, text.substr(0, text.find('\n')));
  }
}

std::string to_cell(py::handle cell) {
  if (cell.is_none()) return {};
  if (PyBytes_Check(cell.ptr())) return py::reinterpret_borrow<py::bytes>(cell);
  if (PyMemoryView_Check(cell.ptr())) return std::string(Buffer(cell).view());
  return py::str(cell);
}

Dialect to_dialect(bool sqlite) { return sqlite ? Dialect::kSqlite : Dialect::kPostgresql; }

// A Driver of headrace/_sql/drivers.py. Made with the GIL, used without.
class PythonDatabase final : public database::Database {
 public:
  explicit PythonDatabase(py::object driver)
      : dialect_(to_dialect(py::bool_(driver.attr("sqlite")))),
        backend_pid_(py::int_(driver.attr("backend_pid"))),
        socket_(py::int_(driver.attr("socket"))),
        path_(py::bytes(driver.attr("path"))),
        driver_(std::move(driver)) {}
  ~PythonDatabase() override {
    const py::gil_scoped_acquire gil;
    const py::error_scope kept;
    static_cast<void>(in_python([&] { return driver_.attr("close")().is_none(); }));
    driver_ = py::object();
  }

  Dialect dialect() const override { return dialect_; }
  int backend_pid() const override { return backend_pid_; }
  int socket() const override { return socket_; }
  std::string path() const override { return path_; }
  void begin_with(const std::string& sql) override {
    static_cast<void>(in_python([&] { return driver_.attr("begin_with")(sql).is_none(); }));
  }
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
  const int backend_pid_, socket_;
  const std::string path_;
  py::object driver_;
};

database::TableName to_table(py::handle table) {
  return take(database::TableName::parse(to_text(table, "table")));
}

auto to_relay_choice(py::handle text, const char* name, const auto& parse) {
  const auto choice = parse(to_text(text, name));
  if (!choice) raise_invalid(std::string(name) + ": " + choice.error().message);
  return *choice;
}

class RelayObject final {
 public:
  RelayObject(const NodeObject& node, py::handle table, py::handle batch, py::handle lease,
              py::handle keep_sent, py::handle no_destination, py::handle order)
      : node_(node.node),
        options_{to_table(table),
                 static_cast<std::size_t>(to_int(batch, "batch", 1, database::kMostBatch)),
                 to_millis(lease, "lease"),
                 to_millis(keep_sent, "keep_sent"),
                 to_relay_choice(no_destination, "no_destination", database::parse_no_destination),
                 to_relay_choice(order, "order", database::parse_order)} {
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
  // Before the first run().
  void create_queues() { options_.create_queues = true; }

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
    options.note = [note](LogCode code, const std::string& text) {
      static_cast<void>(in_python([&] {
        return note(code.level() == NoteLevel::kWarning, code.name(), from_text(text)).is_none();
      }));
    };
    return options;
  }

  const std::shared_ptr<OpenNode> node_;
  database::RelayOptions options_;
  std::stop_source stop_;
};

// Raises the error that would make the row DEAD.
void check_row(py::handle id, py::handle kind, py::handle topic, py::handle params,
               py::handle options, py::handle payload) {
  take(database::to_item({text_or_empty(id, "id"), text_or_empty(kind, "kind"),
                          std::string(to_text(topic, "topic")), text_or_empty(params, "params"),
                          text_or_empty(options, "options"), Bytes(Buffer(payload).view())}));
}

template <auto kMake>
std::vector<std::string> statements(bool sqlite, py::handle table, bool notify) {
  const auto name = to_table(table);
  take(database::check_name(to_dialect(sqlite), name));
  return kMake(to_dialect(sqlite), name, notify);
}

}  // namespace

void bind_database(py::module_& module, NodeClass& node) {
  py::class_<RelayObject>(module, "_Relay")
      .def("arm", &RelayObject::arm)
      .def("stop", &RelayObject::stop)
      .def("create_queues", &RelayObject::create_queues)
      .def("run", &RelayObject::run)
      .def("once", &RelayObject::once);
  module.def("_make_relay",
             [](const NodeObject& of, py::handle table, py::handle batch, py::handle lease,
                py::handle keep_sent, py::handle no_destination, py::handle order) {
               return RelayObject(of, table, batch, lease, keep_sent, no_destination, order);
             });
  module.def("_check_row", check_row);
  module.def("_check_params", [](py::handle params) { to_params(params); });
  module.def("_table", [](py::handle table, const std::string& suffix) {
    return to_table(table).sql(suffix);
  });
  module.def("_schema", statements<database::schema>);
  module.def("_creation", statements<database::creation>);
  module.def("_ago", [](bool sqlite, py::handle span) {
    return database::sql_ago(to_dialect(sqlite), to_millis(span, "older_than"));
  });
  module.def("_is_sqlite", [](py::handle dialect) {
    return take(database::parse_dialect(to_text(dialect, "dialect"))) == Dialect::kSqlite;
  });
  module.def("_parse_url", [](py::handle url) {
    const auto parsed = take(database::parse_url(std::string(to_text(url, "connect"))));
    return py::make_tuple(parsed.dialect == Dialect::kSqlite, parsed.target);
  });
  module.def("_sqlite_file", database::sqlite_file);
  module.def("_read_secret_file",
             [](const std::string& path) { return take(database::read_secret_file(path)); });
  module.attr("_UNREADABLE_URL") = database::kUnreadableUrl;
  module.attr("_PASSWORD_TWICE") = database::kPasswordTwice;
  module.attr("_SQLITE_HAS_NO_PASSWORD") = database::kSqliteHasNoPassword;
  node.def(
      "relay",
      [](const NodeObject& self, const py::object& connect, const py::kwargs& options) {
        return py::module_::import(kRelayModule)
            .attr("Relay")(py::cast(&self), connect, **options)
            .attr("start")();
      },
      py::arg("connect"));
}

void stop_relays(const NodeObject& node) {
  const py::str name(kRelayModule);
  const auto relays = py::reinterpret_steal<py::object>(PyImport_GetModule(name.ptr()));
  if (!relays) return PyErr_Clear();  // Never imported, or the interpreter is exiting.
  relays.attr("stop_relays")(node.node->id());
}

}  // namespace headrace::python
