#include "core/member/held_advert.h"

#include <algorithm>
#include <utility>

#include "core/member/advert_edit.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

std::size_t edit_room(std::size_t size) { return std::min(limits::kAdvertChunkBytes, size / 4); }

// How many edits of an advert of that size are followed at a time: each copies it.
std::size_t edits_followed(std::size_t size) {
  return std::min(limits::kAdvertEdits, limits::kAdvertEditWork / std::max<std::size_t>(size, 1));
}

}  // namespace

HeldAdvert::HeldAdvert(Incarnation incarnation, std::uint64_t version, Bytes bytes)
    : incarnation_(incarnation),
      version_(version),
      bytes_(std::move(bytes)),
      hash_(advert_hash(bytes_)) {}

void HeldAdvert::replace(std::uint64_t version, Bytes bytes) {
  auto steps = edit_between(bytes_, bytes, edit_room(bytes.size()));
  const auto from = version_;
  version_ = version;
  bytes_ = std::move(bytes);
  hash_ = advert_hash(bytes_);
  if (steps) {
    keep({from, std::move(*steps)});
  } else {
    edits_.clear();
    edit_bytes_ = 0;
  }
}

bool HeldAdvert::follow(const wire::AdvertEdits& news) {
  if (news.edits.empty() || news.edits.front().from != version_) return false;
  if (news.edits.size() > edits_followed(bytes_.size())) return false;
  std::optional<Bytes> bytes;
  auto from = version_;
  for (const auto& edit : news.edits) {
    if (edit.from < from) return false;
    from = edit.from;
    bytes = apply_edit(bytes ? *bytes : bytes_, edit.steps);
    if (!bytes) return false;
  }
  if (news.version <= from || advert_hash(*bytes) != news.hash) return false;
  version_ = news.version;
  bytes_ = std::move(*bytes);
  hash_ = news.hash;
  for (const auto& edit : news.edits) keep(edit);
  return true;
}

wire::AdvertEdits HeldAdvert::edits_since(std::uint64_t version) const {
  wire::AdvertEdits out;
  const auto first = std::find_if(edits_.begin(), edits_.end(),
                                  [&](const auto& edit) { return edit.from == version; });
  if (first == edits_.end()) return out;
  out.version = version_;
  out.hash = hash_;
  out.edits.assign(first, edits_.end());
  return out;
}

void HeldAdvert::keep(wire::AdvertEdit edit) {
  edit_bytes_ += edit.steps.size() + sizeof edit;
  edits_.push_back(std::move(edit));
  while (!edits_.empty() && (edit_bytes_ > edit_room(bytes_.size()) ||
                             edits_.size() > edits_followed(bytes_.size()))) {
    edit_bytes_ -= edits_.front().steps.size() + sizeof edit;
    edits_.pop_front();
  }
}

}  // namespace headrace
