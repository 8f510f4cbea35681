#include "core/event/registration/named_filter.h"

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "core/wire/frame.h"
#include "headrace/ids.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "headrace/topic.h"

namespace headrace {
namespace {

constexpr std::size_t kVerdictBytes = 8;

Bytes verdict_of(std::string_view question, bool answer) {
  auto bits = (wire::cluster_hash(question) << 1) | (answer ? 1 : 0);
  Bytes verdict;
  for (; verdict.size() < kVerdictBytes; bits >>= 8) verdict += static_cast<char>(bits & 0xff);
  return verdict;
}

}  // namespace

Result<void> check_evaluator_name(std::string_view name) {
  if (name.size() <= limits::kNameBytes && Topic::check(name)) return {};
  return fail(Code::kInvalid, "invalid evaluator name " + shown(name) + ": give 1 to " +
                                  std::to_string(limits::kNameBytes) +
                                  " bytes that form a valid topic");
}

NamedFilter::NamedFilter(std::string name, ParamSet params, BytesView encoded)
    : name_(std::move(name)),
      params_(std::move(params)),
      text_('@' + name_ + ' ' + to_hex(encoded) + ' '),
      no_(verdict_of(text_, false)),
      yes_(verdict_of(text_, true)) {}

Result<NamedFilter::Shared> NamedFilter::make(std::string name, ParamSet params) {
  const auto encoded = check_evaluator_name(name).and_then([&] { return encode(params); });
  if (!encoded) return fail(encoded.error());
  if (encoded->size() > limits::kEvaluatorParamsBytes) {
    return fail(Code::kInvalid, "the parameters of evaluator " + name + " take " +
                                    std::to_string(encoded->size()) + " bytes, more than " +
                                    std::to_string(limits::kEvaluatorParamsBytes) +
                                    ": store them in a cluster setting and pass its name");
  }
  return Shared(new NamedFilter(std::move(name), std::move(params), *encoded));
}

Result<NamedFilter::Shared> NamedFilter::parse(std::string_view text) {
  const auto filter = take(text);
  if (!filter || !text.empty()) return fail(Code::kInvalid, "malformed request: invalid evaluator");
  return make(filter->name(), filter->params());
}

NamedFilter::Shared NamedFilter::take(std::string_view& where) {
  const auto name_end = where.find(' ');
  const auto end = where.find(' ', name_end + 1);
  if (!where.starts_with('@') || end == std::string_view::npos) return nullptr;
  const auto hex = where.substr(name_end + 1, end - name_end - 1);
  const auto encoded = from_hex(hex, hex.size() / 2);
  if (!encoded) return nullptr;
  auto params = decode_params(*encoded);
  if (!params) return nullptr;
  std::string name(where.substr(1, name_end - 1));
  where.remove_prefix(end + 1);
  return Shared(new NamedFilter(std::move(name), std::move(*params), *encoded));
}

void NamedFilter::add_verdict(Bytes& verdicts, bool answer) const {
  verdicts += answer ? yes_ : no_;
}

std::optional<bool> NamedFilter::verdict_in(BytesView verdicts) const {
  for (; verdicts.size() >= kVerdictBytes; verdicts.remove_prefix(kVerdictBytes)) {
    if (verdicts.starts_with(yes_)) return true;
    if (verdicts.starts_with(no_)) return false;
  }
  return {};
}

}  // namespace headrace
