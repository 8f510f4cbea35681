// An answer to a request, as it travels and as a program gets it.
#pragma once

#include <utility>

#include "core/event/open_requests.h"
#include "core/value/value_codec.h"
#include "headrace/node.h"

namespace headrace {

inline Reply to_reply(RawAnswer answer) {
  if (answer.failed) return {{}, {}, answer.node, std::move(answer.payload)};
  auto params = decode_params(answer.params);
  if (!params) return {{}, {}, answer.node, std::move(params.error().message)};
  return {std::move(*params), std::move(answer.payload), answer.node, {}};
}

inline std::vector<Reply> to_replies(std::vector<RawAnswer> answers) {
  std::vector<Reply> replies;
  replies.reserve(answers.size());
  for (auto& answer : answers) replies.push_back(to_reply(std::move(answer)));
  return replies;
}

}  // namespace headrace
