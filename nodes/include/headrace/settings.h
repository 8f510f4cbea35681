// Settings: named values that any node can read and change, and that every node with a store keeps.
// Get one from Node::settings() or Client::settings(). See docs/reference/settings.md.
//
// The rules for threads and errors in headrace/node.h apply. Every function blocks. A change
// returns when it is on the disk of this node or its owner node. Other nodes receive it a moment
// later, or when they are back online. The change with the highest version wins everywhere, and a
// change outranks every change that its node had seen. If two nodes change one setting at the same
// time, both calls succeed and one of the two values remains.
//
// A name has 1 to 255 bytes of UTF-8 without white space. Names that begin with `$` belong to
// Headrace. An encoded value can have up to 64 KiB.
//
// kNoStore: this node has no data directory and knows no node that has one. kOutcomeUnknown: the
// change may or may not have been made, and you can safely repeat it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/setting.h"
#include "headrace/time.h"
#include "headrace/value.h"

namespace headrace {

class CallTarget;  // a node, or a client's connection to one

class Settings {
 public:
  explicit Settings(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Creates or replaces a setting. kInvalid: the name or the value breaks a rule. kFull: the limit
  // on the number or total size of settings is reached, or the disk is full.
  Result<void> set(std::string name, const Value& value, Millis timeout = Millis{30000});
  // Returns the value of a setting. kNotFound: the setting does not exist.
  Result<Value> get(std::string name, Millis timeout = Millis{5000}) const;
  // Like get(), but also returns the version.
  Result<Setting> entry(std::string name, Millis timeout = Millis{5000}) const;
  // Removes a setting. kNotFound: the setting does not exist.
  Result<void> remove(std::string name, Millis timeout = Millis{30000});

  // Returns the settings whose names begin with `prefix`, sorted by name. Headrace's own settings
  // are included only if `prefix` begins with `$`. Concurrent changes may or may not be included.
  Result<std::vector<Setting>> list(std::string prefix = {}, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
