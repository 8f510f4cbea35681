// The route that tails a topic. Pages with the same topic and selector share one Tail.
#include <algorithm>
#include <map>
#include <tuple>

#include "core/rows/hosts.h"
#include "headrace/limits/console.h"
#include "tools/cli/events/selector_hints.h"
#include "tools/console/routes.h"
#include "tools/console/tail.h"

namespace headrace::console {
namespace {

class TailTable final {
 public:
  // A new client, or a new start of the node, gets a new tail. So the reader learns of the gap.
  Result<std::shared_ptr<Tail>> find_or_open(const std::shared_ptr<Client>& client,
                                             Incarnation incarnation, const std::string& topic,
                                             const std::string& where, Millis keep,
                                             Millis timeout) {
    const Key key{{client, incarnation}, topic, where};
    if (auto found = find_or_add(key, keep, nullptr); !found || *found) return found;
    // A frozen node delays this call, so the mutex must not be held.
    const auto opened = Tail::open(client, topic, where, keep, timeout);
    return opened ? find_or_add(key, keep, *opened) : opened;
  }

  void remove_ended() {
    const transport::MutexLock lock(mutex_);
    std::erase_if(tails_, [](const auto& entry) { return entry.second->has_ended(); });
  }

 private:
  using Source = std::pair<std::shared_ptr<Client>, Incarnation>;
  using Key = std::tuple<Source, std::string, std::string>;

  // Returns the running tail of `key`. If there is none, returns `opened`, which may be null.
  Result<std::shared_ptr<Tail>> find_or_add(const Key& key, Millis keep,
                                            const std::shared_ptr<Tail>& opened) {
    const transport::MutexLock lock(mutex_);
    if (const auto found = tails_.find(key); found != tails_.end()) {
      if (found->second->extend(keep)) return found->second;
      tails_.erase(found);
    }
    std::size_t readable = 0;
    for (const auto& [other, tail] : tails_) {
      if (std::get<Source>(other) == std::get<Source>(key)) {
        ++readable;
      } else {
        tail->expire();
      }
    }
    if (readable >= limits::kConsoleTails) {
      return fail(Code::kFull, "this console already has " + std::to_string(limits::kConsoleTails) +
                                   " tails, which is the limit; stop another tail, and wait a few "
                                   "seconds");
    }
    if (opened) tails_.emplace(key, opened);
    return opened;
  }

  transport::Mutex mutex_;
  std::map<Key, std::shared_ptr<Tail>> tails_ HEADRACE_GUARDED_BY(mutex_);
};

Result<Json> read_tail(TailTable& tails, const Request& request) {
  const auto topic = request.required("topic").value();
  const auto where = request.text("where");
  const auto after = request.number("after", 0, 0, INT64_MAX).value();
  const auto keep = request.duration("keep").value().value_or(limits::kConsoleTailKeep);
  if (keep > limits::kConsoleTailLongestKeep) {
    return fail(Code::kInvalid, "parameter keep is " + format_duration(keep) +
                                    ", but the limit is " +
                                    format_duration(limits::kConsoleTailLongestKeep));
  }
  const auto list_members = [&request] { return request.client().members(request.timeout()); };
  const auto members =
      request.cache().get<std::vector<Member>>("tail members", list_members).value();
  const Member& own = members->front();
  const auto tail = tails
                        .find_or_open(request.session().client, own.incarnation, topic, where, keep,
                                      request.timeout())
                        .value();

  Json answer = tail->read(after);
  Json names = Json::object();
  for (const Member& member : *members) names[member.id.hex()] = display_name(member);
  answer["names"] = std::move(names);
  const auto hint = cli::unquoted_text_hint(where);
  answer["hint"] = hint.empty() ? Json() : Json(hint);
  return answer;
}

}  // namespace

void add_tail_routes(Routes& routes) {
  const auto tails = std::make_shared<TailTable>();
  routes.get_uncached("/api/tail", {"topic", "where", "after", "keep"},
                      [tails](const Request& request) { return read_tail(*tails, request); });
  routes.every_second([tails] { tails->remove_ended(); });
}

}  // namespace headrace::console
