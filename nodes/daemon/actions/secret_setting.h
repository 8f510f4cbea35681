// SecretSetting: a secret of an action, given either as KEY=SECRET or as KEY-file=PATH.
//
// A file is read at each use, so a new secret takes effect without a restart. Any thread.
#pragma once

#include <string>

#include "nodes/daemon/actions/action.h"

namespace headrace::daemon {

class SecretSetting final {
 public:
  // Takes `key` and `key`-file from the settings, and refuses both together. Opens no file.
  // kForbidden: an untrusted registration names a file.
  static Result<SecretSetting> take(KeyValues& settings, const std::string& key,
                                    const ActionPlace& place);

  bool in_file() const { return !file_.empty(); }
  bool empty() const { return text_.empty() && file_.empty(); }
  // kUnreachable: the file cannot be used now. No error quotes the secret.
  Result<std::string> read() const;

 private:
  std::string file_key_, text_, file_;
};

}  // namespace headrace::daemon
