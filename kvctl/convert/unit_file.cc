#include "kvctl/convert/unit_file.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace keelson::kvctl {
namespace {

std::string ExpandSpecifiers(const std::string& unit, absl::string_view value) {
  const std::string stem = unit.substr(0, unit.rfind('.'));
  const std::pair<std::string, std::string> parts = absl::StrSplit(stem, absl::MaxSplits('@', 1));
  return absl::StrReplaceAll(value, {{"%n", unit},
                                     {"%N", stem},
                                     {"%p", parts.first},
                                     {"%i", parts.second},
                                     {"%I", parts.second},
                                     {"%%", "%"}});
}

}  // namespace

absl::StatusOr<std::vector<Directive>> ReadUnitFile(const std::string& unit,
                                                    const std::string& text) {
  std::vector<Directive> directives;
  std::string section;
  bool continues = false;
  int number = 0;
  for (const absl::string_view raw : absl::StrSplit(text, '\n')) {
    std::string line(absl::StripAsciiWhitespace(raw));
    ++number;
    if (line.starts_with('#') || line.starts_with(';')) continue;
    const bool is_continuation = std::exchange(continues, line.ends_with('\\'));
    if (continues) line.back() = ' ';
    const size_t equals = line.find('=');
    if (is_continuation) {
      directives.back().value += ExpandSpecifiers(unit, line);
    } else if (line.starts_with('[') && line.ends_with(']')) {
      section = line.substr(1, line.size() - 2);
    } else if (equals != std::string::npos && !section.empty()) {
      directives.push_back(
          {section, std::string(absl::StripAsciiWhitespace(line.substr(0, equals))),
           ExpandSpecifiers(unit, absl::StripLeadingAsciiWhitespace(line.substr(equals + 1))),
           number});
    } else if (!line.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, ": expected [Section], or Key=Value in a section"));
    }
  }
  return directives;
}

}  // namespace keelson::kvctl
