// The limits of credentials and of incoming connections.
#pragma once

#include <cstddef>

namespace headrace::limits {

// With the signature. A certificate must fit into one item of the certificate exchange.
inline constexpr std::size_t kCertificateBytes = 4'000;
// The revocations of one authority. Every new credential carries all of them.
inline constexpr std::size_t kRevocations = 512;
// While the authority is being replaced, a program trusts the old one and the new one.
inline constexpr std::size_t kAuthorities = 2;
inline constexpr std::size_t kAllRevocations = kAuthorities * kRevocations;
// A passphrase of the authority must resist guessing by someone who has copied the file.
inline constexpr std::size_t kPassphraseLeastCharacters = 8;
inline constexpr std::size_t kAllowedUsers = 64;  // The users that a private node admits.
// The largest credential has 300 KB in UTF-16.
inline constexpr std::size_t kCredentialFileBytes = 1 << 20;
inline constexpr std::size_t kRevokedFileBytes = 4 << 20;  // The full sets of 60 authorities.
// The file of issued credentials holds about 80,000 credentials without topics.
inline constexpr std::size_t kIssuedFileBytes = 16 << 20;

// Beyond these limits, a node closes the oldest or least used connection. Certificate exchanges
// (kDoorVisits) are also limited to an eighth of the open-file limit, and connections to half.
inline constexpr std::size_t kDoorVisits = 256;
inline constexpr std::size_t kHandshakes = 256;
inline constexpr std::size_t kRefusedConnections = 256;  // Of users whom a private node refuses.
inline constexpr std::size_t kConnections = 16'384;
// Diallers that wait for their turn to shake hands. Also at most an eighth of the open-file limit.
inline constexpr std::size_t kWaitingDiallers = 4'096;
// What all unfinished handshakes and refused users together may have sent over open connections.
// A handshake needs a few hundred bytes. The rest lets a refused client send the largest frame, so
// that the client learns why it is refused.
inline constexpr std::size_t kUnauthenticatedBytes = 3 << 20;

}  // namespace headrace::limits
