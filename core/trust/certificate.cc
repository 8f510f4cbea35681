#include "core/trust/certificate.h"

#include <sodium.h>

#include <array>

#include "core/base/utf8.h"
#include "core/wire/codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/security.h"
#include "headrace/topic.h"

namespace headrace::trust {
namespace {

constexpr std::array<std::string_view, 4> kRoleNames{"node", "client", "viewer", "worker"};
// The cluster is a fifth field. It is omitted if it is empty, as in certificates of release 0.3.
constexpr std::size_t kCertificateFields = 4;

// The same rule as for the cluster of a node.
Result<void> check_cluster_name(std::string_view name) {
  bool good = name.size() <= limits::kNameBytes;
  for (auto rest = name; good && !rest.empty();) {
    const auto point = take_code_point(rest);
    good = point != kBadUtf8 && point > ' ' && (point < 0x7F || point > 0xA0);
  }
  if (good) return {};
  return fail(Code::kInvalid, "the cluster " + shown(name) + " must be at most " +
                                  std::to_string(limits::kNameBytes) +
                                  " bytes of UTF-8, without spaces or control characters");
}

Result<void> check_name(std::string_view name) {
  if (name.empty() || name.size() > limits::kNameBytes) {
    return fail(Code::kInvalid, "the name of a credential must have 1 to " +
                                    std::to_string(limits::kNameBytes) + " bytes");
  }
  for (auto rest = name; !rest.empty();) {
    const auto point = take_code_point(rest);
    if (point == kBadUtf8 || is_blank_or_control(point) || point == '/') {
      return fail(Code::kInvalid, "the name " + shown(name) +
                                      " must be UTF-8 without spaces, control characters or '/'");
    }
  }
  return {};
}

}  // namespace

std::string_view role_name(Role role) { return kRoleNames.at(static_cast<std::size_t>(role)); }

std::optional<Role> role_named(std::string_view name) {
  for (std::size_t i = 0; i < kRoleNames.size(); ++i) {
    if (kRoleNames.at(i) == name) return static_cast<Role>(i);
  }
  return std::nullopt;
}

Result<void> check_certificate(const Certificate& certificate) {
  if (auto good = check_name(certificate.name); !good) return good;
  if (auto good = check_cluster_name(certificate.cluster); !good) return good;
  const bool is_worker = certificate.role == Role::kWorker;
  if (!certificate.topics.empty() && certificate.role != Role::kClient && !is_worker)
    return fail(Code::kInvalid, "only the roles client and worker can be limited to topics");
  if (certificate.topics.empty() && is_worker)
    return fail(Code::kInvalid, "the role worker needs at least one topic; name it with --topic");
  if (certificate.topics.size() > limits::kIdentityTopics) {
    return fail(Code::kInvalid, "a credential can have at most " +
                                    std::to_string(limits::kIdentityTopics) +
                                    " topics; name a common parent topic instead");
  }
  for (const auto& topic : certificate.topics) {
    if (auto good = Topic::check(topic); !good) return good;
  }
  const auto size =
      crypto_sign_BYTES + kCertificateTag.size() + encode_certificate(certificate).size();
  if (size <= limits::kCertificateBytes) return {};
  return fail(Code::kInvalid,
              "the certificate would have " + std::to_string(size) + " bytes; the limit is " +
                  std::to_string(limits::kCertificateBytes) + ", so give fewer or shorter topics");
}

Bytes encode_certificate(const Certificate& certificate) {
  Bytes bytes;
  wire::Writer out(bytes);
  const bool is_bound = !certificate.cluster.empty();
  out.array(kCertificateFields + (is_bound ? 1 : 0));
  out.bin(bytes_of(certificate.key)).text(certificate.name);
  out.text(role_name(certificate.role)).array(certificate.topics.size());
  for (const auto& topic : certificate.topics) out.text(topic);
  if (is_bound) out.text(certificate.cluster);
  return bytes;
}

Result<Certificate> decode_certificate(BytesView contents) {
  wire::Reader in(contents);
  const auto fields = in.array(kCertificateFields + 1);
  if (fields < kCertificateFields) in.fail();
  Certificate certificate;
  const auto key = key_from(in.bin(sizeof(Key)));
  certificate.name = in.text(limits::kNameBytes);
  const auto role = role_named(in.text(limits::kNameBytes));
  certificate.topics.resize(in.array(limits::kIdentityTopics));
  for (auto& topic : certificate.topics) topic = in.text(limits::kTopicBytes);
  if (fields > kCertificateFields) {
    certificate.cluster = in.text(limits::kNameBytes);
    if (certificate.cluster.empty()) in.fail();
  }
  if (!in.ok() || !in.at_end() || !key || !role) {
    return fail(
        Code::kInvalid,
        "the certificate has a field or a role that this version of Headrace does not know");
  }
  certificate.key = *key;
  certificate.role = *role;
  if (auto good = check_certificate(certificate); !good) return fail(good.error());
  return certificate;
}

Result<Certificate> open_certificate(BytesView signed_certificate, const Key& authority) {
  const auto contents = open_signed(signed_certificate, kCertificateTag, authority);
  if (!contents) return fail(Code::kForbidden, "the certificate is from another authority");
  return decode_certificate(*contents);
}

}  // namespace headrace::trust
