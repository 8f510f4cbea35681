#include "tools/cli/events/selector_hints.h"

#include <vector>

#include "core/base/utf8.h"
#include "core/selector/lexer.h"
#include "tools/cli/command.h"

namespace headrace::cli {
namespace {

using SelectorToken = selector::Token;
using TokenKind = SelectorToken::Kind;

// A parameter that is compared with a single token, as in `frame = 7`.
struct SimpleComparison {
  std::string name;
  std::string sign;
  std::string value;
  TokenKind value_kind;
  bool is_equality;
};

std::vector<SimpleComparison> simple_comparisons(std::string_view text) {
  if (!is_utf8(text)) return {};
  std::vector<SelectorToken> tokens;
  selector::Lexer lexer(text);
  for (auto token = lexer.next(); token && token->kind != TokenKind::kEnd; token = lexer.next()) {
    tokens.push_back(*token);
  }
  std::vector<SimpleComparison> found;
  for (std::size_t i = 0; i + 2 < tokens.size(); ++i) {
    const auto sign = tokens[i + 1].kind;
    const bool is_parameter =
        tokens[i].kind == TokenKind::kName && !tokens[i].spelled.starts_with('$');
    if (!is_parameter || sign < TokenKind::kEqual || sign > TokenKind::kGreaterEqual) continue;
    found.push_back({printable(tokens[i].spelled), std::string(tokens[i + 1].spelled),
                     printable(tokens[i + 2].spelled), tokens[i + 2].kind,
                     sign == TokenKind::kEqual || sign == TokenKind::kNotEqual});
  }
  return found;
}

std::string with_quotes(const SimpleComparison& comparison) {
  return comparison.name + ' ' + comparison.sign + " '" + comparison.value + "'";
}

std::string number_as_text_hint(std::string_view text) {
  for (const auto& one : simple_comparisons(text)) {
    if (one.value_kind != TokenKind::kNumber) continue;
    return "the selector needs " + one.name + " to be a number, as `-p " + one.name +
           ":=" + one.value + "` makes it; `-p " + one.name + "=" + one.value + "` makes a string" +
           (one.is_equality ? ", which you select with " + with_quotes(one) : "");
  }
  return "";
}

}  // namespace

std::string unquoted_text_hint(std::string_view selector) {
  for (const auto& one : simple_comparisons(selector)) {
    if (!one.is_equality || one.value_kind != TokenKind::kName || one.value.starts_with('$')) {
      continue;
    }
    return "the selector compares the two names " + one.name + " and " + one.value +
           "; a string needs quotes, as in " + with_quotes(one);
  }
  return "";
}

std::vector<std::string> selector_hints(std::string_view selector) {
  std::vector hints{unquoted_text_hint(selector), number_as_text_hint(selector)};
  std::erase(hints, "");
  return hints;
}

void print_selector_hints(std::string_view selector) {
  for (const auto& hint : selector_hints(selector)) print_hint(hint);
}

}  // namespace headrace::cli
