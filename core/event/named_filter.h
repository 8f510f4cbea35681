// NamedFilter: an evaluator by its name, with parameters, as a registration asks it. The code is that of
// whichever program offers it. A publisher's answers travel with the event, as verdicts.
//
// A value that never changes; any thread.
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
  // Takes a text() off the front of `where`. Null, and nothing is taken, if none stands there.
  static Shared take(std::string_view& where);

  const std::string& name() const { return name_; }
  const ParamSet& params() const { return params_; }
  // What stands before the selector of an interest. Release 0.1 can't read that, and so sends each
  // event; a field of its own would make interests that are the same to it, which it refuses.
  const std::string& text() const { return text_; }

  void add_verdict(Bytes& verdicts, bool answer) const;
  std::optional<bool> verdict_in(BytesView verdicts) const;

 private:
  NamedFilter(std::string name, ParamSet params, BytesView encoded);

  std::string name_;
  ParamSet params_;
  std::string text_;
  Bytes no_, yes_;  // its two verdicts
};

}  // namespace headrace
