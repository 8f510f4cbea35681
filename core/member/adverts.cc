#include "core/member/adverts.h"

#include <algorithm>
#include <utility>

#include "core/base/backoff.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

constexpr std::uint32_t kChunksMax =
    static_cast<std::uint32_t>(limits::kAdvertBytes / limits::kAdvertChunkBytes);
constexpr unsigned kPatience = 3;  // questions in vain, then ready() does not wait for that advert

std::uint32_t chunks_of(std::size_t bytes) {
  const auto chunks = (bytes + limits::kAdvertChunkBytes - 1) / limits::kAdvertChunkBytes;
  return static_cast<std::uint32_t>(std::max<std::size_t>(1, chunks));  // an empty one is one too
}

}  // namespace

void Adverts::set_own(std::uint64_t version, Bytes bytes) {
  const auto at = held_.find(shared_.self_id);
  if (at != held_.end()) return at->second.replace(version, std::move(bytes));
  held_.emplace(shared_.self_id,
                HeldAdvert(shared_.self().life->incarnation, version, std::move(bytes)));
}

void Adverts::member_changed(const MemberRecord& member) {
  const auto id = member.id();
  if (id == shared_.self_id) return;
  const auto at = pulls_.find(id);
  if (!member.live() || member.advert_version <= version(id)) {
    if (at != pulls_.end()) pulls_.erase(at);
    waiting_.erase(id);
  } else if (at == pulls_.end()) {
    waiting_.try_emplace(id, 0);
  } else if (at->second.tries > kPatience) {
    // Hardly asked for any more; but there is news of it.
    at->second.tries = 0;
    ask(member, at->second);
  }
  begin_waiting();
}

void Adverts::forget(NodeId id) {
  if (const auto at = held_.find(id); at != held_.end()) {
    memory_ -= at->second.memory();
    held_.erase(at);
  }
  pulls_.erase(id);
  waiting_.erase(id);
}

BytesView Adverts::bytes(NodeId id) const {
  const auto at = held_.find(id);
  return at == held_.end() ? BytesView{} : BytesView{at->second.bytes()};
}

std::uint64_t Adverts::version(NodeId id) const {
  const auto at = held_.find(id);
  return at == held_.end() ? 0 : at->second.version();
}

bool Adverts::complete() const {
  return std::all_of(waiting_.begin(), waiting_.end(),
                     [](const auto& entry) { return entry.second >= kPatience; }) &&
         std::all_of(pulls_.begin(), pulls_.end(),
                     [](const auto& entry) { return entry.second.tries >= kPatience; });
}

void Adverts::begin_waiting() {
  while (!waiting_.empty()) {
    // The least tried; mostly the first was not tried at all.
    auto next = waiting_.begin();
    for (auto at = next; at != waiting_.end() && next->second > 0; ++at) {
      if (at->second < next->second) next = at;
    }
    if (pulls_.size() >= shared_.profile.concurrent_adverts) {
      const auto vain = std::find_if(pulls_.begin(), pulls_.end(), [&](const auto& entry) {
        return entry.second.tries > next->second && entry.second.next_chunk == 0;
      });
      if (vain == pulls_.end()) return;
      waiting_.emplace(vain->first, vain->second.tries);
      pulls_.erase(vain);
    }
    const auto [id, tries] = *next;
    waiting_.erase(next);
    const MemberRecord* member = shared_.table.find(id);
    if (member == nullptr) continue;
    auto& pull = pulls_[id];
    pull.tries = tries;
    ask(*member, pull);
  }
}

void Adverts::ask(const MemberRecord& member, Pull& pull) {
  const MemberRecord* guide = pull.tries == 0 && member.about().hosts.size() > 1 ? shared_.table.find(guide_) : nullptr;
  if (guide != nullptr && guide->live() && guide_ != shared_.self_id) return request(member, *guide, pull);
  // Either may be the one that is out of reach.
  if (pull.tries % 2 == 1) {
    const auto others = shared_.table.sample(shared_.random, 1, [&](const MemberRecord& m) {
      return m.state == MemberState::kAlive && m.id() != shared_.self_id && m.id() != member.id();
    });
    if (!others.empty()) return request(member, *others.front(), pull);
  }
  request(member, member, pull);
}

void Adverts::request(const MemberRecord& member, const MemberRecord& from, Pull& pull) {
  pull.asked = from.id();
  // Ever less often, up to half a minute, what nobody can give.
  const Backoff waits{shared_.profile.reply_timeout, 32 * shared_.profile.reply_timeout};
  pull.deadline = shared_.now + waits.after_pauses(pull.tries / (kPatience + 1));
  const auto have = version(member.id());
  shared_.send(from, wire::AdvertGet{member.id(), member.life->incarnation, have, pull.next_chunk,
                                     shared_.self().about().control_endpoint,
                                     have > 0 && !pull.whole && pull.next_chunk == 0});
}

