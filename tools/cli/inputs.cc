#include "tools/cli/inputs.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

tl::unexpected<Error> too_large(const std::string& what, const std::string& file,
                                const std::string& size, std::size_t most) {
  return fail(Code::kInvalid,
              what + " " + shown(file) + " has " + size + " bytes, but the limit is " +
                  std::to_string(most) + "; store the data elsewhere and send a reference");
}

Result<Bytes> read_input(const std::string& what, const std::string& file, std::size_t most) {
  const bool standard = file == "-";
  const auto close = [standard](std::FILE* open) {
    if (!standard) std::fclose(open);
  };
  const std::unique_ptr<std::FILE, decltype(close)> in(
      standard ? stdin : std::fopen(file.c_str(), "rb"), close);
  const auto unreadable = [&] {
    return fail(Code::kInvalid, "cannot read " + what + " " + shown(file) + ": " + std::strerror(errno));
  };
  if (!in) return unreadable();
  // What is too large is told by its size where there is one, and not read.
  std::error_code unknown;
  const auto size = standard ? 0 : std::filesystem::file_size(file, unknown);
  if (!standard && !unknown && size > most) return too_large(what, file, std::to_string(size), most);
  Bytes bytes;
  char part[1 << 16];
  while (const auto got = std::fread(part, 1, sizeof(part), in.get())) {
    bytes.append(part, got);
    if (bytes.size() > most) {
      return too_large(what, file, "over " + std::to_string(most), most);
    }
  }
  if (std::ferror(in.get())) return unreadable();
  return bytes;
}

Result<Bytes> read_parameter_file(const std::string& file) {
  return read_input("parameter file", file, limits::kJobPayloadBytes);
}

// Reads JSON from `source`, which is the JSON itself or @FILE.
Result<Value> json_argument(const std::string& source) {
  const bool from_file = source.starts_with('@');
  const auto text = from_file ? read_parameter_file(source.substr(1)) : Result<Bytes>(source);
  if (!text) return fail(text.error());
  auto value = parse_json(*text);
  if (value) return value;
  return fail(Code::kInvalid, "invalid JSON" + (from_file ? " in " + shown(source.substr(1)) : "") +
                                  ": " + value.error().message);
}

Result<void> add_parameter(ParamSet& params, const std::string& name, Value value) {
  if (params.contains(name)) {
    return fail(Code::kInvalid, "parameter " + shown(name) + " is given twice");
  }
  params.set(name, std::move(value));
  return {};
}

Result<void> add_parameter_object(ParamSet& params, const std::string& source) {
  const auto value = json_argument(source);
  if (!value) return fail(Code::kInvalid, "parameters: " + value.error().message);
  const auto object = value->as<ParamSet>();
  if (!object) {
    return fail(Code::kInvalid, "parameters: " + shown(source) +
                                    R"( is not a JSON object; write them as {"frame": 7})");
  }
  for (const auto& [name, member] : *object) {
    if (auto added = add_parameter(params, name, member); !added) return added;
  }
  return {};
}

Result<void> add_parameter_argument(ParamSet& params, const std::string& argument) {
  const auto equals = argument.find('=');
  const bool has_key = equals != std::string::npos;
  const bool is_key_in_braces = has_key && argument.find('}') < equals && argument.find('"') > equals;
  if ((argument.starts_with('{') && !is_key_in_braces) || (argument.starts_with('@') && !has_key)) {
    return add_parameter_object(params, argument);
  }
  if (const auto at = argument.find('@'); !has_key && at != std::string::npos) {
    const auto file = argument.substr(at + 1);
    auto text = read_parameter_file(file);
    if (!text) return fail(text.error());
    if (!is_utf8(*text)) {
      return fail(Code::kInvalid, "parameter file " + shown(file) +
                                      " is not UTF-8 text; send binary data with --payload");
    }
    return add_parameter(params, argument.substr(0, at), std::move(*text));
  }
  const bool json = has_key && equals > 0 && argument[equals - 1] == ':';
  const auto name = argument.substr(0, has_key ? equals - (json ? 1 : 0) : 0);
  if (name.empty()) {
    return fail(Code::kInvalid,
                "parameter " + shown(argument) + " is neither KEY=TEXT nor KEY:=JSON");
  }
  const auto text = argument.substr(equals + 1);
  if (!json) return add_parameter(params, name, text);
  auto value = json_argument(text);
  if (value) return add_parameter(params, name, std::move(*value));
  return fail(Code::kInvalid, "parameter " + shown(name) + ": " + value.error().message +
                                  "; for text write " + printable(name) +
                                  (text.starts_with('@') ? "@FILE" : "=TEXT"));
}

}  // namespace

void declare_params(Options& options, const std::string& group) {
  auto add = options.group(group);
  add("param,p", texts_value("KEY=TEXT"),
      "A parameter. KEY=TEXT is a string, and KEY:=JSON is a number or any other JSON value. "
      "KEY@FILE and KEY:=@FILE read the value from a file. May be repeated.");
  add("params", text_value("JSON|@FILE"),
      "Several parameters as a JSON object, or a file with the object. @- is standard input.");
}

Arguments param_arguments(const Options& options, const Arguments& words) {
  auto arguments = options.all("param");
  if (options.has("params")) {
    const auto given = options.text("params");
    const auto start = given.find_first_not_of(" \t\r\n");
    const bool object = start != std::string::npos && given[start] == '{';
    arguments.push_back(object ? given.substr(start) : (given.starts_with('@') ? "" : "@") + given);
  }
  arguments.insert(arguments.end(), words.begin(), words.end());
  return arguments;
}

Result<ParamSet> parse_params(const std::vector<std::string>& arguments) {
  ParamSet params;
  for (const auto& argument : arguments) {
    if (const auto added = add_parameter_argument(params, argument); !added) {
      return fail(added.error());
    }
  }
  if (const auto encoded = encode(params); !encoded) return fail(encoded.error());
  return params;
}

Result<Headers> parse_headers(const std::vector<std::string>& arguments) {
  Headers headers;
  for (const auto& argument : arguments) {
    const auto equals = argument.find('=');
    if (equals == std::string::npos || equals == 0) {
      return fail(Code::kInvalid, "header " + shown(argument) + " is not KEY=TEXT");
    }
    const auto name = argument.substr(0, equals);
    if (!headers.emplace(name, argument.substr(equals + 1)).second) {
      return fail(Code::kInvalid, "header " + shown(name) + " is given twice");
    }
  }
  if (const auto encoded = encode_headers(headers); !encoded) return fail(encoded.error());
  return headers;
}

Result<Bytes> read_payload(const std::string& file, std::size_t most) {
  return read_input("payload", file, most);
}

}  // namespace headrace::cli
