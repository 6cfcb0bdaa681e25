#include "kvctl/output/yaml.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/json.h"

namespace keelson::kvctl {
namespace {

using NodeKind = JsonValue::Kind;

// A value that stands on the line of its name or dash.
std::string Inline(const JsonValue& value) {
  switch (value.kind) {
    case NodeKind::kNull:
      return "null";
    case NodeKind::kString:
      return JsonString(value.text);
    case NodeKind::kArray:
      return "[]";
    case NodeKind::kObject:
      return "{}";
    case NodeKind::kBool:
    case NodeKind::kNumber:
      break;
  }
  return value.text;
}

bool IsInline(const JsonValue& value) { return value.items.empty() && value.members.empty(); }

// What some reader takes for a switch or for nothing.
bool IsReserved(const std::string& text) {
  constexpr const char* kReserved[] = {"y", "n", "yes", "no", "on", "off", "true", "false", "null"};
  const std::string lower = absl::AsciiStrToLower(text);
  return std::find(std::begin(kReserved), std::end(kReserved), lower) != std::end(kReserved);
}

// Names are plain where no reader can take them for something else.
std::string Name(const std::string& name) {
  const bool plain = !name.empty() && absl::ascii_isalpha(static_cast<unsigned char>(name[0])) &&
                     absl::AsciiStrToLower(name).find_first_not_of(
                         "abcdefghijklmnopqrstuvwxyz_-") == std::string::npos &&
                     !IsReserved(name);
  return plain ? name : JsonString(name);
}

// Whether a text that begins with a digit is surely no number: "512m", "30s", but not "1e5".
bool HasNoNumber(const std::string& text) {
  return std::any_of(text.begin(), text.end(), [](unsigned char c) {
    const char lower = absl::ascii_tolower(c);
    return (lower > 'f' && lower <= 'z' && lower != 'o' && lower != 'x') || lower == '/';
  });
}

// Whether all characters are seen as they are, and none is a blank that some reader changes.
bool IsPrintable(const std::string& text, absl::string_view others = "") {
  // U+0080 to U+00BF, U+2000 to U+207F, U+FEFF
  for (const char* special : {"\xc2", "\xe2\x80", "\xe2\x81", "\xef\xbb"}) {
    if (absl::StrContains(text, special)) return false;
  }
  return std::all_of(text.begin(), text.end(), [others](unsigned char c) {
    return absl::ascii_isprint(c) || c >= 0x80 || others.find(static_cast<char>(c)) != others.npos;
  });
}

// Whether every reader takes `text` without quotes for that text.
bool IsPlain(const std::string& text) {
  if (text.empty() || IsReserved(text)) return false;
  const auto first = static_cast<unsigned char>(text[0]);
  const bool path = absl::StartsWith(text, "./") || absl::StartsWith(text, "../");
  const bool begins = absl::ascii_isalpha(first) || first >= 0x80 || first == '/' || first == '_' ||
                      first == '$' || path || (absl::ascii_isdigit(first) && HasNoNumber(text));
  return begins && IsPrintable(text) && text.back() != ':' && text.back() != ' ' &&
         !absl::StrContains(text, ": ") && !absl::StrContains(text, " #");
}

// Whether several lines can stand as they are, indented.
bool IsBlock(const std::string& text) {
  const size_t end = text.find('\n');
  return IsPrintable(text, "\n\t") && end != std::string::npos && end + 1 < text.size() &&
         text[0] != ' ' && text[0] != '\n' && text[0] != '\t';
}

class YamlWriter {
 public:
  explicit YamlWriter(YamlStyle style) : plain_(style == YamlStyle::kPlain) {}

  // `first` is what stands before the first line in place of the indentation.
  void Append(const JsonValue& value, const std::string& first, const std::string& indent) {
    std::string lead = first;
    for (const JsonValue& item : value.items) {
      if (IsInline(item)) {
        absl::StrAppend(&out_, lead, "- ", Scalar(item, indent + "  "), "\n");
      } else {
        Append(item, lead + "- ", indent + "  ");
      }
      lead = indent;
    }
    for (const auto& [name, member] : value.members) {
      absl::StrAppend(&out_, lead, plain_ && IsPlain(name) ? name : Name(name), ":");
      if (IsInline(member)) {
        absl::StrAppend(&out_, " ", Scalar(member, indent + "  "), "\n");
      } else {
        out_ += "\n";
        Append(member, indent + "  ", indent + "  ");
      }
      lead = indent;
    }
  }

  std::string Scalar(const JsonValue& value, const std::string& indent) const {
    if (!plain_ || !value.is_text()) return Inline(value);
    if (IsPlain(value.text)) return value.text;
    return IsBlock(value.text) ? Block(value.text, indent) : Inline(value);
  }

  std::string Take() { return std::move(out_); }

 private:
  // "|" ends with one line end, "|-" with none, "|+" with all there are.
  static std::string Block(const std::string& text, const std::string& indent) {
    const bool ends = text.back() == '\n';
    const bool more = ends && text[text.size() - 2] == '\n';
    std::string block = more ? "|+" : ends ? "|" : "|-";
    const std::string lines = ends ? text.substr(0, text.size() - 1) : text;
    for (const absl::string_view line : absl::StrSplit(lines, '\n')) {
      absl::StrAppend(&block, "\n", line.empty() ? "" : indent, line);
    }
    return block;
  }

  const bool plain_;
  std::string out_;
};

}  // namespace

std::string ToYaml(const JsonValue& value, YamlStyle style) {
  YamlWriter writer(style);
  const std::string start = style == YamlStyle::kPlain ? "" : "---";
  if (IsInline(value)) {
    return absl::StrCat(start, start.empty() ? "" : " ", writer.Scalar(value, "  "), "\n");
  }
  writer.Append(value, "", "");
  return absl::StrCat(start, start.empty() ? "" : "\n", writer.Take());
}

}  // namespace keelson::kvctl
