#include "nodes/runtime/revocation_keeper.h"

#include <utility>

#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "nodes/trust/revocation_file.h"

namespace headrace::runtime {

// The revocations in the credential itself return at each start. Any others may have come from a
// folder that the node loses, so the first report saves them.
RevocationKeeper::RevocationKeeper(const Setup& setup, transport::Transport& transport, Log note)
    : setup_(setup), transport_(transport), note_(std::move(note)) {
  if (revocations_ == nullptr) return;
  saved_ = setup.keeps() ? setup.protection.security.credential->revocations.size() : applied_;
}

bool RevocationKeeper::add(BytesView revocation) {
  return revocations_ != nullptr && revocations_->add(revocation).value_or(false);
}

void RevocationKeeper::apply(std::vector<Bytes>& gone) {
  if (revocations_ == nullptr) return;
  if (std::exchange(applied_, revocations_->size()) != revocations_->size()) {
    for (const auto& client : transport_.revoke(revocations_->by_key()))
      gone.emplace_back(client.raw());
    note_(LogCode::warning("security.revoked"),
          "a credential has been revoked, and this node now refuses it (" +
              std::to_string(applied_) + " in all)");
  }
  if (const auto cause = save(); !cause.empty()) {
    note_(LogCode::warning("security.revocations_not_saved"),
          cause +
              "; a restart could make this node forget a revocation, so remove the cause, and "
              "run `headrace revoke --resend`");
  }
}

std::string RevocationKeeper::save() {
  if (revocations_ == nullptr || saved_ == revocations_->size()) return {};
  const auto saved = save_revocations(*revocations_, setup_.options.data);
  if (!saved) return saved.error().message;
  saved_ = revocations_->size();
  return {};
}

std::optional<Error> RevocationKeeper::own_revocation() const {
  if (revocations_ == nullptr) return std::nullopt;
  const auto& own = setup_.protection.security.credential->certificate;
  if (!revocations_->contains(own.key)) return std::nullopt;
  return Error{Code::kForbidden, "this node's credential " + shown(own.name) +
                                     " has been revoked, so the node has stopped; " +
                                     trust::how_to_replace_revoked()};
}

}  // namespace headrace::runtime