void Adverts::on_get(NodeId from, const wire::AdvertGet& get) {
  wire::AdvertChunk answer;
  answer.node = get.node;
  answer.incarnation = get.incarnation;
  const auto at = held_.find(get.node);
  if (at != held_.end() && at->second.incarnation() == get.incarnation &&
      at->second.version() > get.have) {
    const auto& held = at->second;
    if (get.edits) {
      auto edits = held.edits_since(get.have);
      edits.node = get.node;
      edits.incarnation = get.incarnation;
      if (!edits.edits.empty()) return shared_.send(from, get.endpoint, edits);
    }
    answer.version = held.version();
    answer.chunks = chunks_of(held.bytes().size());
    // A chunk beyond the end is of another version: start again with this one.
    answer.chunk = get.chunk < answer.chunks ? get.chunk : 0;
    answer.bytes =
        held.bytes().substr(answer.chunk * limits::kAdvertChunkBytes, limits::kAdvertChunkBytes);
  }
  shared_.send(from, get.endpoint, answer);
}

Adverts::Pulls::iterator Adverts::answered(const MemberRecord& from, NodeId node,
                                           Incarnation incarnation) {
  const auto at = pulls_.find(node);
  const MemberRecord* member = shared_.table.find(node);
  if (at == pulls_.end() || member == nullptr || at->second.asked != from.id()) return pulls_.end();
  return incarnation == member->life->incarnation ? at : pulls_.end();
}

std::optional<std::uint64_t> Adverts::on_chunk(const MemberRecord& from,
                                               const wire::AdvertChunk& chunk) {
  const auto at = answered(from, chunk.node, chunk.incarnation);
  if (at == pulls_.end()) return {};
  auto& pull = at->second;
  // Nothing newer there. Whoever it is, ask again only after a while: the deadline stands.
  if (chunk.chunks == 0 || chunk.chunks > kChunksMax || chunk.version <= version(chunk.node)) {
    return {};
  }
  const bool other = chunk.version != pull.version || chunk.chunks != pull.chunks;
  if (other) {
    if (!make_room(chunk.node, chunk.chunks * limits::kAdvertChunkBytes)) return {};
    pull.version = chunk.version;
    pull.chunks = chunk.chunks;
    pull.next_chunk = 0;
    pull.bytes.clear();
  }
  if (chunk.chunk == pull.next_chunk) {
    pull.bytes += chunk.bytes;
    pull.next_chunk += 1;
    pull.tries = 0;
  } else if (!other) {
    return {};  // a late repeat
  }
  if (pull.next_chunk < pull.chunks) {
    request(*shared_.table.find(chunk.node), from, pull);
    return {};
  }
  HeldAdvert advert(chunk.incarnation, pull.version, std::move(pull.bytes));
  if (const auto held = held_.find(chunk.node); held != held_.end()) {
    memory_ -= held->second.memory();
    held->second = std::move(advert);
  } else {
    held_.emplace(chunk.node, std::move(advert));
  }
  return finish(at);
}

std::optional<std::uint64_t> Adverts::on_edits(const MemberRecord& from,
                                               const wire::AdvertEdits& edits) {
  const auto at = answered(from, edits.node, edits.incarnation);
  const auto held = held_.find(edits.node);
  if (at == pulls_.end() || held == held_.end() || edits.version <= held->second.version()) {
    return {};
  }
  const auto memory = held->second.memory();
  if (!make_room(edits.node, memory)) return {};
  if (!held->second.follow(edits)) {
    at->second.whole = true;
    request(*shared_.table.find(edits.node), from, at->second);
    return {};
  }
  memory_ -= memory;
  return finish(at);
}

std::uint64_t Adverts::finish(Pulls::iterator pull) {
  const auto id = pull->first;
  const auto& held = held_.at(id);
  memory_ += held.memory();
  pulls_.erase(pull);
  member_changed(*shared_.table.find(id));
  return held.version();
}

// For an advert of up to that size, and those that are on their way.
bool Adverts::make_room(NodeId node, std::size_t bytes) {
  for (const auto& [id, pull] : pulls_) {
    if (id != node) bytes += pull.chunks * limits::kAdvertChunkBytes;
  }
  for (auto at = held_.begin(); at != held_.end() && memory_ + bytes > limits::kAdvertsBytes;) {
    const MemberRecord* member = shared_.table.find(at->first);
    if (member != nullptr && member->live()) {
      ++at;
      continue;
    }
    memory_ -= at->second.memory();
    at = held_.erase(at);
  }
  const bool full = memory_ + bytes > limits::kAdvertsBytes;
  if (full && !full_) {
    shared_.outputs.push_back(Note{
        LogCode::warning("member.metadata_limit"),
        "cannot store the registrations and consumers of node " + node.hex() +
        ": the memory limit for node metadata is reached, so that node may miss events and jobs "
        "from this node"});
  }
  full_ = full;
  return !full;
}

void Adverts::tick() {
  for (auto& [id, pull] : pulls_) {
    if (pull.deadline > shared_.now) continue;
    pull.tries += 1;
    ask(*shared_.table.find(id), pull);
  }
  begin_waiting();
}

MonoTime Adverts::next() const {
  MonoTime next = kNever;
  for (const auto& [id, pull] : pulls_) next = std::min(next, pull.deadline);
  return next;
}

void Adverts::shift(Nanos by) {
  for (auto& [id, pull] : pulls_) pull.deadline += by;
}

void Adverts::stop() {
  pulls_.clear();
  waiting_.clear();
}

}  // namespace headrace
