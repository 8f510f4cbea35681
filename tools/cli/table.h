// Rows in aligned columns, for people.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace headrace::cli {

// What happens to a column in a terminal that is too narrow for the table.
enum class Fit : std::uint8_t {
  kKeep,    // The column stays whole.
  kShrink,  // Long cells are cut and end with "...".
  kDrop,    // The column is left out if shrinking is not enough. The rightmost goes first.
  kWide,    // The column is always left out, unless the output is wide.
};

enum class Align : std::uint8_t { kLeft, kRight };

struct Column {
  std::string heading;
  Fit fit = Fit::kKeep;
  Align align = Align::kLeft;
};

// A table that fits the terminal:
//   Table table({{"NAME"}, {"JOBS", Fit::kDrop, Align::kRight}, {"ERROR", Fit::kShrink}});
//   table.add({cell(name), std::to_string(jobs), cell(error)});
//   std::cout << table.text(options.wide());
class Table final {
 public:
  explicit Table(std::vector<Column> columns);

  // Adds a row with one cell for each column. Pass users' text through cell() first.
  void add(std::vector<std::string> row);
  bool empty() const { return rows_.size() == 1; }

  // With `wide`, returns all columns in full. Otherwise, fits them into terminal_width().
  std::string text(bool wide) const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;  // The first row has the headings.
};

bool stdout_is_terminal();
// Returns $COLUMNS, or else the width of the terminal on standard output, or else 80.
std::size_t terminal_width();
// Returns the number of terminal columns that the text takes.
std::size_t display_width(std::string_view text);
// Cuts a text that is wider than `width`, and ends it with "...".
std::string shortened(std::string_view text, std::size_t width);

// Aligns rows without fitting them. The last column is not padded.
std::string table(const std::vector<std::vector<std::string>>& rows);

// What a cell or a line shows of a text that may hold anything: control characters as \xNN.
std::string cell(std::string_view text);

// Makes a text with several lines safe for a terminal. Each line ends with a newline, and is cut
// after about `most` bytes.
std::string paragraph(std::string_view text, std::size_t most = 2000);

}  // namespace headrace::cli
