#include "cluster/net/dns/resolv_conf.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/view.h"

namespace keelson::net {

std::optional<NameserverAddress> ParseNameserver(std::string_view text) {
  std::string plain(text);
  std::string zone;
  if (const size_t percent = plain.find('%'); percent != std::string::npos) {
    const size_t end = std::min(plain.find(']', percent), plain.size());
    zone = plain.substr(percent + 1, end - percent - 1);
    plain.erase(percent, end - percent);
    if (zone.empty()) return std::nullopt;
  }
  const auto address = SocketAddress::WithPort(plain, kDnsPort);
  if (!address || (!zone.empty() && address->any.sa_family != AF_INET6)) return std::nullopt;
  return NameserverAddress{*address, zone};
}

ResolvConf ParseResolvConf(std::string_view text) {
  ResolvConf conf;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n')) {
    std::vector<std::string> words = absl::StrSplit(line.substr(0, line.find_first_of("#;")),
                                                    absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    if (words.size() < 2) continue;
    const std::string keyword = words.front();
    words.erase(words.begin());
    if (keyword == "nameserver" && ParseNameserver(words[0])) conf.nameservers.push_back(words[0]);
    // The last of these two keywords counts.
    if (keyword == "search") conf.search = words;
    if (keyword == "domain") conf.search = {words[0]};
    if (keyword == "options") conf.options.insert(conf.options.end(), words.begin(), words.end());
  }
  return conf;
}

std::string ToText(const ResolvConf& conf) {
  std::string text;
  for (const std::string& server : conf.nameservers) {
    absl::StrAppend(&text, "nameserver ", server, "\n");
  }
  if (!conf.search.empty()) {
    absl::StrAppend(&text, "search ", absl::StrJoin(conf.search, " "), "\n");
  }
  if (!conf.options.empty()) {
    absl::StrAppend(&text, "options ", absl::StrJoin(conf.options, " "), "\n");
  }
  return text;
}

ResolvConf ContainerResolvConf(Ipv4 nameserver, const ResolvConf& host, const ResolvConf& service) {
  ResolvConf conf{.nameservers = {nameserver.Text()},
                  .search = service.search.empty() ? host.search : service.search,
                  .options = service.options.empty() ? host.options : service.options};
  std::erase(conf.search, ".");
  // With ndots:0, the name of a service is tried before any search domain is appended to it.
  const auto sets_ndots = [](const std::string& option) { return option.starts_with("ndots:"); };
  if (std::none_of(conf.options.begin(), conf.options.end(), sets_ndots)) {
    conf.options.emplace_back("ndots:0");
  }
  return conf;
}

}  // namespace keelson::net
