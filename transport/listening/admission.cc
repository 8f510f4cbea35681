#include "transport/listening/admission.h"

#include <algorithm>
#include <charconv>

namespace headrace::transport {
namespace {

// A plain User-Id has the form ";17=;19=1001;". An empty user stands for no other user.
constexpr char kEntryEnd = ';';
constexpr char kUserFollows = '=';

// The user that the list gives for the descriptor. Nothing if the list lacks the descriptor.
std::optional<std::string_view> listed_user(std::string_view list, std::string_view fd) {
  std::string head(1, kEntryEnd);
  head.append(fd).push_back(kUserFollows);
  const auto at = list.find(head);
  if (at == std::string_view::npos) return std::nullopt;
  const auto rest = list.substr(at + head.size());
  return rest.substr(0, rest.find(kEntryEnd));
}

// A User-Id cannot hold a zero byte, so each nibble of a key becomes one of the letters a to p. The
// id is decoded for every frame, which makes base64 too slow.
std::string letters_of(const trust::Key& key) {
  std::string letters;
  for (const auto byte : key) {
    letters += static_cast<char>('a' + (byte >> 4));
    letters += static_cast<char>('a' + (byte & 0xf));
  }
  return letters;
}

std::optional<trust::Key> key_of_letters(std::string_view letters) {
  trust::Key key{};
  if (letters.size() != 2 * key.size()) return std::nullopt;
  for (std::size_t i = 0; i < key.size(); ++i)
    key[i] = static_cast<unsigned char>((letters[2 * i] - 'a') * 16 + (letters[2 * i + 1] - 'a'));
  return key;
}

}  // namespace

std::optional<std::string> Admission::user_id(wire::Lane lane, BytesView key) {
  if (!trust::listens_securely(security_.mode)) return list_users(lane);
  const auto given = trust::key_from(key);
  if (!given || keys_.find(*given) == nullptr) return std::nullopt;
  return letters_of(*given);
}

std::string Admission::list_users(wire::Lane lane) {
  std::string list(1, kEntryEnd);
  for (const auto& [fd, dialler] : connections_.unanswered(lane)) {
    if (dialler.kind == Dialler::Kind::kUnknown && !security_.admitted_users.empty()) {
      news_.note_once(
          LogCode::warning("security.users_unknown"),
          "this node ignores a local connection, because the kernel does not tell which "
          "user it belongs to; let the node read /proc/net/tcp, or give the node and its "
          "clients a credential with --credential");
      continue;
    }
    const auto other = other_user_of(dialler);
    list += std::to_string(fd) + kUserFollows + (other ? std::to_string(*other) : "");
    list += kEntryEnd;
  }
  return list;
}

std::optional<Origin> Admission::origin_of(std::string_view user_id, std::string_view fd) {
  if (trust::listens_securely(security_.mode)) {
    const auto key = key_of_letters(user_id);
    const auto* certificate = key ? keys_.find(*key) : nullptr;
    return certificate != nullptr ? std::optional(Origin{certificate}) : std::nullopt;
  }
  const auto listed = listed_user(user_id, fd);
  if (!listed) return std::nullopt;
  if (listed->empty()) return Origin{};
  uid_t user = 0;
  std::from_chars(listed->data(), listed->data() + listed->size(), user);
  return Origin{nullptr, user, is_admitted(user, security_.admitted_users)};
}

}  // namespace headrace::transport
