// KeyTable: the keys that may connect to a secure node. The CertificateServer adds the key of each
// valid certificate, so only the certificate authority can make the table grow.
//
// Any thread. Nothing blocks.
#pragma once

#include <map>

#include "core/trust/certificate.h"
#include "core/trust/revocations.h"
#include "transport/system/mutex.h"

namespace headrace::transport {

class KeyTable final {
 public:
  // False if the key is revoked.
  bool admit(const trust::Certificate& certificate);
  void revoke(const trust::RevokedKeys& keys);

  // Null unless the key has been admitted and is not revoked. The certificate lives as long as the
  // table.
  const trust::Certificate* find(const trust::Key& key);
  bool is_revoked(const trust::Key& key);
  // The signed revocation. Empty if the key is not revoked.
  Bytes revocation_of(const trust::Key& key);

 private:
  Mutex mutex_;
  std::map<trust::Key, trust::Certificate> admitted_ HEADRACE_GUARDED_BY(mutex_);
  trust::RevokedKeys revoked_ HEADRACE_GUARDED_BY(mutex_);
};

}  // namespace headrace::transport
