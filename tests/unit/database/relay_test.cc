// The relay over a real SQLite file and a real node, with other writers at chosen moments.
#include "nodes/database/relay.h"

#include <catch2/catch.hpp>
#include <random>

#include "nodes/database/delays.h"
#include "nodes/database/drivers.h"
#include "tests/unit/nodes/support.h"

namespace headrace::database {
namespace {

using Hook = std::function<void(const std::string& sql)>;

// Calls its hook before each statement.
class Hooked final : public Database {
 public:
  Hooked(std::unique_ptr<Database> real, Hook hook)
      : real_(std::move(real)), hook_(std::move(hook)) {}
  Dialect dialect() const override { return real_->dialect(); }
  Result<Rows> run(const std::string& sql, const Cells& texts) override {
    hook_(sql);
    return real_->run(sql, texts);
  }

 private:
  std::unique_ptr<Database> real_;
  Hook hook_;
};

struct Shop {
  Shop() {
    std::ofstream(folder.path() / "shop.db").close();
    own = source.connect().value();
    sql("PRAGMA journal_mode = WAL");
    for (const auto& statement : schema(Dialect::kSqlite, {}, false)) sql(statement);
  }

  Node open(const char* name) const { return Node::open({.data = folder.path() / name}).value(); }
  Rows sql(const std::string& statement) const { return own->run(statement, {}).value(); }
  void add(int first, int last) {
    ++transactions;
    for (int n = first; n <= last; ++n) {
      sql(R"(INSERT INTO headrace_outbox (kind, topic, params, created) VALUES ('job', 'a', '{"n":)" +
          std::to_string(n) + "}', " + std::to_string(transactions) + ")");
    }
  }
  void add_workflow(const std::string& lines, const JobId& id) const {
    sql("INSERT INTO headrace_outbox (kind, id, topic, payload) VALUES ('workflow', '" + id.hex() +
        "', 'a', '" + lines + "')");
  }
  Connect with(const Hook& hook) const {
    return [this, hook]() -> Result<std::unique_ptr<Database>> {
      return std::make_unique<Hooked>(source.connect().value(), hook);
    };
  }
  static std::vector<int> jobs_at(Node& node) {
    std::vector<int> numbers;
    const auto jobs = node.jobs().find({}).value();
    numbers.reserve(jobs.size());
    for (const JobInfo& job : jobs) numbers.push_back(job.params.value().get<int>("n").value());
    return numbers;
  }

