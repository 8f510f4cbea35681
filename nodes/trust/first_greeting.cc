#include "nodes/trust/first_greeting.h"

#include <utility>

#include "core/client/node_search.h"
#include "nodes/threads/interrupt.h"
#include "transport/client_channel.h"
#include "transport/system/steady_time.h"

namespace headrace::runtime {

Result<Greeting> ask_for_greeting(const transport::Endpoint& node, transport::Security security,
                                  Millis timeout) {
  const client::NodeSearch search(transport::steady_now(), {{}, {}, {}, {}, timeout, {{}, false}});
  auto channel = transport::ClientChannel::open(node, {}, std::move(security));
  if (!channel) return fail(channel.error());
  if (auto there = channel->connect(timeout, interrupted); !there) return fail(there.error());
  Bytes hello = search.hello_frame();
  if (auto sent = channel->send(wire::Lane::kControl, hello, Millis{0}); !sent)
    return fail(sent.error());
  const auto frame =
      channel->recv(std::chrono::ceil<Millis>(search.deadline() - transport::steady_now()));
  if (!frame) return fail(frame.error());
  auto greeting = *frame ? client::NodeSearch::greeting_in((*frame)->bytes()) : std::nullopt;
  if (!greeting) return fail(Code::kTimeout, "no answer to the hello");
  return std::move(*greeting);
}

}  // namespace headrace::runtime
