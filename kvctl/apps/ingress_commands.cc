// ingress ls, ingress set: the routes, and the cluster's settings for them.
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/certificates.h"
#include "cluster/control/routes/proxies.h"
#include "cluster/model/codec.h"
#include "cluster/model/route_health.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/cli/text_input.h"

namespace keelson::kvctl {
namespace {

bool NamesTrust(const ParsedFlags& flags) {
  return flags.Given("trusted-proxies") || flags.Given("client-header") ||
         flags.Given("proxy-protocol");
}

std::vector<FlagSpec> WithProxyFlags(std::vector<FlagSpec> flags) {
  constexpr auto kString = FlagSpec::Kind::kString;
  constexpr auto kBool = FlagSpec::Kind::kBool;
  flags.insert(
      flags.end(),
      {{"trusted-proxies", FlagSpec::Kind::kList, "RANGE,...",
        "The load balancers or CDN that may name a client; \"\" means none"},
       {"client-header", kString, "NAME",
        "The header in which they do so, such as X-Forwarded-For"},
       {"proxy-protocol", kBool, "", "They do so by the PROXY protocol instead of a header"},
       {"access-log", kBool, "", "Keep the log that `kvctl logs --access` prints"}});
  return flags;
}

void ApplyProxyFlags(const ParsedFlags& flags, model::ProxySetting* setting) {
  const model::ProxySetting defaults;
  if (flags.Given("access-log")) setting->access_log = flags.Bool("access-log");
  if (flags.Given("trusted-proxies")) {
    setting->trusted_proxies = absl::StrSplit(absl::StrJoin(flags.List("trusted-proxies"), ","),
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

// Refuses flags that are wrong, that would have no effect, or that the cluster is too old for.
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
  const bool is_first = setting.trusted_proxies.empty();
  ApplyProxyFlags(flags, &setting);
  const bool names_method = flags.Given("client-header") || flags.Bool("proxy-protocol");
  // A balancer that passes TCP on would let every visitor write the header.
  if (is_first && !setting.trusted_proxies.empty() && !names_method) {
    return absl::InvalidArgumentError(
        "say how the proxies name the client: add --client-header X-Forwarded-For if they speak "
        "HTTP, or --proxy-protocol if they pass TCP on");
  }
  if (!setting.trusted_proxies.empty())
    return control::CheckTrustedProxies(session.context()).Get().status();
  if (!names_method) return absl::OkStatus();
  return absl::InvalidArgumentError("--client-header and --proxy-protocol need --trusted-proxies");
}

// Waits for the hosts if a flag concerns them, and warns of those that are not live.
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

ExitCode RunIngressLs(Invocation& invocation) {
  const Session session(invocation);
  const auto view = control::ReadCluster(session.context()).Get();
  if (!view.ok()) return session.ReportFailedChange(view.status());
  const std::vector<model::RouteState> states =
      RouteStatesOf(*view, std::nullopt, session.context().now());
  Answer answer{.columns = {"URL", "APPLICATION", "SERVICE", "ACCESS", "PROBLEM"},
                .json = JsonObject().Raw("routes", RoutesJson(states)).Done()};
  for (const model::RouteState& state : states) {
    const model::Route& route = state.route;
    std::vector<std::string> access = route.spec.allow;
    if (!route.users_digest.empty()) access.emplace_back("login");
    answer.rows.push_back({state.url(), route.app.str(), DestinationText(route),
                           access.empty() ? "public" : absl::StrJoin(access, ", "),
                           state.problem ? state.problem->message : ""});
    absl::StrAppend(&answer.plain, state.url(), "\n");
  }
  return session.ShowListing(answer);
}

// Says which certificates a change of the CA leaves as they are.
absl::Status CheckChangeOfCa(const Session& session) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  if (!flags.Given("acme-url") || flags.Bool("replace-certificates")) return absl::OkStatus();
  const std::string& url = flags.String("acme-url");
  KEELSON_TRY_VALUE(kept,
                    control::FindCertificatesOfOtherCas(
                        session.context(), url.empty() ? model::IngressSetting().acme_url : url)
                        .Get());
  if (kept.empty()) return absl::OkStatus();
  invocation.err() << "The valid certificates (" << kept.size()
                   << ") stay with their CA, which also renews them. `kvctl cert renew NAME` "
                      "replaces one, and --replace-certificates all.\n";
  return absl::OkStatus();
}

ExitCode RunIngressSet(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const std::string& file = flags.String("acme-cacert");
  const absl::StatusOr<std::string> ca =
      file.empty() ? std::string() : ReadTextInput(file, invocation.in());
  if (!ca.ok()) return invocation.Report(ca.status());
  if (!file.empty() &&
      (!absl::StrContains(*ca, "BEGIN CERTIFICATE") || absl::StrContains(*ca, "PRIVATE KEY"))) {
    return invocation.Misused("--acme-cacert: " + file +
                              " must have a certificate in the format PEM, and no key");
  }
  const std::string& url = flags.String("acme-url");
  const std::string& email = flags.String("acme-email");
  if (!url.empty() && !url.starts_with("https://"))
    return invocation.Misused("--acme-url must begin with https://");
  if (!email.empty() && !absl::StrContains(email, '@'))
    return invocation.Misused("--acme-email must be an e-mail address");
  bool drops_ca = false;
  const auto edit = [&](model::IngressSetting& setting) {
    if (flags.Given("labels")) setting.labels = flags.Bool("labels");
    if (flags.Given("probe")) setting.probe = flags.Bool("probe");
    if (flags.Given("acme-url"))
      setting.acme_url = url.empty() ? model::IngressSetting().acme_url : url;
    drops_ca = flags.Given("acme-url") && !flags.Given("acme-cacert") && !setting.acme_ca.empty();
    if (flags.Given("acme-url") || flags.Given("acme-cacert")) setting.acme_ca = *ca;
    if (flags.Given("acme-email")) setting.acme_email = email;
    ApplyProxyFlags(flags, &setting.proxy);
  };
  const Session session(invocation);
  if (const absl::Status valid = CheckProxyFlags(session); !valid.ok())
    return absl::IsInvalidArgument(valid) ? invocation.Misused(std::string(valid.message()))
                                          : invocation.Report(valid);
  if (const absl::Status safe = CheckChangeOfCa(session); !safe.ok())
    return session.ReportFailedChange(safe);
  const auto setting = control::EditIngressSetting(session.context(), edit).Get();
  if (!setting.ok()) return session.ReportFailedChange(setting.status());
  if (drops_ca)
    invocation.err()
        << "warning: the former --acme-cacert is removed; give it again if it applies\n";
  if (flags.Bool("replace-certificates")) {
    const auto asked = control::ReplaceCertificatesOfOtherCas(session.context()).Get();
    if (!asked.ok()) return session.ReportFailedChange(asked.status());
    invocation.err() << "The certificates are being ordered; `kvctl cert ls` shows the results.\n";
  }
  if (const absl::Status applied = AwaitProxyFlags(session); !applied.ok())
    return session.ReportFailedChange(applied);
  invocation.writer().Show(
      Answer{.plain = absl::StrCat(
                 "labels: ", setting->labels ? "true" : "false",
                 "\nprobe: ", setting->probe ? "true" : "false", "\nacme-url: ", setting->acme_url,
                 "\nacme-email: ", setting->acme_email, "\n", ProxySettingText(setting->proxy)),
             .json = model::EncodeText(*setting)});
  return kOk;
}

}  // namespace

std::vector<Command> IngressCommands() {
  constexpr auto kString = FlagSpec::Kind::kString;
  constexpr auto kBool = FlagSpec::Kind::kBool;
  return {
      {.name = "ingress ls",
       .summary = "List the routes that ports 80 and 443 serve",
       .details = "`x-ports: [\"shop.example.com:8000/https\"]` gives a service a route.\n",
       .examples = "  kvctl ingress ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunIngressLs},
      {.name = "ingress set",
       .summary = "Change the settings for routes and their certificates",
       .details = "The command prints all settings. A change of --labels applies to each "
                  "application at its next\n`kvctl up`. A change of --acme-url replaces no "
                  "valid certificate. It needs an admin.\n",
       .examples =
           "  kvctl ingress set --acme-email ops@example.com\n  kvctl ingress set --labels=false\n"
           "  kvctl ingress set --trusted-proxies 10.0.0.2 --proxy-protocol\n",
       .flags = WithProxyFlags(
           {{"labels", kBool, "", "Make routes from Traefik's labels and from VIRTUAL_HOST"},
            {"probe", kBool, "",
             "Order a name's first certificate only if it leads to the cluster"},
            {"acme-url", kString, "URL",
             "The directory of the ACME server; \"\" means Let's Encrypt"},
            {"acme-cacert", kString, "FILE", "The CA of that server, if the hosts do not trust it"},
            {"acme-email", kString, "ADDRESS", "The contact of the ACME account"},
            {"replace-certificates", kBool, "",
             "Replace the valid certificates of other ACME servers"}}),
       .run = RunIngressSet}};
}

}  // namespace keelson::kvctl
