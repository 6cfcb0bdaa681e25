// dns add, ls, rm; cert bind, unbind: accounts with providers, and their use.
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/ip_address.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/dns.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/provider_input.h"

namespace keelson::kvctl {
namespace {

absl::StatusOr<model::DnsZone> ZoneOfFlags(const ParsedFlags& flags) {
  using Provider = model::DnsZone::Provider;
  const bool is_update = flags.Given("rfc2136");
  if (int{is_update} + int{flags.Bool("cloudflare")} + int{flags.Given("command")} != 1)
    return absl::InvalidArgumentError("give one of --rfc2136, --cloudflare and --command");
  for (const auto& [flag, provider] :
       {std::pair("key-name", "rfc2136"), std::pair("key-algorithm", "rfc2136"),
        std::pair("cloudflare-url", "cloudflare"), std::pair("secret-stdin", "command")}) {
    if (flags.Given(flag) && !flags.Given(provider))
      return absl::InvalidArgumentError(absl::StrCat("--", flag, " needs --", provider));
  }
  if (flags.Given("command"))
    return model::DnsZone{.provider = Provider::kCommand, .command = flags.String("command")};
  if (!is_update) {
    return model::DnsZone{
        .provider = Provider::kCloudflare,
        .server = std::string(absl::StripSuffix(flags.String("cloudflare-url"), "/"))};
  }

  model::DnsZone zone{.server = flags.String("rfc2136"),
                      .key_name = flags.String("key-name"),
                      .algorithm = flags.String("key-algorithm")};
  const size_t colon = zone.server.rfind(':');
  if (colon != std::string::npos && !BitsOfIpAddress(zone.server) && !zone.server.ends_with("]")) {
    if (!absl::SimpleAtoi(zone.server.substr(colon + 1), &zone.port)) zone.port = 0;
    zone.server.resize(colon);
  }
  std::erase_if(zone.server, [](char one) { return one == '[' || one == ']'; });
  return zone;
}

ExitCode RunDnsAdd(Invocation& invocation) {
  const auto zone = ZoneOfFlags(invocation.flags());
  if (!zone.ok()) return invocation.Misused(std::string(zone.status().message()));
  const bool is_update = zone->provider == model::DnsZone::Provider::kRfc2136;
  KVCTL_TRY_VALUE(invocation, secret,
                  zone->provider == model::DnsZone::Provider::kCommand
                      ? ReadCommandSecret(invocation)
                      : ReadProviderSecret(invocation, is_update ? "TSIG secret" : "API token"));
  if (const absl::Status ready = CheckFinalizedForDns(invocation); !ready.ok())
    return invocation.Report(ready);
  const Session session(invocation);
  const auto added =
      control::AddZone(session.context(), DomainArgument(invocation), *zone, secret).Get();
  return ShowDnsOutcome(invocation, added.status(),
                        "The zone is stored. The cluster has added and removed a test record.");
}

ExitCode RunDnsLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  Answer answer{.columns = {"ZONE", "PROVIDER", "SERVER", "TEST"}};
  JsonArray array;
  for (const auto& [key, zone] : view.records().Of<model::DnsZone>()) {
    const model::DnsZoneTest* const test = model::TestOfZone(view, key.name);
    const std::string problem = test != nullptr ? test->error.value_or("") : "not tested yet";
    const std::string provider = model::Encode(zone.provider).text;
    answer.rows.push_back({key.name, provider, zone.server, problem.empty() ? "passed" : problem});
    absl::StrAppend(&answer.plain, key.name, "\n");
    array.Raw(JsonObject()
                  .Text("name", key.name)
                  .Text("provider", provider)
                  .SomeText("server", zone.server)
                  .SomeText("command", zone.command)
                  .SomeText("problem", problem)
                  .Done());
  }
  answer.json = JsonObject().Raw("zones", array.Done()).Done();
  return session.ShowListing(answer);
}

ExitCode RunDnsRm(Invocation& invocation) {
  const Session session(invocation);
  return ShowOutcome(
      invocation, control::RemoveZone(session.context(), DomainArgument(invocation)).Get().status(),
      "The zone is removed. Its records stay as they are.");
}

ExitCode RunCertBind(Invocation& invocation) {
  KVCTL_TRY_VALUE(invocation, key, ReadProviderSecret(invocation, "HMAC key"));
  if (const absl::Status ready = CheckFinalizedForDns(invocation); !ready.ok())
    return invocation.Report(ready);
  const Session session(invocation);
  const auto url = control::BindAccount(session.context(), invocation.arguments()[0], key).Get();
  return ShowDnsOutcome(invocation, url.status(),
                        "The binding is stored for the next order from " + url.value_or("") + ".");
}

ExitCode RunCertUnbind(Invocation& invocation) {
  const Session session(invocation);
  const auto url = control::UnbindAccount(session.context()).Get();
  return ShowOutcome(invocation, url.status(),
                     "The binding for " + url.value_or("") + " is removed.");
}

}  // namespace

std::vector<Command> DnsCommands() {
  constexpr auto kString = FlagSpec::Kind::kString;
  return {
      {.name = "dns add",
       .arguments = "ZONE",
       .summary = "Let the cluster change the records of a DNS zone",
       .details =
           R"(Wildcard certificates and `kvctl entry add NAME` need that. The command reads the TSIG secret or the
API token from the terminal or the standard input, and stores it encrypted. It then waits until the
cluster has added and removed a test record. It needs an admin.
)",
       .examples = "  kvctl dns add example.com --cloudflare < token.txt\n"
                   "  kvctl dns add example.com --rfc2136 ns1.example.com --key-name keelson < "
                   "secret.txt\n",
       .flags = {{"rfc2136", kString, "HOST[:PORT]",
                  "The name server that accepts dynamic updates"},
                 {"key-name", kString, "NAME", "The name of its TSIG key"},
                 {"key-algorithm", kString, "NAME", "The algorithm of that key", "hmac-sha256"},
                 {"cloudflare", FlagSpec::Kind::kBool, "", "Cloudflare has the zone"},
                 {"cloudflare-url", kString, "URL", "The base of its API",
                  "https://api.cloudflare.com/client/v4"},
                 {"command", kString, "COMMAND",
                  "A shell command that changes a record, for any other provider"},
                 SecretStdinFlag()},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunDnsAdd},
      {.name = "dns ls",
       .summary = "List the DNS zones",
       .details = "TEST is the result of the test by `kvctl dns add`.\n",
       .examples = "  kvctl dns ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunDnsLs},
      {.name = "dns rm",
       .arguments = "ZONE",
       .summary = "Remove a DNS zone and its credentials",
       .details = "It refuses a zone that an entry address or the certificate of a wildcard route "
                  "needs.\n",
       .examples = "  kvctl dns rm example.com\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunDnsRm}};
}

std::vector<Command> BindingCommands() {
  return {
      {.name = "cert bind",
       .arguments = "KEY-ID",
       .summary = "Store the external account binding (EAB) of the ACME server",
       .details =
           R"(Some CAs, such as ZeroSSL, need one. Choose the server with `kvctl ingress set --acme-url` first. The
command reads the HMAC key from the terminal or the standard input, and stores it encrypted.
)",
       .examples = "  kvctl cert bind f7Kq2x < hmac-key.txt\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunCertBind},
      {.name = "cert unbind",
       .summary = "Remove the external account binding of the ACME server",
       .details = "An account that the CA has created stays bound.\n",
       .examples = "  kvctl cert unbind\n",
       .run = RunCertUnbind}};
}

}  // namespace keelson::kvctl
