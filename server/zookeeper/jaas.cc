#include "server/zookeeper/jaas.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/text_file.h"
#include "base/try.h"

namespace keelson::server::zookeeper {
namespace {

struct JaasToken {
  std::string text;
  bool is_symbol = false;  // one of { } = ;
  size_t line = 0;
  bool Is(std::string_view symbol) const { return is_symbol && text == symbol; }
};

absl::Status AtLine(size_t line, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", problem));
}

// Returns the length of the quoted text at the front of `text`, or 0 if its line ends before it.
size_t ReadQuoted(std::string_view text, std::string* value) {
  constexpr std::string_view kEscapes = "abfnrtv";
  for (size_t at = 1; at < text.size() && text[at] != '\n'; ++at) {
    if (text[at] == text[0]) return at + 1;
    const bool is_escaped = text[at] == '\\' && at + 1 < text.size();
    if (is_escaped) ++at;
    const size_t escape = is_escaped ? kEscapes.find(text[at]) : text.npos;
    value->push_back(escape == text.npos ? text[at] : "\a\b\f\n\r\t\v"[escape]);
  }
  return 0;
}

absl::StatusOr<std::vector<JaasToken>> Tokenize(std::string_view text) {
  std::vector<JaasToken> tokens;
  for (size_t line = 1; !text.empty();) {
    size_t length = 1;
    if (text.starts_with("//")) {
      length = std::min(text.find('\n'), text.size());
    } else if (text.starts_with("/*")) {
      if (text.find("*/", 2) == text.npos) return AtLine(line, "the comment does not end");
      length = text.find("*/", 2) + 2;
    } else if (text[0] == '"' || text[0] == '\'') {
      length = ReadQuoted(text, &tokens.emplace_back(JaasToken{"", false, line}).text);
      if (length == 0) return AtLine(line, "a closing quote is missing");
    } else if (std::string_view("{}=;").find(text[0]) != text.npos) {
      tokens.push_back({std::string(1, text[0]), true, line});
    } else if (!absl::ascii_isspace(static_cast<unsigned char>(text[0]))) {
      length = std::min(text.find_first_of(" \t\r\n{}=;\"'"), text.size());
      tokens.push_back({std::string(text.substr(0, length)), false, line});
    }
    line += static_cast<size_t>(std::count(text.begin(), text.begin() + length, '\n'));
    text.remove_prefix(length);
  }
  return tokens;
}

absl::Status CheckPassword(const JaasToken& token) {
  if (token.is_symbol) return AtLine(token.line, "write user_NAME=\"PASSWORD\"");
  if (absl::StrContains(token.text, "${")) {
    return AtLine(token.line, "Java's ${...} is not replaced here; write the password itself");
  }
  if (absl::StartsWith(token.text, "“") || absl::StartsWith(token.text, "‘")) {
    return AtLine(token.line, "the password has typographic quotes; use plain ones");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::map<std::string, std::string>> ParseJaasFile(std::string bytes) {
  constexpr std::string_view kUser = "user_";
  KEELSON_TRY_VALUE(text, TextOfFile(std::move(bytes)));
  KEELSON_TRY_VALUE(tokens, Tokenize(text));
  std::map<std::string, std::string> passwords;
  bool in_server = false;
  for (size_t at = 1; at < tokens.size(); ++at) {
    const JaasToken& token = tokens[at];
    if (token.Is("{") || token.Is("}"))
      in_server = token.Is("{") && tokens[at - 1].text == "Server";
    if (!in_server || tokens[at - 1].Is("=")) continue;
    if (absl::EndsWith(token.text, "Krb5LoginModule")) {
      return AtLine(token.line, "Kerberos is not supported; use DigestLoginModule");
    }
    if (!token.text.starts_with(kUser)) continue;
    if (at + 2 >= tokens.size() || !tokens[at + 1].Is("=")) {
      return AtLine(token.line, "write user_NAME=\"PASSWORD\"");
    }
    KEELSON_TRY(CheckPassword(tokens[at + 2]));
    passwords[token.text.substr(kUser.size())] = tokens[at + 2].text;
  }
  if (in_server) return AtLine(tokens.back().line, "the section Server lacks its closing brace");
  if (passwords.empty()) {
    return absl::InvalidArgumentError("it has no section Server with user_NAME=\"PASSWORD\"");
  }
  return passwords;
}

}  // namespace keelson::server::zookeeper
