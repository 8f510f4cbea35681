// Consumers with several topics and patterns.
#include <initializer_list>

#include "core/job/topic_set.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

TopicSet topic_set_of(std::initializer_list<const char*> texts) {
  std::vector<TopicPattern> patterns;
  for (const char* text : texts) patterns.push_back(TopicPattern::parse(text).value());
  return TopicSet(std::move(patterns));
}

}  // namespace

TEST_CASE("A topic set matches what one of its patterns matches, in whichever order they came") {
  const auto topics = topic_set_of({"z", "mail.*", "a", "z"});
  CHECK(topics.patterns().size() == 3);
  CHECK((topics == topic_set_of({"a", "mail.*", "z"})));
  for (const char* topic : {"a", "z", "mail.send"}) CHECK(topics.matches(topic));
  for (const char* topic : {"b", "zz", "post.send"}) CHECK_FALSE(topics.matches(topic));
  CHECK(topics.overlaps(topic_set_of({"b", "mail.send"})));
  CHECK_FALSE(topics.overlaps(topic_set_of({"b", "post.*"})));
  CHECK(topics.text() == "mail.* and 2 more");
}

TEST_CASE("A recall names the topics that two consumers share, in rotation") {
  const auto idle = topic_set_of({"a", "b", "c"});
  const auto busy = topic_set_of({"a", "c", "d"});
  CHECK(idle.common_pattern(busy, 0) == "a");
  CHECK(idle.common_pattern(busy, 1) == "c");
  CHECK(idle.common_pattern(idle, 0) == "*");
}

TEST_CASE("An owner dispatches each job of a topic list once, also if the patterns overlap") {
  OwnerWorld w;
  auto& consumer =
      *w.consumers.emplace_back(std::make_unique<TestConsumer>(node_id(2), 1000, 1, Marks{4, 1}));
  w.owner->consumers().set_consumers(w.now, consumer.node, consumer.life,
                                     {{1, "b.*", 4}, {1, "a", 4}, {1, "b.c", 4}});
  for (const char* topic : {"a", "b.c", "b.d"}) {
    CHECK(w.state(w.add(spec(topic))) == JobState::kActive);
  }
  CHECK(w.state(w.add(spec("other"))) == JobState::kQueued);
  CHECK(consumer.history.size() == 3);

  while (!consumer.held.empty()) w.finish(consumer);
  w.owner->consumers().set_consumers(w.now, consumer.node, consumer.life, {});
  for (const char* topic : {"a", "b.c"}) CHECK(w.state(w.add(spec(topic))) == JobState::kQueued);
}

}  // namespace headrace::job
