// dns add, ls, rm; entry add, ls, rm; cert bind, unbind: accounts with providers, and their use.
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "base/ip_address.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/finalized.h"
#include "cluster/control/routes/dns.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/text_input.h"

namespace keelson::kvctl {
namespace {

absl::Status CheckFinalizedForDns(const Invocation& invocation) {
  return control::RequireFinalized(invocation.client(),
                                   "the previous release would ignore this setting");
}

absl::StatusOr<std::string> ReadProviderSecret(Invocation& invocation, const std::string& what) {
  KEELSON_TRY_VALUE(text, invocation.in_is_terminal()
                              ? AskPassword(what, invocation.environment()).value_or("")
                              : ReadTextInput("-", invocation.in()));
  return std::string(absl::StripAsciiWhitespace(text));
}

// A command needs no secret, so it reads one only on request.
absl::StatusOr<std::string> ReadCommandSecret(Invocation& invocation) {
  if (!invocation.flags().Bool("secret-stdin")) return std::string();
  KEELSON_TRY_VALUE(secret, ReadProviderSecret(invocation, "Secret"));
  if (secret.empty()) return absl::InvalidArgumentError("--secret-stdin: the input is empty");
  return secret;
}

std::string DomainArgument(const Invocation& invocation) {
  return absl::AsciiStrToLower(absl::StripSuffix(invocation.arguments()[0], "."));
}

ExitCode ShowDnsOutcome(Invocation& invocation, const absl::Status& status,
                        const std::string& message) {
  if (absl::IsInvalidArgument(status)) return invocation.Misused(std::string(status.message()));
  return ShowOutcome(invocation, status, message);
}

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

std::vector<std::string> HostsOfAssignment(const model::EntryAssignment* assignment) {
  std::vector<std::string> hosts;
  if (assignment == nullptr) return hosts;
  hosts.reserve(assignment->hosts.size());
  for (const auto& [host, address] : assignment->hosts) hosts.push_back(host);
  return hosts;
}

ExitCode RunEntryAdd(Invocation& invocation) {
  using Method = model::EntryAddress::Method;
  const ParsedFlags& flags = invocation.flags();
  if (flags.Bool("arp") && flags.Given("command"))
    return invocation.Misused("give only one of --arp and --command");
  if (flags.Given("secret-stdin") && !flags.Given("command"))
    return invocation.Misused("--secret-stdin needs --command");
  model::EntryAddress entry{.command = flags.String("command"),
                            .hosts = {flags.List("hosts").begin(), flags.List("hosts").end()}};
  if (flags.Bool("arp")) entry.method = Method::kArp;
  if (flags.Given("command")) entry.method = Method::kCommand;
  KVCTL_TRY_VALUE(invocation, secret, ReadCommandSecret(invocation));
  if (const absl::Status ready = CheckFinalizedForDns(invocation); !ready.ok())
    return invocation.Report(ready);

  const Session session(invocation);
  const std::string name = DomainArgument(invocation);
  const auto assignment = control::AddEntry(session.context(), name, entry, secret).Get();
  const auto hosts = HostsOfAssignment(assignment.ok() ? &*assignment : nullptr);
  return ShowDnsOutcome(invocation, assignment.status(),
                        absl::StrCat(name, " leads to ", absl::StrJoin(hosts, ", "), "."));
}

ExitCode RunEntryLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  Answer answer{.columns = {"ADDRESS", "METHOD", "HOSTS", "PROBLEM"}};
  JsonArray array;
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    const auto hosts = HostsOfAssignment(view.records().Find<model::EntryAssignment>(key));
    const std::string problem =
        ProblemOfEntry(view, key.name).value_or(model::RouteProblem()).message;
    const std::string method = model::Encode(entry.method).text;
    answer.rows.push_back({key.name, method, absl::StrJoin(hosts, ", "), problem});
    absl::StrAppend(&answer.plain, key.name, "\n");
    array.Raw(JsonObject()
                  .Text("name", key.name)
                  .Text("method", method)
                  .SomeText("command", entry.command)
                  .Raw("hosts", ToJson(JsonValue::Texts(hosts)))
                  .SomeText("problem", problem)
                  .Done());
  }
  answer.json = JsonObject().Raw("entries", array.Done()).Done();
  return session.ShowListing(answer);
}

ExitCode RunEntryRm(Invocation& invocation) {
  const Session session(invocation);
  return ShowOutcome(
      invocation,
      control::RemoveEntry(session.context(), DomainArgument(invocation)).Get().status(),
      "The entry address is removed.");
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

FlagSpec SecretStdinFlag() {
  return {"secret-stdin", FlagSpec::Kind::kBool, "",
          "Store the standard input encrypted, as the standard input of the command"};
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
       .details = "Its wildcard certificates can no longer be renewed.\n",
       .examples = "  kvctl dns rm example.com\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunDnsRm}};
}

std::vector<Command> EntryCommands() {
  return {
      {.name = "entry add",
       .arguments = "NAME|ADDRESS",
       .summary = "Keep a domain name or an IP address on healthy hosts",
       .details =
           R"(For a name, the cluster replaces its A records with the addresses of the healthy hosts. An IPv4
address is held by one healthy host, and moves if that host is lost. It needs an admin.
)",
       .examples = "  kvctl entry add shop.example.com\n  kvctl entry add 192.168.1.50 --arp\n",
       .flags = {{"arp", FlagSpec::Kind::kBool, "",
                  "Announce the address on the hosts' local network"},
                 {"command", FlagSpec::Kind::kString, "COMMAND",
                  "A shell command that makes the provider route the address to a host"},
                 SecretStdinFlag(),
                 {"hosts", FlagSpec::Kind::kList, "HOST,...", "Use only these hosts"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunEntryAdd},
      {.name = "entry ls",
       .summary = "List the entry addresses",
       .details = "HOSTS names the hosts to which an address leads.\n",
       .examples = "  kvctl entry ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunEntryLs},
      {.name = "entry rm",
       .arguments = "NAME|ADDRESS",
       .summary = "Remove an entry address",
       .details = "A name keeps its present records. An IP address is removed from its host.\n",
       .examples = "  kvctl entry rm 192.168.1.50\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunEntryRm}};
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
