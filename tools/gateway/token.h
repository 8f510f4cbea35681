// Token: one entry of the token file, with the client and the leaf that act for it. Both use the
// token's credential, so the stores decide all access. Any thread. Use Background::share().
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>

#include "tools/gateway/key_owner.h"
#include "tools/gateway/token_file.h"

namespace headrace::gateway {

// What all tokens share. It outlives them.
struct Cluster {
  ClientOptions link{};  // Without a credential.
  LogSink log{};
  std::atomic<std::size_t> leaves{0};
};

class Token final : public std::enable_shared_from_this<Token> {
 public:
  // Does not wait for a node.
  static Result<std::unique_ptr<Token>> open(TokenEntry entry, Cluster& cluster,
                                             Background& background);
  ~Token();

  const TokenEntry& entry() const { return entry_; }
  const ClientPtr& client() const { return client_; }
  KeyOwner& key_owner() { return key_owner_; }
  const std::shared_ptr<client::Connection>& connection() const;
  // Opens the leaf at the first call, and blocks until a store has admitted the leaf.
  Result<Node*> leaf();

  // Asks the node whether it answers this token, unless that question is still open.
  void probe();
  Result<void> last_probe() const;
  // Begins a search for the store of the keys, if the token's client has left that store.
  void return_to_key_owner(Background& background);
  // Waits until `answered_by` for the open calls, and then ends them.
  void close(MonoTime answered_by);
  void retire() { is_retired_ = true; }
  // False once the token has left the file, and while the node refuses its credential.
  bool may_stream() const { return !is_retired_ && !is_refused_; }
  bool is_refused() const { return is_refused_; }

 private:
  Token(TokenEntry entry, Cluster& cluster, const ClientOptions& link, Client client,
        Background& background);
  Result<Node> open_leaf();
  void record_probe(Result<void> answer);

  const TokenEntry entry_;
  Cluster& cluster_;
  std::atomic<bool> is_retired_{false}, is_refused_{false}, is_probing_{false},
      is_searching_{false};
  MonoTime recorded_at_{};  // Belongs to the open probe.

  mutable std::mutex probe_mutex_;
  std::optional<Result<void>> last_probe_;

  std::mutex leaf_mutex_;
  Result<Node> leaf_ = fail(Code::kClosed, "");
  MonoTime leaf_tried_at_{};

  const ClientPtr client_;
  KeyOwner key_owner_;
};
using TokenPtr = std::shared_ptr<Token>;

}  // namespace headrace::gateway
