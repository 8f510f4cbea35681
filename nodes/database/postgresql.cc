#include <libpq-fe.h>
#include <poll.h>

#include <array>
#include <cstdlib>
#include <map>

#include "core/base/utf8.h"
#include "nodes/database/drivers.h"
#include "nodes/database/secret_file.h"

namespace headrace::database {
namespace {

std::string first_line(std::string_view text) {
  return std::string(text.substr(0, text.find('\n')));
}

// Replaces each `?` by $1, $2 and so on.
std::string numbered(const std::string& sql) {
  std::string out;
  for (int count = 0; const char c : sql) {
    if (c == '?') {
      out += '$' + std::to_string(++count);
    } else {
      out += c;
    }
  }
  return out;
}

// A wheel brings its own libpq, and names the folder in which distributions have the server's socket.
#ifndef HEADRACE_POSTGRESQL_SOCKETS
#define HEADRACE_POSTGRESQL_SOCKETS ""
#endif

// The host for a URL that has none. It is empty if libpq may learn of a host in another way.
const char* default_postgresql_host(const std::string& url) {
  for (const char* name : {"PGHOST", "PGHOSTADDR", "PGSERVICE"}) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return "";
  }
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(url.c_str(), nullptr), PQconninfoFree);
  for (auto* option = options.get(); option != nullptr && option->keyword != nullptr; ++option) {
    const std::string_view key = option->keyword;
    if (option->val != nullptr && (key == "hostaddr" || key == "service")) return "";
  }
  return HEADRACE_POSTGRESQL_SOCKETS;
}

class Postgresql final : public Database {
 public:
  // libpq ignores an empty `host` or `password`.
  static Result<std::unique_ptr<Database>> open(const std::string& url,
                                                const std::string& password) {
    // The URL overrides the keys before `dbname`. A vanished server is noticed within 30 s.
    const auto keys = std::to_array<const char*>(
        {"connect_timeout", "keepalives_idle", "tcp_user_timeout", "fallback_application_name",
         "host", "dbname", "client_encoding", "password", nullptr});
    const auto values =
        std::to_array<const char*>({"10", "10", "30000", "headrace", default_postgresql_host(url),
                                    url.c_str(), "UTF8", password.c_str(), nullptr});
    PGconn* handle = PQconnectdbParams(keys.data(), values.data(), 1);
    auto made = std::make_unique<Postgresql>(handle);
    if (PQstatus(handle) != CONNECTION_OK) return made->failure();
    PQsetNoticeProcessor(
        handle, [](void*, const char*) {}, nullptr);
    return made;
  }
  explicit Postgresql(PGconn* handle) : handle_(handle, PQfinish) {}

  Dialect dialect() const override { return Dialect::kPostgresql; }

  int backend_pid() const override { return PQbackendPID(handle_.get()); }
  int socket() const override { return PQsocket(handle_.get()); }
  void begin_with(const std::string& sql) override { begin_with_ = sql; }

  Result<Rows> run(const std::string& sql, const Cells& texts) override {
    if (begin_with_.empty()) return pipeline({{numbered(sql), texts}}, 0);
    auto rows = pipeline({{"BEGIN ISOLATION LEVEL READ COMMITTED"},
                          {begin_with_},
                          {numbered(sql), texts},
                          {"COMMIT"}},
                         2);
    if (PQtransactionStatus(handle_.get()) == PQTRANS_INERROR)
      static_cast<void>(pipeline({{"ROLLBACK"}}, 0));
    return rows;
  }

  Result<bool> notified(Millis timeout) override {
    if (take_notifications()) return true;
    pollfd socket{PQsocket(handle_.get()), POLLIN, 0};
    if (::poll(&socket, 1, static_cast<int>(timeout.count())) <= 0) return false;
    if (PQconsumeInput(handle_.get()) == 0) return failure();
    return take_notifications();
  }

 private:
  struct Statement {
    std::string sql;
    Cells texts{};
  };
  using Answer = std::unique_ptr<PGresult, void (*)(PGresult*)>;

