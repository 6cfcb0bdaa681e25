#include "kvctl/members/shared_flags.h"

#include <unistd.h>

#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/cli/settings.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

struct ReportedFlags {
  client::Member member;
  JsonValue flags;  // the value of a secret is null
};

struct ListenUrl {
  std::string scheme;
  std::string host;
  int port = 0;
};

std::optional<ListenUrl> ParseListenUrl(const std::string& url) {
  const size_t scheme = url.find("://"), colon = url.rfind(':');
  int port = 0;
  if (scheme == url.npos || !absl::SimpleAtoi(url.substr(colon + 1), &port)) return std::nullopt;
  return ListenUrl{url.substr(0, scheme), url.substr(scheme + 3, colon - scheme - 3), port};
}

std::optional<ListenUrl> FirstListenUrl(const std::vector<std::string>& urls) {
  return urls.empty() ? std::nullopt : ParseListenUrl(urls.front());
}

// Members that share a machine usually keep the same distance between their ports.
std::string WithAddressOf(const client::Member& to, const client::Member& from,
                          const std::string& urls) {
  const auto old_peer = FirstListenUrl(from.peer_urls), new_peer = FirstListenUrl(to.peer_urls);
  const auto old_client = FirstListenUrl(from.client_urls),
             new_client = FirstListenUrl(to.client_urls);
  std::vector<std::string> moved = absl::StrSplit(urls, ',');
  for (std::string& text : moved) {
    std::optional<ListenUrl> url = ParseListenUrl(text);
    if (!url || !old_peer || !new_peer) continue;
    if (old_client && new_client && url->host == old_client->host) {
      url->host = ListenHostFor(new_client->host);
    } else if (url->host == old_peer->host) {
      url->host = ListenHostFor(new_peer->host);
    }
    if (old_peer->host == new_peer->host) url->port += new_peer->port - old_peer->port;
    text = absl::StrCat(url->scheme, "://", url->host, ":", url->port);
  }
  return absl::StrJoin(moved, ",");
}

// Whether `urls` name a client address of `from` whose counterpart for `to` is unknown.
bool LacksClientAddress(const client::Member& to, const client::Member& from,
                        const std::string& urls) {
  const auto old_peer = FirstListenUrl(from.peer_urls), new_peer = FirstListenUrl(to.peer_urls);
  const auto old_client = FirstListenUrl(from.client_urls);
  return to.client_urls.empty() && old_peer && new_peer && old_client &&
         old_peer->host != new_peer->host && old_peer->host != old_client->host &&
         urls.find(absl::StrCat("//", old_client->host, ":")) != std::string::npos;
}

// Replaces the last whole word of `path` that is the member's name.
std::string WithNameOf(const client::Member& to, const client::Member& from, std::string path) {
  for (size_t at = path.size(); at-- > 0;) {
    if (path.compare(at, from.name.size(), from.name) != 0) continue;
    if (at > 0 && absl::ascii_isalnum(path[at - 1])) continue;
    if (!absl::ascii_isalnum(path[at + from.name.size()]))
      return path.replace(at, from.name.size(), to.name);
  }
  return path;
}

// Returns the value that follows from that of every member, if there is one.
std::optional<std::string> SharedValue(const std::string& flag,
                                       const std::vector<ReportedFlags>& reports,
                                       const client::Member& successor) {
  const bool is_path = flag.ends_with("-dir") || flag.ends_with("-file") || flag == "audit-log";
  std::set<std::string> given, adapted;
  for (const ReportedFlags& report : reports) {
    const JsonValue* const value = report.flags.Find(flag);
    if (value == nullptr || !value->is_text()) return std::nullopt;
    given.insert(value->text);
    if (flag.ends_with("-urls")) {
      if (LacksClientAddress(successor, report.member, value->text)) return std::nullopt;
      adapted.insert(WithAddressOf(successor, report.member, value->text));
    } else {
      adapted.insert(is_path ? WithNameOf(successor, report.member, value->text) : value->text);
    }
  }
  if (adapted.size() == 1) return *adapted.begin();
  return given.size() == 1 ? std::optional(*given.begin()) : std::nullopt;
}

// If the successor runs already, only its own flags count.
std::vector<ReportedFlags> AskForFlags(const client::Member& successor,
                                       const Invocation& invocation) {
  std::vector<ReportedFlags> reports;
  for (const MemberFacts& one : Survey(invocation, {})) {
    if (!one.status || one.member.name.empty()) continue;
    const auto page =
        HttpGet(one.endpoint, "/debug/vars", invocation.flags().Duration("dial-timeout"),
                TlsOf(invocation.flags()));
    const auto json = ParseJson(page.ok() ? page->body : "");
    const JsonValue* const flags = json.ok() ? json->Find("keelson.shared_flags") : nullptr;
    if (flags == nullptr) continue;
    if (one.member.id == successor.id) return {{one.member, *flags}};
    reports.push_back({one.member, *flags});
  }
  return reports;
}

// A successor on this machine cannot start on the data that its predecessor has left.
void AvoidFormerData(const client::Member& successor, std::map<std::string, std::string>& values) {
  const auto peer = FirstListenUrl(successor.peer_urls);
  const bool is_local = peer && (peer->host.starts_with("127.") || peer->host == "localhost");
  if (!is_local || !values.contains("data-dir")) return;
  if (access((values["data-dir"] + "/member").c_str(), F_OK) != 0) return;
  for (auto& [flag, value] : values) {
    if (flag.ends_with("-dir") && !value.empty()) absl::StrAppend(&value, "-", HexId(successor.id));
  }
}

}  // namespace

std::string ListenHostFor(const std::string& host) {
  const bool is_name = host.find_first_not_of("0123456789.") != std::string::npos;
  return is_name && host != "localhost" && host[0] != '[' ? "0.0.0.0" : host;
}

SharedFlags SharedFlagsFor(const client::Member& successor, const Invocation& invocation) {
  const std::vector<ReportedFlags> reports = AskForFlags(successor, invocation);
  std::set<std::string> names;
  for (const ReportedFlags& report : reports) {
    for (const auto& [name, value] : report.flags.members) names.insert(name);
  }
  SharedFlags shared;
  shared.is_reported = !reports.empty();
  for (const std::string& name : names) {
    if (std::optional<std::string> value = SharedValue(name, reports, successor)) {
      shared.values[name] = *std::move(value);
    } else {
      shared.unknown.push_back(name);
    }
  }
  if (shared.is_reported && reports[0].member.id != successor.id)
    AvoidFormerData(successor, shared.values);
  return shared;
}

}  // namespace keelson::kvctl