  test::TemporaryDirectory folder;
  Source source = sqlite_source(folder.path() / "shop.db");
  std::unique_ptr<Database> own;
  int transactions = 0;
  Node node = open("node");
};

}  // namespace

TEST_CASE_METHOD(Shop, "A mark does not hit new rows that have the numbers of relayed ones") {
  add(1, 3);
  const auto start_again = [&](const std::string& statement) {
    if (!statement.starts_with("DELETE") || transactions > 1) return;
    sql("DELETE FROM headrace_outbox");
    sql("DELETE FROM sqlite_sequence");
    add(4, 7);
  };
  for (int i = 0; i < 2; ++i) REQUIRE(relay_once(node, with(start_again), {}, false));
  CHECK(jobs_at(node) == std::vector{1, 2, 3, 4, 5, 6, 7});
}

TEST_CASE_METHOD(Shop, "A batch that was read before another relay had the lease is read again") {
  Node other = open("other");
  add(1, 6);
  bool paused = false;
  const RelayOptions options{.batch = 2, .lease = kLeastLease};
  const auto pause = [&](const std::string& statement) {
    // Rows 1 and 2 are marked, and rows 3 and 4 are read ahead.
    if (statement.starts_with("DELETE") && !paused) std::this_thread::sleep_for(options.lease);
    if (!statement.starts_with("UPDATE") || std::exchange(paused, true)) return;
    CHECK(relay_once(other, source.connect, options, false) == 4U);
  };
  CHECK(relay_once(node, with(pause), options, false) == 2U);
  CHECK(jobs_at(node) == std::vector{1, 2});
  CHECK(jobs_at(other) == std::vector{3, 4, 5, 6});
}

TEST_CASE_METHOD(Shop, "A steady flow is marked about once a second, and in full at the end") {
  std::atomic<int> marks = 0;
  std::string previous;
  const auto count = [&](const std::string& statement) {
    // The relay repeats a statement while this test's own INSERT holds the write lock.
    const bool repeated = std::exchange(previous, statement) == statement;
    if (statement.starts_with("DELETE") && !repeated) ++marks;
  };
  const auto began = std::chrono::steady_clock::now();
  {
    const std::jthread relay(
        [&](const std::stop_token& stop) { run_relay(node, with(count), {}, stop); });
    for (int n = 1; n <= 20; ++n) {
      add(n, n);
      REQUIRE(test::eventually([&] { return std::ssize(jobs_at(node)) == n; }));
    }
  }
  CHECK(marks <= 2 + (std::chrono::steady_clock::now() - began) / std::chrono::seconds{1});
  CHECK(sql("SELECT state FROM headrace_outbox").empty());
}

TEST_CASE_METHOD(Shop, "A workflow keeps its place among the rows, and is stored only once") {
  const auto root = JobId::from_halves(1, 1);
  const std::string lines = R"({"topic": "a", "params": {"n": 2}}
                               {"topic": "a", "params": {"n": 3}, "parent": 1})";
  add(1, 1);
  add_workflow(lines, root);
  add_workflow(R"({"topic": "a", "parent": 7})", JobId::from_halves(1, 2));
  add(4, 4);
  add_workflow(lines, root);
  CHECK(relay_once(node, source.connect, {}, false) == 4U);
  CHECK(jobs_at(node) == std::vector{1, 2, 3, 4});
  CHECK(node.jobs().get(root).value().state == JobState::kDelayed);
  CHECK(sql("SELECT state, error FROM headrace_outbox") ==
        Rows{{"DEAD", R"(payload: line 1: "parent" names line 7, on which no job begins)"}});
}

TEST_CASE_METHOD(Shop, "A workflow whose unique key is held is a duplicate, and adds no part") {
  const std::string lines = R"({"topic": "a", "params": {"n": 1}, "unique": "u"}
                               {"topic": "a", "params": {"n": 2}, "parent": 1})";
  add_workflow(lines, JobId::from_halves(1, 1));
  add_workflow(lines, JobId::from_halves(1, 2));
  CHECK(relay_once(node, source.connect, {}, false) == 2U);
  CHECK(jobs_at(node) == std::vector{1, 2});
  CHECK(sql("SELECT state, error FROM headrace_outbox") ==
        Rows{{"DUPLICATE", JobId::from_halves(1, 1).hex()}});
}

TEST_CASE_METHOD(Shop, "A relay that creates queues creates all queues of a workflow") {
  add_workflow(R"({"topic": "a", "params": {"n": 1}, "queue": "merge"}
                  {"topic": "a", "params": {"n": 2}, "queue": "split", "parent": 1})",
               JobId::from_halves(1, 1));
  CHECK(relay_once(node, source.connect, {.create_queues = true}, false) == 1U);
  CHECK(jobs_at(node) == std::vector{1, 2});
}

TEST_CASE_METHOD(Shop, "A batch ends after 64 workflows") {
  const auto count = GENERATE(64U, 65U);
  for (unsigned n = 1; n <= count; ++n) add_workflow(R"({"topic": "a"})", JobId::from_halves(1, n));
  unsigned marks = 0;
  const auto count_marks = [&](const std::string& statement) {
    if (statement.starts_with("DELETE") && statement.find("PENDING") != std::string::npos) ++marks;
  };
  CHECK(relay_once(node, with(count_marks), {}, false) == count);
  CHECK(marks == count - 63);
}

