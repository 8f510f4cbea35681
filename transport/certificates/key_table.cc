#include "transport/certificates/key_table.h"

namespace headrace::transport {

bool KeyTable::admit(const trust::Certificate& certificate) {
  const MutexLock lock(mutex_);
  if (revoked_.contains(certificate.key)) return false;
  admitted_.try_emplace(certificate.key, certificate);
  return true;
}

void KeyTable::revoke(const trust::RevokedKeys& keys) {
  const MutexLock lock(mutex_);
  revoked_.insert(keys.begin(), keys.end());
}

const trust::Certificate* KeyTable::find(const trust::Key& key) {
  const MutexLock lock(mutex_);
  const auto found = admitted_.find(key);
  return found == admitted_.end() || revoked_.contains(key) ? nullptr : &found->second;
}

bool KeyTable::is_revoked(const trust::Key& key) {
  const MutexLock lock(mutex_);
  return revoked_.contains(key);
}

Bytes KeyTable::revocation_of(const trust::Key& key) {
  const MutexLock lock(mutex_);
  const auto found = revoked_.find(key);
  return found == revoked_.end() ? Bytes() : found->second;
}

}  // namespace headrace::transport
