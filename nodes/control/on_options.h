// OnOptions as the event machines take them.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/utf8.h"
#include "core/event/registration/registration.h"
#include "core/selector/mistakes.h"
#include "headrace/node.h"

namespace headrace {

// All but `evaluate`. kInvalid for a count or a queue of 0, or an invalid evaluator; the rest is
// checked by to_registration().
inline Result<Wanted> to_wanted(std::string topic, const OnOptions& options) {
  if (options.count == 0U) {
    return fail(Code::kInvalid,
                "with a `count` of 0 no event would be evaluated; leave it out for no limit");
  }
  if (options.queue == 0U) {
    return fail(Code::kInvalid,
                "with a `queue` of 0 no event could wait; leave it out to limit the buffer by "
                "bytes only");
  }
  if (!options.is_stored) {
    if (auto good = selector::check_new(options.where, selector::Subject::kEvents); !good)
      return fail(good.error());
  }
  // What is beyond the limits stays so, and does not overflow.
  const auto every = std::clamp(options.every, Millis{-1}, Millis{kEveryMost} + Millis{1});
  Wanted wanted{std::move(topic), options.sink,   options.where,    options.phase,   every,
                options.count,    options.group,  options.latest,   options.overflow, options.queue};
  if (const auto& [name, params] = options.evaluator; !name.empty() || !params.empty()) {
    const auto filter = NamedFilter::make(name, params);
    if (!filter) return fail(filter.error());
    wanted.evaluator = (*filter)->text();
  }
  return wanted;
}

// Of Node::subscribe, and of clients.
inline Result<Wanted> to_subscription(std::string topic, const OnOptions& options) {
  for (std::size_t begin = 0; begin <= topic.size();) {
    const auto end = std::min(topic.find('.', begin), topic.size());
    const auto word = std::string_view(topic).substr(begin, end - begin);
    if (word == "#" || word == "+") {
      return fail(Code::kInvalid, "topic " + shown(topic) + ": the word `" + std::string(word) +
                                      "` is not a wildcard in Headrace; use `*` for one word, or "
                                      "`>` at the end for any number of words");
    }
    begin = end + 1;
  }
  auto wanted = to_wanted(std::move(topic), options);
  if (wanted) wanted->sink = wanted->aside = true;
  return wanted;
}

}  // namespace headrace
