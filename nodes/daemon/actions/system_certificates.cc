#include "nodes/daemon/actions/system_certificates.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace headrace::daemon {

SystemCertificates find_system_certificates(const char* built_in) {
  const auto files = std::to_array<const char*>({
      std::getenv("SSL_CERT_FILE"), built_in,
      "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL
      "/etc/pki/tls/certs/ca-bundle.crt",                   // The older path of Fedora and RHEL
      "/etc/ssl/ca-bundle.pem",                             // openSUSE
      "/etc/ssl/cert.pem",                                  // Alpine
  });
  const auto* const file = std::ranges::find_if(
      files, [](const char* path) { return path != nullptr && ::access(path, R_OK) == 0; });
  const char* folders = std::getenv("SSL_CERT_DIR");
  return {.file = file != files.end() ? *file : nullptr,
          .folders = folders != nullptr && *folders != '\0' ? folders : nullptr};
}

}  // namespace headrace::daemon
