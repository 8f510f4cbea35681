// NamedFilter: a registration's reference to a filter function (an evaluator), by name and with
// parameters. Any program that offers the name supplies the code. The publisher's results, called
// verdicts, travel with the event. An immutable value that any thread may use.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/params.h"

namespace headrace {

Result<void> check_evaluator_name(std::string_view name);  // kInvalid

class NamedFilter final {
 public:
  using Shared = std::shared_ptr<const NamedFilter>;

  static Result<Shared> make(std::string name, ParamSet params);  // kInvalid
  static Result<Shared> parse(std::string_view text);  // Reads a text(), with the checks of make().
  // Removes a text() from the front of `where`. If there is none, returns null and removes nothing.
  static Shared take(std::string_view& where);

  const std::string& name() const { return name_; }
  const ParamSet& params() const { return params_; }
  // The prefix of an interest's selector.
  const std::string& text() const { return text_; }

  void add_verdict(Bytes& verdicts, bool answer) const;
  std::optional<bool> verdict_in(BytesView verdicts) const;

 private:
  NamedFilter(std::string name, ParamSet params, BytesView encoded);

  std::string name_;
  ParamSet params_;
  std::string text_;
  Bytes no_, yes_;  // The two encoded verdicts.
};

}  // namespace headrace
