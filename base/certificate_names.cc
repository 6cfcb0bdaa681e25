#include "base/certificate_names.h"

#include <arpa/inet.h>

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace keelson {
namespace {

absl::string_view BytesOfAsn1(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

// An IPv4 address equals the IPv6 address that it is mapped to.
std::string AsIpv6(absl::string_view bytes) {
  const std::string prefix = bytes.size() == 4 ? std::string(10, '\0') + "\xff\xff" : "";
  return prefix + std::string(bytes);
}

std::optional<std::string> ParseIpAddress(const std::string& host) {
  char bytes[16];
  if (inet_pton(AF_INET, host.c_str(), bytes) == 1) return AsIpv6({bytes, 4});
  if (inet_pton(AF_INET6, host.c_str(), bytes) == 1) return AsIpv6({bytes, 16});
  return std::nullopt;
}

bool IsHostName(absl::string_view name) {
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  for (const absl::string_view label : absl::StrSplit(name, '.')) {
    if (label.empty() || label.front() == '-') return false;
    if (!std::all_of(label.begin(), label.end(), allowed)) return false;
  }
  return true;
}

bool MatchesHost(absl::string_view pattern, absl::string_view host) {
  absl::string_view name = absl::StripSuffix(host, ".");
  if (name.empty()) return false;
  if (absl::EqualsIgnoreCase(pattern, host)) return true;
  if (!IsHostName(name)) return false;
  if (absl::ConsumePrefix(&pattern, "*.")) {
    const size_t dot = name.find('.');
    if (dot == name.npos) return false;
    name.remove_prefix(dot + 1);
  }
  return absl::EqualsIgnoreCase(pattern, name);
}

}  // namespace

std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  for (int at = X509_NAME_entry_count(subject) - 1; at >= 0; --at) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(subject, at);
    if (OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry)) != NID_commonName) continue;
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry));
    if (size < 0) return "";
    std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
    OPENSSL_free(text);
    return name;
  }
  return "";
}

bool IsFor(const X509* certificate, const std::string& host) {
  const std::unique_ptr<GENERAL_NAMES, FreeBy<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  const std::optional<std::string> address = ParseIpAddress(host);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type != (address ? GEN_IPADD : GEN_DNS)) continue;
    const absl::string_view bytes = BytesOfAsn1(static_cast<const ASN1_STRING*>(value));
    if (address ? AsIpv6(bytes) == *address : MatchesHost(bytes, host)) return true;
  }
  return false;
}

bool IsForByCommonName(const X509* certificate, const std::string& host) {
  return X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) < 0 && !IsIpAddress(host) &&
         MatchesHost(CommonNameOf(certificate), host);
}

bool IsIpAddress(const std::string& host) { return ParseIpAddress(host).has_value(); }

std::string WithoutFinalDot(std::string host) {
  if (host.size() > 1 && host.back() == '.') host.pop_back();
  return host;
}

}  // namespace keelson
