// `republish`: publishes each event again under another topic, from the daemon.
//
// A registration that would surely hear its own events is refused; those that feed each other are
// stopped by the number of hops.
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/hops.h"

namespace headrace::daemon {
namespace {

constexpr Millis kRoom{1000};  // to wait for, at nodes that are moving

class RepublishAction final : public Action {
 public:
  RepublishAction(Node& node, std::string topic) : node_(node), topic_(std::move(topic)) {}

  Result<void> act(const ActionEvent& event, const ActionTurn&) override {
    const auto params = with_hop(event.params);
    if (!params) return fail(params.error());
    const auto published =
        node_.publish(topic_, *params, event.payload, kRoom, {.headers = event.headers});
    if (!published) return fail(published.error());
    if (published->dropped == 0) return {};
    return fail(Code::kFull,
                "the event was dropped for " + std::to_string(published->dropped) + " of " +
                    std::to_string(published->destinations + published->dropped) +
                    " nodes, because their buffers were full");
  }

 private:
  Node& node_;
  const std::string topic_;
};

// A sink hears what lies below its topic, too.
bool hears(const ActionPlace& place, const Topic& topic) {
  const bool root = place.topic.form() == TopicPattern::Form::kRoot;
  if (!root && place.topic.matches(topic)) return true;
  if (!place.options.sink) return false;
  std::string_view above = topic.text();
  for (auto dot = above.rfind('.'); dot != std::string_view::npos; dot = above.rfind('.')) {
    above = above.substr(0, dot);
    if (place.topic.matches(above)) return true;
  }
  return root;
}

}  // namespace

Result<std::unique_ptr<Action>> make_republish(KeyValues& settings, const ActionPlace& place) {
  auto topic = Topic::parse(settings.required("to"));
  if (!topic) {
    settings.refuse(topic.error().message);
  } else if (topic->is_system()) {
    settings.refuse("only Headrace publishes at " + topic->text());
  } else if (hears(place, *topic)) {
    settings.refuse("an event at " + topic->text() + " would come back to this registration of " +
                    place.topic.text() + " and loop forever");
  }
  if (auto good = settings.done(); !good) return fail(good.error());
  if (!place.node) return nullptr;
  return std::make_unique<RepublishAction>(*place.node, topic->text());
}

}  // namespace headrace::daemon
