#include "kvctl/output/text.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "base/escape.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kHexDigits = 16;

// None if `text` is not an id.
std::optional<uint64_t> ParseId(absl::string_view text) {
  uint64_t id = 0;
  // No hexadecimal id is that long: it is the number from JSON.
  if (text.size() > kHexDigits && absl::SimpleAtoi(text, &id)) return id;
  if (!absl::ConsumePrefix(&text, "0x")) absl::ConsumePrefix(&text, "0X");
  const bool hex_only =
      !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isxdigit);
  if (!hex_only || text.size() > kHexDigits || !absl::SimpleHexAtoi(text, &id)) {
    return std::nullopt;
  }
  return id;
}

}  // namespace

std::string HexBytes(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) absl::StrAppendFormat(&text, "\\x%02x", static_cast<uint8_t>(byte));
  return text;
}

std::string Escaped(std::string_view bytes) {
  return EscapeControls(absl::StrReplaceAll(std::string(bytes), {{"\\", "\\\\"}}));
}

std::string Quoted(std::string_view bytes) {
  return absl::StrCat("\"", absl::StrReplaceAll(Escaped(bytes), {{"\"", "\\\""}}), "\"");
}

std::string HexId(uint64_t id) { return absl::StrFormat("%x", id); }

std::string LeaseText(int64_t id) { return absl::StrFormat("%016x", static_cast<uint64_t>(id)); }

absl::StatusOr<int64_t> ParseLeaseId(const std::string& text) {
  if (const auto id = ParseId(text)) return static_cast<int64_t>(*id);
  return absl::InvalidArgumentError(
      absl::StrCat("\"", text,
                   "\" is not a lease id; give it in hexadecimal, as kvctl lease "
                   "grant and kvctl lease list print it"));
}

std::optional<uint64_t> ParseMemberId(const std::string& text) { return ParseId(text); }

std::string PlainFailure(std::string_view message) {
  std::string text = EscapeMessage(message);
  // "ipv4:127.0.0.1:1: Connection refused"
  for (const char* family : {"ipv4:", "ipv6:", "unix:"}) {
    const size_t at = text.rfind(family);
    if (at == std::string::npos || (at > 0 && text[at - 1] != ' ')) continue;
    const size_t blank = text.find(' ', at);
    if (blank != std::string::npos && text[blank - 1] == ':') text.erase(at, blank + 1 - at);
  }
  // "DNS resolution failed for h:1: C-ares status ... name=h is_balancer=0: Domain name not found"
  constexpr std::string_view kBeforeReason = "is_balancer=0: ";
  const size_t dns = text.find("DNS resolution failed for ");
  const size_t reason = text.rfind(kBeforeReason);
  if (dns != std::string::npos && reason != std::string::npos && reason > dns) {
    text.replace(dns, reason + kBeforeReason.size() - dns, "DNS: ");
  }
  return absl::StrReplaceAll(text, {{"failed to connect to all addresses; last error: ", ""},
                                    {"Failed to connect to remote host: ", ""},
                                    {"UNKNOWN: ", ""}});
}

std::string FailureOf(const std::string& member, std::string_view message) {
  const std::string text = PlainFailure(message);
  const bool named = absl::StrContains(text, absl::StripPrefix(member, "http://"));
  return named ? text : absl::StrCat(member, ": ", text);
}

std::string FailureBeside(const std::string& member, std::string_view message) {
  const absl::string_view address = absl::StripPrefix(member, "http://");
  return absl::StrReplaceAll(PlainFailure(message), {{absl::StrCat(" at ", address, " "), " "},
                                                     {absl::StrCat(" from ", address, " "), " "}});
}

std::string HumanDuration(absl::Duration duration) {
  return absl::FormatDuration(absl::Trunc(duration, absl::Microseconds(1)));
}

absl::StatusOr<std::string> TakeQuoted(std::string_view& text) {
  if (text.empty() || text[0] != '"') {
    return absl::InvalidArgumentError(
        absl::StrCat("double quotes are missing: ", absl::string_view(text.data(), text.size())));
  }
  size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2 : 1;
  if (end >= text.size()) {
    return absl::InvalidArgumentError(
        absl::StrCat("no closing quote in: ", absl::string_view(text.data(), text.size())));
  }
  const absl::string_view inside(text.data() + 1, end - 1);
  std::string bytes;
  std::string error;
  if (!absl::CUnescape(inside, &bytes, &error)) {
    return absl::InvalidArgumentError(absl::StrCat("bad escape in \"", inside, "\": ", error));
  }
  text.remove_prefix(end + 1);
  return bytes;
}

absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line) {
  std::vector<std::string> words;
  while (true) {
    while (!line.empty() && absl::ascii_isspace(static_cast<unsigned char>(line[0]))) {
      line.remove_prefix(1);
    }
    if (line.empty()) return words;
    if (line[0] == '"') {
      auto word = TakeQuoted(line);
      if (!word.ok()) return word.status();
      words.push_back(*std::move(word));
    } else if (line[0] == '\'') {
      const size_t end = line.find('\'', 1);
      if (end == std::string_view::npos) {
        return absl::InvalidArgumentError(
            absl::StrCat("no closing quote in: ", absl::string_view(line.data(), line.size())));
      }
      words.emplace_back(line.substr(1, end - 1));
      line.remove_prefix(end + 1);
    } else {
      const size_t end = std::min(line.find_first_of(" \t\r\n"), line.size());
      words.emplace_back(line.substr(0, end));
      line.remove_prefix(end);
    }
  }
}

}  // namespace keelson::kvctl
