#include <libpq-fe.h>
#include <poll.h>

#include <array>
#include <map>

#include "core/base/utf8.h"
#include "nodes/database/drivers.h"

namespace headrace::database {
namespace {

std::string first_line(std::string_view text) {
  return std::string(text.substr(0, text.find('\n')));
}

// $1, $2, ... for each `?`.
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

class Postgresql final : public Database {
 public:
  static Result<std::unique_ptr<Database>> open(const std::string& url) {
    // The URL overrides those before it. A server that has vanished is noticed within half a minute.
    const auto keys = std::to_array<const char*>({"connect_timeout", "keepalives_idle",
                                                  "tcp_user_timeout", "fallback_application_name",
                                                  "dbname", "client_encoding", nullptr});
    const auto values =
        std::to_array<const char*>({"10", "10", "30000", "headrace", url.c_str(), "UTF8", nullptr});
    PGconn* handle = PQconnectdbParams(keys.data(), values.data(), 1);
    auto made = std::make_unique<Postgresql>(handle);
    if (PQstatus(handle) != CONNECTION_OK) return made->failure();
    PQsetNoticeProcessor(
        handle, [](void*, const char*) {}, nullptr);
    return made;
  }
  explicit Postgresql(PGconn* handle) : handle_(handle, PQfinish) {}

  Dialect dialect() const override { return Dialect::kPostgresql; }

  Result<Rows> run(const std::string& sql, const Cells& texts) override {
    constexpr int kBinary = 1;  // of text and bytes: as they are
    std::vector<const char*> values;
    for (const auto& text : texts) values.push_back(text.c_str());
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(
        PQexecParams(handle_.get(), numbered(sql).c_str(), static_cast<int>(values.size()), nullptr,
                     values.data(), nullptr, nullptr, kBinary),
        PQclear);
    const auto status = PQresultStatus(result.get());
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) return failure();
    Rows rows(static_cast<std::size_t>(PQntuples(result.get())),
              Cells(static_cast<std::size_t>(PQnfields(result.get()))));
    for (int row = 0; auto& cells : rows) {
      for (int column = 0; auto& cell : cells) {
        cell.assign(PQgetvalue(result.get(), row, column),
                    static_cast<std::size_t>(PQgetlength(result.get(), row, column)));
        ++column;
      }
      ++row;
    }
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
  bool take_notifications() {
    bool any = false;
    for (; PGnotify* one = PQnotifies(handle_.get()); any = true) PQfreemem(one);
    return any;
  }
  tl::unexpected<Error> failure() const {
    return fail(PQstatus(handle_.get()) == CONNECTION_OK ? Code::kStore : Code::kUnreachable,
                first_line(PQerrorMessage(handle_.get())));
  }

  std::unique_ptr<PGconn, void (*)(PGconn*)> handle_;
};

}  // namespace

Result<Source> postgresql_source(const std::string& url) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> parsed(
      PQconninfoParse(url.c_str(), nullptr), PQconninfoFree);
  // Else a piece of the password would be taken for the place, and errors would show it.
  const auto user_end = url.find_first_of("@/", url.find("//") + 2);
  if (parsed == nullptr || (url.find('@') != std::string::npos && url.rfind('@') != user_end)) {
    return fail(Code::kInvalid,
                "the URL cannot be read; in a password write %40 for @, %2F for / and %25 for %");
  }
  std::map<std::string, std::string> parts;
  for (const auto* part = parsed.get(); part->keyword != nullptr; ++part) {
    if (part->val != nullptr) parts[part->keyword] = part->val;
  }
  const auto place =
      parts["host"] + (parts["port"].empty() ? "" : ":") + parts["port"] + "/" + parts["dbname"];
  return Source{"postgresql://" + printable(place), [url] { return Postgresql::open(url); }};
}

}  // namespace headrace::database
