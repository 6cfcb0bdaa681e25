#include "kvctl/access/login_advice.h"

#include <ostream>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/profile_edit.h"
#include "kvctl/cli/settings.h"
#include "kvctl/output/text.h"
#include "proto/keelson/authority.pb.h"

namespace keelson::kvctl {
namespace {

// A name may be a load balancer's, and a loopback address a tunnel's that is closed at the moment.
bool IsFormerMember(const client::Client& client, const std::string& endpoint,
                    uint64_t cluster_id) {
  const std::string address(absl::StripPrefix(endpoint, "https://"));
  if (address.find_first_not_of("0123456789.:") != std::string::npos || address.starts_with("127."))
    return false;
  const auto status = client.maintenance().Status(endpoint);
  return !status.ok() || status->header.cluster_id != cluster_id;
}

// Returns nothing if the endpoints need no change.
std::optional<std::set<std::string>> RefreshedEndpoints(const client::Client& client,
                                                        const std::vector<std::string>& endpoints) {
  const auto list = client.cluster().List();
  if (!list.ok()) return std::nullopt;
  std::set<std::string> present;
  for (const client::Member& member : list->members) {
    if (!member.is_learner) present.insert(member.client_urls.begin(), member.client_urls.end());
  }
  std::set<std::string> refreshed = present;
  bool has_member = false;
  bool has_former = false;
  for (const std::string& endpoint : endpoints) {
    const std::string address(absl::StripPrefix(endpoint, "https://"));
    if (present.contains("https://" + address)) {
      has_member = true;
    } else if (IsFormerMember(client, endpoint, list->header.cluster_id)) {
      has_former = true;
    } else {
      refreshed.insert(endpoint);
    }
  }
  return has_member && has_former ? std::optional(refreshed) : std::nullopt;
}

}  // namespace

std::optional<std::string> UserOfToken(const std::string& token) {
  constexpr std::string_view kUserRole = "user:";
  std::string bytes;
  v1::JoinToken parsed;
  if (!absl::WebSafeBase64Unescape(
          absl::StripPrefix(absl::StripAsciiWhitespace(token), "keelson1."), &bytes) ||
      !parsed.ParseFromString(bytes) || !parsed.role().starts_with(kUserRole))
    return std::nullopt;
  return parsed.role().substr(kUserRole.size());
}

void WarnOfSingleEndpoint(const Invocation& invocation, const client::TlsOptions& tls) {
  if (invocation.endpoints().size() > 1) return;
  const auto client = client::Client::Create({.endpoints = invocation.endpoints(), .tls = tls});
  if (!client.ok()) return;
  const auto list = (*client)->cluster().List({.linearizable = false});
  if (!list.ok() || list->members.size() < 2) return;
  std::vector<std::string> urls;
  for (const client::Member& member : list->members) {
    if (!member.client_urls.empty()) urls.push_back(Escaped(member.client_urls[0]));
  }
  invocation.err() << "Warning: the profile names one member, so kvctl fails while that member is "
                      "down. To use all members, set `endpoints = "
                   << absl::StrJoin(urls, ",") << "` in it.\n";
}

void RefreshProfile(const ParsedFlags& flags, const Environment& environment) {
  // In the commands for projects, --profile is Compose's.
  const std::string name = flags.String("context").empty() ? "default" : flags.String("context");
  Settings profile = LoadProfiles(environment).value_or(Profiles()).named[name];
  const std::vector<std::string> endpoints = SplitAddresses({profile["endpoints"]});
  if (endpoints.size() < 2 || profile["identity"] != IdentityOf(flags)) return;
  const auto client = client::Client::Create(
      {.endpoints = endpoints, .timeout = flags.Duration("dial-timeout"), .tls = TlsOf(flags)});
  if (!client.ok()) return;
  const auto refreshed = RefreshedEndpoints(**client, endpoints);
  if (!refreshed) return;
  const std::string text = absl::StrJoin(*refreshed, ",");
  const absl::Status saved = SaveProfile(ProfilesPath(environment.variables), name,
                                         {{"endpoints", text}, {"identity", profile["identity"]}});
  *environment.err << "kvctl: the store's members have changed; "
                   << (saved.ok() ? "your profile now has" : "set in your profile")
                   << " `endpoints = " << Escaped(text) << "`\n";
}

}  // namespace keelson::kvctl
