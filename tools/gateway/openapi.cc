// Completes the operations of openapi.json, and adds the options, fields and states of a job.
#include "tools/gateway/openapi.h"

#include <nlohmann/json.hpp>

#include "core/call/job/job_options.h"
#include "core/call/job/job_value.h"
#include "tools/gateway/openapi_template.h"

namespace headrace::gateway {
namespace {

using Schema = nlohmann::ordered_json;

Schema component_at(const std::string& path) { return {{"$ref", "#/components/" + path}}; }

// In openapi.json, an operation has only the schemas of its "request" and its "answer", and the
// "media" type of an answer that is not JSON.
void complete_operation(Schema& operation) {
  if (const Schema request = operation.value("request", Schema()); !request.is_null()) {
    operation["requestBody"]["required"] = true;
    operation["requestBody"]["content"]["application/json"]["schema"] = request;
  }
  Schema answer = operation["answer"];
  Schema success{{"description", answer["description"]}};
  answer.erase("description");
  success["content"][operation.value("media", "application/json")]["schema"] = answer;
  operation["responses"] = {{"200", success},
                            {"4XX", component_at("responses/Refused")},
                            {"5XX", component_at("responses/Failed")}};
  for (const char* key : {"request", "answer", "media"}) operation.erase(key);
}

Schema schema_of_option(const JobOption& option) {
  Schema text{{"type", "string"}};
  if (option.high > 0) text["maxLength"] = option.high;
  switch (option.type) {
    case JobOptionType::kNumber: {
      Schema number{{"type", "integer"}, {"minimum", option.low}, {"maximum", option.high}};
      if (JobSpec job; !set_option(job, option.name, "unlimited")) return number;
      return {{"oneOf", {number, {{"type", "string"}, {"const", "unlimited"}}}}};
    }
    case JobOptionType::kTexts:
      return {{"type", "array"}, {"items", text}, {"maxItems", option.most_items}};
    case JobOptionType::kDuration:
    case JobOptionType::kDurationOrTime: return component_at("schemas/Duration");
    case JobOptionType::kTime: return {{"type", "string"}, {"format", "date-time"}};
    case JobOptionType::kId: return component_at("schemas/Id");
    case JobOptionType::kHeaders: return component_at("schemas/HeaderMap");
    case JobOptionType::kChoice:  // The table has the choices only as words of the help.
      for (auto rest = option.help; !rest.empty();) {
        const std::string word(rest.substr(0, rest.find_first_of(" ,.")));
        rest.remove_prefix(std::min(word.size() + 1, rest.size()));
        if (JobSpec job; set_option(job, option.name, word)) text["enum"].push_back(word);
      }
      break;
    case JobOptionType::kText: break;
  }
  return text;
}

std::string description_of_option(const JobOption& option) {
  std::string help(option.help.substr(0, option.help.find(" May be repeated.")));
  if (option.type == JobOptionType::kDurationOrTime) help += " Give a duration or a time.";
  return help;
}

// openapi.json lists each field whose type does not follow from its option or its default value.
Schema schema_of_field(const JobField& field) {
  const Value unset = field.of(JobInfo{});
  if (field.option != nullptr) {
    Schema schema = schema_of_option(*field.option);
    if (unset.is_nil()) return {{"anyOf", {schema, {{"type", "null"}}}}};
    return schema;
  }
  if (unset.get_if<bool>() != nullptr) return {{"type", "boolean"}};
  if (unset.get_if<std::string>() != nullptr) return {{"type", "string"}};
  if (unset.as<std::uint64_t>()) return {{"type", "integer"}, {"format", "int64"}};
  return Schema::object();
}

}  // namespace

std::string openapi_document() {
  auto document = Schema::parse(kOpenApiTemplate);
  for (auto& path : document["paths"]) {
    for (auto& operation : path) complete_operation(operation);
  }
  auto& schemas = document["components"]["schemas"];
  for (const auto& option : job_options()) {
    auto& schema = schemas["NewJob"]["properties"][std::string(option.name)];
    schema = schema_of_option(option);
    schema["description"] = description_of_option(option);
  }
  // A schema that refuses unknown keys cannot be extended with allOf.
  schemas["WorkflowJob"]["properties"].update(schemas["NewJob"]["properties"]);
  for (const auto& field : job_fields()) {
    schemas["Job"]["required"].push_back(field.name);
    schemas["Job"]["properties"].emplace(std::string(field.name), schema_of_field(field));
  }
  for (int state = 1; state <= static_cast<int>(kLastJobState); ++state)
    schemas["JobState"]["enum"].push_back(to_string(static_cast<JobState>(state)));
  return document.dump();
}

}  // namespace headrace::gateway
