// ParamSet: the named parameters of an event or a job, and the type of every map inside a Value.
// Names are unique strings. Iteration is in byte order of the names, so equal sets encode to equal
// bytes.
//
//   ParamSet params{{"package", "bash"}, {"size", 12}, {"maker", {{"name", "GNU"}}}};
//   auto size = params.get<int>("size");             // Result<int>
//   auto maker = params.get<std::string>("maker.name");
//
// You can copy, move and compare a ParamSet. It is not thread-safe while it is being changed. UTF-8
// and the limits on names, elements, depth and size (docs/reference/limits.md) are checked only
// when the set is encoded, for example by Node::publish() or Jobs::add().
#pragma once

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"

namespace headrace {

class Value;
struct Param;  // { std::string name; Value value; }, defined in value.h

class ParamSet final {  // The named values of a job or an event.
 public:
  using const_iterator = std::vector<Param>::const_iterator;

  ParamSet() noexcept;
  // If a name occurs several times, the last value wins, as if you had called set() for each.
  ParamSet(std::initializer_list<Param> params);
  explicit ParamSet(std::vector<Param> params);
  ParamSet(const ParamSet&);
  ParamSet(ParamSet&&) noexcept;
  ParamSet& operator=(const ParamSet&);
  ParamSet& operator=(ParamSet&&) noexcept;
  ~ParamSet();

  // Like the vector constructor, but also remembers the order of `params` until a name is added or
  // erased. A job's result keeps that order. Parameters, iteration and comparisons ignore it.
  static ParamSet with_order(std::vector<Param> params);
  // Returns the parameter at `index` in the remembered order, or else in the order of the names.
  const Param& in_given_order(std::size_t index) const;

  // Adds or replaces a parameter. This is fastest in name order. To build a large set in another
  // order, use the vector constructor.
  ParamSet& set(std::string name, Value value);
  bool erase(std::string_view name);  // Returns false if there is no such parameter.

  // Returns the value with exactly this name, or null. Dots have no special meaning here. The
  // pointer is valid until the set changes.
  const Value* lookup(std::string_view name) const;
  bool contains(std::string_view name) const { return lookup(name) != nullptr; }

  // Returns the value at `path`, which is names joined by dots and leads through nested maps.
  // kNotFound: the path does not exist. The message says where it ends.
  Result<const Value*> find(std::string_view path) const;
  // Like find(), but converts the value with Value::as<T>(). kInvalid: the value has another type.
  // The message names the path and that type.
  template <typename T>
  Result<T> get(std::string_view path) const;

  std::size_t size() const;
  bool empty() const;
  const_iterator begin() const;
  const_iterator end() const;

  friend bool operator==(const ParamSet&, const ParamSet&);

 private:
  std::vector<Param> params_;  // by name, each once
  std::shared_ptr<const std::vector<std::size_t>> order_;  // Indexes into params_, or null.
};

}  // namespace headrace

#include "headrace/value.h"  // completes Value and Param, and defines get()