  // Sends all statements in one round trip. Returns the rows of `wanted`, or the first error.
  Result<Rows> pipeline(const std::vector<Statement>& statements, std::size_t wanted) {
    PGconn* handle = handle_.get();
    if (PQenterPipelineMode(handle) == 0) return failure();
    for (const Statement& statement : statements) {
      if (!send(statement)) return failure();
    }
    if (PQpipelineSync(handle) == 0) return failure();
    Result<Rows> rows;
    for (std::size_t i = 0; i < statements.size(); ++i) {
      while (const Answer answer{PQgetResult(handle), PQclear}) {
        const auto status = PQresultStatus(answer.get());
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
          if (i == wanted && rows) rows = rows_of(answer.get());
        } else if (rows) {
          rows = failure(answer.get());
        }
        if (PQstatus(handle) != CONNECTION_OK) return rows ? failure() : fail(rows.error());
      }
    }
    const Answer sync{PQgetResult(handle), PQclear};
    const bool ended =
        PQresultStatus(sync.get()) == PGRES_PIPELINE_SYNC && PQexitPipelineMode(handle) != 0;
    if (!ended && rows) return failure();
    return rows;
  }

  bool send(const Statement& statement) {
    constexpr int kBinary = 1;  // The binary format leaves text and bytes unchanged.
    std::vector<const char*> values;
    for (const auto& text : statement.texts) values.push_back(text.c_str());
    return PQsendQueryParams(handle_.get(), statement.sql.c_str(), static_cast<int>(values.size()),
                             nullptr, values.data(), nullptr, nullptr, kBinary) != 0;
  }

  static Rows rows_of(PGresult* answer) {
    if (PQresultStatus(answer) == PGRES_COMMAND_OK) return {{PQcmdTuples(answer)}};
    Rows rows(static_cast<std::size_t>(PQntuples(answer)),
              Cells(static_cast<std::size_t>(PQnfields(answer))));
    for (int row = 0; auto& cells : rows) {
      for (int column = 0; auto& cell : cells) {
        cell.assign(PQgetvalue(answer, row, column),
                    static_cast<std::size_t>(PQgetlength(answer, row, column)));
        ++column;
      }
      ++row;
    }
    return rows;
  }

  bool take_notifications() {
    bool any = false;
    for (; PGnotify* one = PQnotifies(handle_.get()); any = true) PQfreemem(one);
    return any;
  }
  tl::unexpected<Error> failure() const {
    return fail(PQstatus(handle_.get()) == CONNECTION_OK ? Code::kStore : Code::kUnreachable,
                first_line(PQerrorMessage(handle_.get())));
  }
  tl::unexpected<Error> failure(const PGresult* answer) const {
    const char* state = PQresultErrorField(answer, PG_DIAG_SQLSTATE);
    if (state == nullptr) return failure();
    return fail(code_of_sqlstate(state), first_line(PQresultErrorMessage(answer)));
  }

  std::unique_ptr<PGconn, void (*)(PGconn*)> handle_;
  std::string begin_with_;
};

}  // namespace

Result<Source> postgresql_source(const std::string& target,
                                 const std::optional<std::string>& password_file) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> parsed(
      PQconninfoParse(target.c_str(), nullptr), PQconninfoFree);
  if (parsed == nullptr) return fail(Code::kInvalid, kUnreadableUrl);
  std::map<std::string, std::string> parts;
  for (const auto* part = parsed.get(); part->keyword != nullptr; ++part) {
    if (part->val != nullptr) parts[part->keyword] = part->val;
  }
  const auto place =
      parts["host"] + (parts["port"].empty() ? "" : ":") + parts["port"] + "/" + parts["dbname"];
  if (password_file && !parts["password"].empty()) return fail(Code::kInvalid, kPasswordTwice);
  const auto password = [password_file] {
    return password_file ? read_secret_file(*password_file) : Result<std::string>();
  };
  if (const auto now = password(); !now) return fail(now.error());
  const auto connect = [target, password] {
    return password().and_then([&](const auto& text) { return Postgresql::open(target, text); });
  };
  return Source{Dialect::kPostgresql, "postgresql://" + printable(place), connect,
                !parts["password"].empty() || !parts["sslpassword"].empty()};
}

}  // namespace headrace::database
