#include "kvctl/output/table.h"

#include <algorithm>
#include <string_view>

#include "base/check.h"
#include "base/escape.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kGap = 2;

bool BeginsCharacter(char byte) { return (static_cast<unsigned char>(byte) & 0xc0) != 0x80; }

// Names, ids and addresses up to this length stay on one line, so that a user can copy them.
size_t MinimumWidth(const std::string& cell) {
  constexpr size_t kLongestWholeWord = 24;
  size_t longest = 1, word = 0;
  for (const char byte : cell) {
    word = byte == ' ' ? 0 : word + (BeginsCharacter(byte) ? 1 : 0);
    longest = std::max(longest, word);
  }
  return std::min({longest, kLongestWholeWord, DisplayWidth(cell)});
}

// Removes one line from the front of `text`. The line ends at a blank if there is one.
std::string TakeLine(std::string_view& text, size_t width) {
  size_t end = 0;
  for (size_t characters = 0; end < text.size(); ++end) {
    if (BeginsCharacter(text[end]) && ++characters > width) break;
  }
  const size_t blank = end < text.size() ? text.rfind(' ', end) : std::string_view::npos;
  std::string line(text.substr(0, std::min(end, blank)));
  text.remove_prefix(blank <= end ? blank + 1 : end);
  return line;
}

void PrintRow(const std::vector<std::string>& cells, const std::vector<size_t>& widths,
              std::ostream& out) {
  std::vector<std::string_view> rest(cells.begin(), cells.end());
  do {
    std::string line;
    for (size_t i = 0; i < rest.size(); ++i) {
      const std::string part = TakeLine(rest[i], widths[i]);
      line.append(part).append(widths[i] - DisplayWidth(part) + kGap, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    out << line << "\n";
  } while (std::any_of(rest.begin(), rest.end(), [](auto text) { return !text.empty(); }));
}

}  // namespace

size_t DisplayWidth(const std::string& text) {
  return static_cast<size_t>(std::count_if(text.begin(), text.end(), BeginsCharacter));
}

void Table::Row(std::vector<std::string> cells) {
  KEELSON_CHECK(cells.size() == header_.size(), "a row has a cell for each column");
  for (std::string& cell : cells) cell = EscapeControls(cell);
  rows_.push_back(std::move(cells));
}

std::vector<size_t> Table::ColumnWidths(std::optional<size_t> width) const {
  std::vector<size_t> widths;
  widths.reserve(header_.size());
  for (const std::string& name : header_) widths.push_back(DisplayWidth(name));
  std::vector<size_t> minimums = widths;
  for (const auto& row : rows_) {
    for (size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], DisplayWidth(row[i]));
      if (width) minimums[i] = std::max(minimums[i], MinimumWidth(row[i]));
    }
  }
  if (!width) return widths;
  // Finds the widest limit for a column with which the table fits.
  std::vector<size_t> limited(widths.size());
  for (size_t limit = *width; limit > 0; --limit) {
    size_t total = 0;
    for (size_t i = 0; i < widths.size(); ++i) {
      limited[i] = std::clamp(limit, minimums[i], widths[i]);
      total += limited[i] + (i > 0 ? kGap : 0);
    }
    if (total <= *width) break;
  }
  return limited;
}

void Table::Print(bool colour, std::ostream& out, std::optional<size_t> width) const {
  KEELSON_CHECK(!width || *width > 0, "a terminal has a width");
  const std::vector<size_t> widths = ColumnWidths(width);
  if (colour) out << "\x1b[1m";
  PrintRow(header_, widths, out);
  if (colour) out << "\x1b[0m";
  for (const auto& row : rows_) PrintRow(row, widths, out);
}

}  // namespace keelson::kvctl
