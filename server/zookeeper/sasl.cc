#include "server/zookeeper/sasl.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/md5.h"
#include "base/sha256.h"
#include "base/view.h"

namespace keelson::server::zookeeper {
namespace {

using Directives = std::map<std::string, std::string>;

std::string TakeDirectiveValue(std::string_view* text) {
  std::string value;
  const bool is_quoted = text->starts_with('"');
  size_t at = is_quoted ? 1 : 0;
  for (; at < text->size() && (*text)[at] != (is_quoted ? '"' : ','); ++at) {
    if (is_quoted && (*text)[at] == '\\' && at + 1 < text->size()) ++at;
    value.push_back((*text)[at]);
  }
  text->remove_prefix(std::min(text->find(',', at), text->size() - 1) + 1);
  return value;
}

// Reads name=value and name="value", separated by commas.
Directives ParseDirectives(std::string_view text) {
  Directives directives;
  for (size_t equals = text.find('='); equals != text.npos; equals = text.find('=')) {
    const std::string name =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(ToAbsl(text.substr(0, equals))));
    text.remove_prefix(equals + 1);
    if (!text.empty()) directives[name] = TakeDirectiveValue(&text);
  }
  return directives;
}

std::string HexMd5(std::string_view text) { return absl::BytesToHexString(Md5(text)); }

// Section 2.1.2.1 hashes a name or a password in ISO 8859-1 if it can be written in that.
std::string Latin1IfPossible(const std::string& text) {
  std::string latin1;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<uint8_t>(text[at]);
    if (byte >= 0x80 && ((byte & 0xfe) != 0xc2 || at + 1 == text.size())) return text;
    latin1.push_back(byte < 0x80 ? text[at] : static_cast<char>(byte << 6 | (text[++at] & 0x3f)));
  }
  return latin1;
}

// The time of a comparison of hashes does not tell how much of the texts is equal.
bool AreEqualSecrets(std::string_view a, std::string_view b) {
  Sha256 first;
  Sha256 second;
  first.Add(a);
  second.Add(b);
  return first.Finish() == second.Finish();
}

}  // namespace

std::string SaslChallenge(std::string_view nonce) {
  return absl::StrCat("realm=\"zk-sasl-md5\",nonce=\"", ToAbsl(nonce),
                      "\",charset=utf-8,algorithm=md5-sess");
}

std::optional<SaslProof> CheckSaslResponse(std::string_view response, std::string_view nonce,
                                           const std::map<std::string, std::string>& passwords) {
  constexpr size_t kMaxDigestBytes = 4096;
  if (response.size() > kMaxDigestBytes) return std::nullopt;
  Directives said = ParseDirectives(response);
  const std::string user = said["username"];
  const auto password = passwords.find(user);
  const std::string qop = said.emplace("qop", "auth").first->second;
  if (password == passwords.end() || said["nonce"] != nonce || qop != "auth") return std::nullopt;
  std::string a1 = absl::StrCat(Md5(absl::StrCat(Latin1IfPossible(user), ":", said["realm"], ":",
                                                 Latin1IfPossible(password->second))),
                                ":", said["nonce"], ":", said["cnonce"]);
  if (said.contains("authzid")) {
    if (said["authzid"] != user) return std::nullopt;
    absl::StrAppend(&a1, ":", user);
  }
  const auto digest = [&](const char* method) {
    return HexMd5(absl::StrCat(HexMd5(a1), ":", said["nonce"], ":", said["nc"], ":", said["cnonce"],
                               ":auth:", HexMd5(absl::StrCat(method, ":", said["digest-uri"]))));
  };
  if (!AreEqualSecrets(digest("AUTHENTICATE"), said["response"])) return std::nullopt;
  return SaslProof{user, "rspauth=" + digest("")};
}

}  // namespace keelson::server::zookeeper
