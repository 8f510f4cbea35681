// The rows of the kind `workflow`, and the tree that their lines form.
#include <catch2/catch.hpp>

#include "headrace/limits/workflows.h"
#include "nodes/database/item.h"
#include "nodes/database/workflow_lines.h"

namespace headrace::database {
namespace {

Written workflow_row(std::string lines) {
  return {"00000000-0000-0001-0000-000000000002", "workflow", "root", "", "{}", std::move(lines)};
}

std::string why_dead(Written row) {
  const auto item = to_item(std::move(row));
  return item ? "" : item.error().message;
}

WorkflowLines lines_of_empty_jobs() {
  return WorkflowLines([](const ParamSet&) { return JobSpec{}; });
}

}  // namespace

TEST_CASE("The lines of a workflow carry what a job's row carries, and form a tree") {
  const auto item = to_item(workflow_row(
      R"({"topic": "first", "parent": 3, "payload": "text", "priority": 7, "queue": null})"
      "\r\n \n"
      R"({"topic": "root", "on-failure": "run", "on_error": {"topic": "alert", "delay": 2}})"
      "\n"
      R"({"topic": "leaf", "parent": 1, "params": {"a": {"$bytes": "aGk="}}})"
      "\n"
      R"({"topic": "second", "parent": 3, "payload": {"$bytes": "/wA="}, "typed": true,)"
      R"( "params": {"a": {"$bytes": "aGk="}, "$$parts": 1}})"));
  const auto& root = std::get<Workflow>(item.value());
  CHECK(root.job.id == JobId::from_halves(1, 2));
  CHECK(root.on_failure == OnFailure::kRun);
  CHECK(root.on_error.value().topic == "alert");
  CHECK(root.on_error.value().delay == Millis{2'000});
  REQUIRE(root.parts.size() == 2);
  const Workflow &first = root.parts[0], &second = root.parts[1];
  CHECK((first.job.payload == "text" && first.job.priority == 7));
  CHECK(first.on_failure == OnFailure::kFail);
  CHECK(first.parts.at(0).job.params == ParamSet{{"a", ParamSet{{"$bytes", "aGk="}}}});
  CHECK(second.job.payload == Bytes("\xff\0", 2));
  CHECK(second.job.params == ParamSet{{"a", Blob{"hi"}}, {"$parts", 1}});
}

TEST_CASE("A malformed line of a workflow is refused with its cause") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {R"({"topic": )", "line 2 is not a JSON object: "},
      {"[]", "line 2 is not a JSON object"},
      {R"({"parent": 1})", R"(line 2: the job has no "topic")"},
      {R"({"topic": "a..b", "parent": 1})", "line 2: "},
      {R"({"topic": "a"})", R"(line 2: only the root has no "parent", and that is line 1)"},
      {R"({"topic": "a", "parent": -1})", R"(line 2: "parent" must be the number of a line)"},
      {R"({"topic": "a", "parent": 3})", "names line 3, on which no job begins"},
      {R"({"topic": "a", "parent": 2})", "line 2: the job's parents form a cycle"},
      {R"({"topic": "a", "parent": 1, "on_failure": 1})", R"(must be "fail", "run" or "stop")"},
      {R"({"topic": "a", "parent": "root"})", R"(no job has that "name")"},
      {R"({"topic": "a", "name": "a", "parent": "a"})", "line 2: the job's parents form a cycle"},
      {R"({"topic": "a", "name": 1, "parent": 1})", R"("name" must be a string)"},
      {R"({"topic": "a", "parent": 1, "workflow_delay": "soon"})", "line 2: workflow_delay: "},
      {R"({"topic": "a", "parent": 1, "on_error": "b"})", R"("on_error" must be a job)"},
      {R"({"topic": "a", "parent": 1, "on_error": {"topic": "b", "parent": 1}})",
       "line 2: on_error: key 'parent'"},
      {R"({"topic": "a", "parent": 1, "params": []})", "key 'params': give a JSON object"},
      {R"({"topic": "a", "parent": 1, "payload": 1})", "key 'payload': give a string"},
      {R"({"topic": "a", "parent": 1, "level": "memory"})", "key 'level'"},
      {R"({"topic": "a", "parent": 1, "id": "0123456789abcdef0123456789abcdef"})", "column id"},
      {R"({"topic": "a", "parent": 1, "unique": "u"})", "`unique` are allowed only"}};
  for (const auto& [line, cause] : cases)
    CHECK_THAT(why_dead(workflow_row("{\"topic\": \"root\"}\n" + line)), Catch::Contains(cause));
}

TEST_CASE("A workflow's row needs a root that matches its columns") {
  CHECK_THAT(why_dead(workflow_row("\n")), Catch::Contains("has no jobs"));
  CHECK_THAT(why_dead(workflow_row(R"({"topic": "root", "parent": 1})")),
             Catch::Contains("has no root"));
  CHECK_THAT(why_dead(workflow_row(R"({"topic": "a"})")), Catch::Contains("the root's topic"));
  auto row = workflow_row(R"({"topic": "root"})");
  row.payload.resize(kMostRowBytes - row.topic.size() - row.options.size(), '\0');
  row.payload.replace(17, 1, "\n");
  CHECK_THAT(why_dead(row), Catch::Contains("line 2"));
  row.payload += ' ';
  CHECK_THAT(why_dead(row), Catch::Contains("the row has more than"));
  row.options = R"({"priority": 1})";
  CHECK_THAT(why_dead(row), Catch::Contains("the root's line"));
}

TEST_CASE("The lines of a workflow keep to its limits") {
  for (const auto levels : {limits::kWorkflowLevels, limits::kWorkflowLevels + 1}) {
    auto chain = lines_of_empty_jobs();
    Result<void> added = chain.add(1, {});
    for (std::uint64_t n = 2; added && n <= levels; ++n) added = chain.add(n, {{"parent", n - 1}});
    REQUIRE(added);
    const auto finished = std::move(chain).finish();
    CHECK(finished.has_value() == (levels == limits::kWorkflowLevels));
  }
  auto wide = lines_of_empty_jobs();
  std::size_t jobs = 0;
  while (jobs <= limits::kWorkflowJobs && wide.add(jobs + 1, {})) ++jobs;
  CHECK(jobs == limits::kWorkflowJobs);
}

TEST_CASE("A parent's line must not have two jobs") {
  auto lines = lines_of_empty_jobs();
  REQUIRE((lines.add(1, {}) && lines.add(1, {{"parent", 1}})));
  CHECK_THAT(std::move(lines).finish().error().message, Catch::Contains("several jobs begin"));
}

}  // namespace headrace::database
