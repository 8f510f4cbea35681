#include "tools/cli/table.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "core/base/utf8.h"

namespace headrace::cli {
namespace {

using TableRows = std::vector<std::vector<std::string>>;

constexpr std::size_t kColumnGap = 2;
constexpr std::size_t kReadableWidth = 16;  // Columns are dropped before one shrinks below this.
constexpr std::size_t kNarrowestWidth = 8;

// Combining accents take no column. East Asian characters and emoji take two.
std::size_t columns_of(char32_t c) {
  const auto in = [c](char32_t low, char32_t high) { return c >= low && c <= high; };
  if (in(0x300, 0x36F) || in(0x200B, 0x200F) || in(0xFE00, 0xFE0F)) return 0;
  const bool wide = in(0x1100, 0x115F) || in(0x2E80, 0xA4CF) || in(0xAC00, 0xD7A3) ||
                    in(0xF900, 0xFAFF) || in(0xFF00, 0xFF60) || in(0x1F300, 0x1FAFF) ||
                    in(0x20000, 0x3FFFD);
  return wide ? 2 : 1;
}

std::vector<std::size_t> full_widths(const TableRows& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], display_width(row[i]));
    }
  }
  return widths;
}

// Narrows `widths` until a row fits into `room`, if it can. A column that is left out gets 0.
void fit_widths(const std::vector<Column>& columns, std::size_t room,
                std::vector<std::size_t>& widths) {
  const auto least = [&](std::size_t i, std::size_t floor) {
    if (columns[i].fit != Fit::kShrink) return widths[i];
    return std::min(widths[i], std::max(floor, display_width(columns[i].heading)));
  };
  const auto fits = [&](std::size_t floor) {
    std::size_t total = 0;
    for (std::size_t i = 0; i < widths.size(); ++i) {
      if (widths[i] > 0) total += least(i, floor) + kColumnGap;
    }
    return total <= room + kColumnGap;
  };
  for (std::size_t i = 0; i < widths.size(); ++i) {
    if (columns[i].fit == Fit::kWide) widths[i] = 0;
  }
  for (auto i = widths.size(); i-- > 0 && !fits(kReadableWidth);) {
    if (columns[i].fit == Fit::kDrop) widths[i] = 0;
  }
  auto floor = std::max(room, kNarrowestWidth);
  while (floor > kNarrowestWidth && !fits(floor)) --floor;
  for (std::size_t i = 0; i < widths.size(); ++i) widths[i] = least(i, floor);
}

}  // namespace

Table::Table(std::vector<Column> columns) : columns_(std::move(columns)), rows_(1) {
  for (const auto& column : columns_) rows_.front().push_back(column.heading);
}

void Table::add(std::vector<std::string> row) {
  row.resize(columns_.size());
  rows_.push_back(std::move(row));
}

std::string Table::text(bool wide) const {
  auto widths = full_widths(rows_);
  if (!wide) fit_widths(columns_, terminal_width(), widths);
  std::string text;
  for (const auto& row : rows_) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (widths[i] == 0) continue;
      const auto content = shortened(row[i], widths[i]);
      const std::string padding(widths[i] - display_width(content), ' ');
      line += columns_[i].align == Align::kRight ? padding + content : content + padding;
      line.append(kColumnGap, ' ');
    }
    text += line.substr(0, line.find_last_not_of(' ') + 1) + '\n';
  }
  return text;
}

bool stdout_is_terminal() { return ::isatty(STDOUT_FILENO) == 1; }

std::size_t terminal_width() {
  if (const char* columns = std::getenv("COLUMNS")) {
    const auto width = std::strtoul(columns, nullptr, 10);
    if (width > 0 && width <= UINT16_MAX) return width;
  }
  winsize size{};
  return ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

std::size_t display_width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) width += columns_of(take_code_point(text));
  return width;
}

std::string shortened(std::string_view text, std::size_t width) {
  if (display_width(text) <= width) return std::string(text);
  const std::string dots(std::min<std::size_t>(width, 3), '.');
  std::size_t bytes = 0;
  std::size_t used = dots.size();
  for (auto rest = text; (used += columns_of(take_code_point(rest))) <= width;) {
    bytes = text.size() - rest.size();
  }
  return std::string(text.substr(0, bytes)) + dots;
}

std::string table(const TableRows& rows) {
  const auto widths = full_widths(rows);
  std::string text;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size()) text.append(widths[i] + kColumnGap - display_width(row[i]), ' ');
    }
    text += '\n';
  }
  return text;
}

std::string cell(std::string_view text) {
  return text.empty() ? "-" : printable(text);
}

std::string paragraph(std::string_view text, std::size_t most) {
  std::string out;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    out += printable(text.substr(0, end), most) + '\n';
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

}  // namespace headrace::cli
