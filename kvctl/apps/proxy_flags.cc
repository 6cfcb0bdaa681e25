#include "kvctl/apps/proxy_flags.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/proxies.h"
#include "cluster/model/route_health.h"

namespace keelson::kvctl {
namespace {

bool NamesTrust(const ParsedFlags& flags) {
  return flags.Given("trusted-proxies") || flags.Given("client-header") ||
         flags.Given("proxy-protocol");
}

}  // namespace

std::vector<FlagSpec> WithProxyFlags(std::vector<FlagSpec> flags) {
  constexpr auto kString = FlagSpec::Kind::kString;
  constexpr auto kBool = FlagSpec::Kind::kBool;
  flags.insert(
      flags.end(),
      {{"trusted-proxies", kString, "RANGE,...",
        "The load balancers or CDN that may name a client; \"\" means none"},
       {"client-header", kString, "NAME", "The header in which they do so, if not X-Forwarded-For"},
       {"proxy-protocol", kBool, "", "They do so by the PROXY protocol instead of a header"},
       {"access-log", kBool, "", "Keep the log that `kvctl logs --access` prints"}});
  return flags;
}

absl::Status CheckProxyFlags(const Session& session) {
  const ParsedFlags& flags = session.invocation().flags();
  if (!NamesTrust(flags)) return absl::OkStatus();
  if (flags.Given("client-header") && flags.Bool("proxy-protocol"))
    return absl::InvalidArgumentError("--client-header cannot be combined with --proxy-protocol");
  model::ProxySetting setting;
  ApplyProxyFlags(flags, &setting);
  if (const auto fault = FaultOf(setting)) return absl::InvalidArgumentError(*fault);
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  setting = IngressSettingOf(view).proxy;
  ApplyProxyFlags(flags, &setting);
  if (!setting.trusted_proxies.empty())
    return control::CheckTrustedProxies(session.context()).Get().status();
  if (!flags.Given("client-header") && !flags.Bool("proxy-protocol")) return absl::OkStatus();
  return absl::InvalidArgumentError("--client-header and --proxy-protocol need --trusted-proxies");
}

void ApplyProxyFlags(const ParsedFlags& flags, model::ProxySetting* setting) {
  const model::ProxySetting defaults;
  if (flags.Given("access-log")) setting->access_log = flags.Bool("access-log");
  if (flags.Given("trusted-proxies")) {
    setting->trusted_proxies = absl::StrSplit(flags.String("trusted-proxies"),
                                              absl::ByAnyChar(", \r\n"), absl::SkipEmpty());
    if (setting->trusted_proxies.empty()) *setting = {.access_log = setting->access_log};
  }
  if (flags.Given("proxy-protocol")) setting->proxy_protocol = flags.Bool("proxy-protocol");
  if (flags.Given("client-header")) {
    const std::string& header = flags.String("client-header");
    setting->client_header = header.empty() ? defaults.client_header : header;
    setting->proxy_protocol = false;
  }
}

absl::Status AwaitProxyFlags(const Session& session) {
  const Invocation& invocation = session.invocation();
  if (!NamesTrust(invocation.flags()) && !invocation.flags().Given("access-log"))
    return absl::OkStatus();
  KEELSON_TRY_VALUE(absent, control::AwaitProxySetting(session.context()).Get());
  for (const std::string& host : absent) {
    invocation.err() << "warning: the agent of " << host
                     << " is not live; if its proxy still runs, it has the former setting\n";
  }
  return absl::OkStatus();
}

std::string ProxySettingText(const model::ProxySetting& setting) {
  return absl::StrCat("trusted-proxies: ", absl::StrJoin(setting.trusted_proxies, ","),
                      "\nclient-header: ", setting.proxy_protocol ? "" : setting.client_header,
                      "\nproxy-protocol: ", setting.proxy_protocol ? "true" : "false",
                      "\naccess-log: ", setting.access_log ? "true" : "false", "\n");
}

}  // namespace keelson::kvctl