TEST_CASE_METHOD(Shop, "A delayed destination costs one scan of its rows, and delays no other") {
  node.queues().set("full", {{"topics", "b.>"}, {"max_length", 1}}).value();
  sql(R"(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 5000)
         INSERT INTO headrace_outbox (kind, topic, params) SELECT 'job', 'b.' || i, '{"n":0}' FROM c)");
  std::atomic<int> reads = 0;
  const auto count = [&](const std::string& statement) {
    if (statement.find("AS stamp") != std::string::npos) ++reads;
  };
  const std::jthread relay([&](const std::stop_token& stop) {
    run_relay(node, with(count), {.batch = 20, .order = RelayOrder::kDestination}, stop);
  });
  for (int n = 1; n <= 10; ++n) {
    add(n, n);
    REQUIRE(test::eventually([&] { return std::ssize(jobs_at(node)) == n + 1; }));
  }
  CHECK(reads < 3 * 5000 / 20);
}

TEST_CASE_METHOD(Shop, "Each destination keeps its order through random refusals and restarts") {
  for (const char* name : {"0", "1", "2", "3"}) node.queues().set(name, {}).value();
  Destinations destinations(RelayOrder::kDestination);
  destinations.refresh(node, {}).value();
  for (unsigned seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto job = [&] { return JobSpec{.topic = "a", .queue = std::to_string(random() % 4)}; };
    constexpr Seq kLast = 60;
    std::map<Seq, Row> table;
    std::map<std::string, std::vector<Seq>> expected, relayed;
    std::set<std::string> stuck;
    for (Seq seq = 1; seq <= kLast; ++seq) {
      const Row row{{seq}, random() % 8 == 0 ? Item(Workflow{job(), {{job()}}}) : Item(job())};
      table.emplace(seq, row);
      const auto names = destinations.of(row);
      if (seq == 20 || std::ranges::any_of(names, [&](auto& one) { return stuck.contains(one); })) {
        stuck.insert(names.begin(), names.end());
      } else {
        for (const auto& name : names) expected[name].push_back(seq);
      }
    }
    Delays delays;
    MonoTime now{};
    for (int step = 0; step < 600; ++step, now += Millis{50}) {
      if (step < 100 && random() % 30 == 0) delays = {};
      if (step < 100 && random() % 30 == 0) delays.rewind(table.begin()->first);
      const auto from = delays.begin(kLast, now);
      if (!from) continue;
      std::vector<Row> rows;
      auto next = table.lower_bound(*from);
      for (; next != table.end() && rows.size() < 5; ++next) rows.push_back(next->second);
      Seq end = (next == table.end() ? kLast : rows.back().key.seq) + 1;
      delays.select(rows, destinations);
      for (const Row& row : rows) {
        if (row.key.seq == 20 || (step < 200 && random() % 2 == 0)) {
          delays.stop(destinations.of(row), row.key.seq, {Code::kFull, "full"});
          end = row.key.seq + 1;
          break;
        }
        for (const auto& name : destinations.of(row)) relayed[name].push_back(row.key.seq);
        table.erase(row.key.seq);
      }
      delays.finish(end, now);
    }
    REQUIRE(relayed == expected);
    CHECK(now - delays.longest().value().since > Millis{15'000});
  }
}

TEST_CASE_METHOD(Shop, "A DatabaseRelay checks its options, and may outlive its moved node") {
  const auto url = "sqlite:" + (folder.path() / "shop.db").string();
  for (const DatabaseRelayOptions& wrong : std::vector<DatabaseRelayOptions>{
           {.table = "a.b"}, {.batch = 0}, {.lease = Millis{199}}, {.password_file = "f"}})
    CHECK(DatabaseRelay::start(node, url, wrong).error().code == Code::kInvalid);
  auto relay = DatabaseRelay::start(node, url).value();
  {
    Node moved = std::move(node);
    add(1, 2);
    REQUIRE(test::eventually([&] { return jobs_at(moved).size() == 2; }));
  }
  node = open("node");
  relay = DatabaseRelay::start(node, url).value();
  add(3, 3);
  REQUIRE(test::eventually([&] { return jobs_at(node).size() == 3; }));
  relay.stop();
  CHECK(sql("SELECT state FROM headrace_outbox").empty());
  CHECK(jobs_at(node) == std::vector{1, 2, 3});
  node.close().value();
  CHECK(DatabaseRelay::start(node, url).error().code == Code::kClosed);
}

}  // namespace headrace::database
