// Finds the certificates of the authorities that this machine trusts.
//
// libcurl knows only the path of the distribution that built it, and a wheel takes libcurl to other
// distributions. Any thread may call the function. Each call looks at the file system again.
#pragma once

namespace headrace::daemon {

// The strings belong to the environment, to the program or to the caller.
struct SystemCertificates {
  const char* file = nullptr;     // A PEM file, or null if there is none.
  const char* folders = nullptr;  // The value of SSL_CERT_DIR, or null if that is empty.
};

// The file is the first readable one of SSL_CERT_FILE, `built_in` and the distributions' paths.
// `built_in` may be null.
SystemCertificates find_system_certificates(const char* built_in);

}  // namespace headrace::daemon
