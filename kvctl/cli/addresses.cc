#include "kvctl/cli/addresses.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/text_file.h"

namespace keelson::kvctl {
namespace {

// "::1", "fe80::1%eth0"
bool IsIpv6(const std::string& text) {
  in6_addr address = {};
  return inet_pton(AF_INET6, text.substr(0, text.find('%')).c_str(), &address) == 1;
}

// `word` without the brackets of a list: "[a:1" and "b:2]", but "[::1]:1" stays.
std::string WithoutListBrackets(std::string word) {
  const size_t close = word.find(']');
  const bool ipv6 = close != std::string::npos && IsIpv6(word.substr(1, close - 1));
  if (word[0] == '[' && !ipv6) word.erase(0, 1);
  const auto opened = std::count(word.begin(), word.end(), '[');
  const auto closed = std::count(word.begin(), word.end(), ']');
  if (closed > opened && word.back() == ']') word.pop_back();
  return word;
}

std::string WithLowerScheme(std::string word) {
  const size_t end = word.find("://");
  if (end == std::string::npos) return word;
  return absl::AsciiStrToLower(word.substr(0, end)) + word.substr(end);
}

// What stands between addresses: the quotes of shells, programs and word processors.
std::string WithoutQuotes(const std::string& text) {
  return absl::StrReplaceAll(text, {{"\"", " "},
                                    {"'", " "},
                                    {"`", " "},
                                    {"<", " "},
                                    {">", " "},
                                    {"\xe2\x80\x98", " "},  // U+2018 and U+2019: ' '
                                    {"\xe2\x80\x99", " "},
                                    {"\xe2\x80\x9c", " "},  // U+201C to U+201E: " "
                                    {"\xe2\x80\x9d", " "},
                                    {"\xe2\x80\x9e", " "}});
}

}  // namespace

std::vector<std::string> SplitAddresses(const std::vector<std::string>& texts) {
  const std::string joined = WithoutQuotes(absl::StrJoin(texts, ","));
  const auto text = TextOfFile(joined);
  std::vector<std::string> addresses;
  for (const absl::string_view word : absl::StrSplit(
           text.ok() ? *text : joined, absl::ByAnyChar(",; \t\r\n"), absl::SkipEmpty())) {
    std::string address = WithLowerScheme(WithoutListBrackets(std::string(word)));
    if (!address.empty()) addresses.push_back(std::move(address));
  }
  return addresses;
}

absl::StatusOr<std::vector<std::string>> ReadEndpoints(const std::vector<std::string>& texts) {
  std::vector<std::string> endpoints = SplitAddresses(texts);
  for (const std::string& endpoint : endpoints) {
    const size_t scheme = endpoint.find("://");
    const std::string rest = scheme == std::string::npos ? endpoint : endpoint.substr(scheme + 3);
    const bool bare = std::count(rest.begin(), rest.end(), ':') > 1 && rest[0] != '[' &&
                      !absl::StartsWith(endpoint, "unix:");
    if (bare || IsIpv6(rest)) {
      return absl::InvalidArgumentError(
          absl::StrCat("endpoint \"", endpoint,
                       "\": an IPv6 address goes into brackets, with the port behind them, such as "
                       "[::1]:2379"));
    }
  }
  return endpoints;
}

}  // namespace keelson::kvctl
