// entry add, ls, rm: the names and addresses that the cluster keeps on healthy hosts.
#include <ostream>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/control/adapters/system.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/dns.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/provider_input.h"

namespace keelson::kvctl {
namespace {

// Refuses to replace the public addresses of a name with private ones, and warns of AAAA records.
absl::Status CheckPresentRecords(const Session& session, const std::string& name,
                                 const model::EntryAddress& entry) {
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  if (!model::ZoneOf(view.records().Of<model::DnsZone>(), name)) return absl::OkStatus();
  const std::vector<std::string> present = control::SystemAddressesOf(name);
  if (absl::c_any_of(present, [](const auto& one) { return absl::StrContains(one, ':'); })) {
    session.invocation().err()
        << "warning: " << name
        << " has AAAA records, which do not follow the hosts; remove them if they lead to one\n";
  }
  if (session.invocation().flags().Bool("force")) return absl::OkStatus();
  return control::CheckNameStaysPublic(view, name, entry, present);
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
  if (flags.Given("force") && (flags.Bool("arp") || flags.Given("command")))
    return invocation.Misused("--force applies only to a name");
  model::EntryAddress entry{.command = flags.String("command"),
                            .hosts = {flags.List("hosts").begin(), flags.List("hosts").end()}};
  if (flags.Bool("arp")) entry.method = Method::kArp;
  if (flags.Given("command")) entry.method = Method::kCommand;
  KVCTL_TRY_VALUE(invocation, secret, ReadCommandSecret(invocation));
  if (const absl::Status ready = CheckFinalizedForDns(invocation); !ready.ok())
    return invocation.Report(ready);

  const Session session(invocation);
  const std::string name = DomainArgument(invocation);
  if (entry.method == Method::kDns) {
    if (const absl::Status safe = CheckPresentRecords(session, name, entry); !safe.ok())
      return invocation.Report(safe);
  }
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

}  // namespace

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
                 {"force", FlagSpec::Kind::kBool, "",
                  "Replace a name's public addresses even with private ones"},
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

}  // namespace keelson::kvctl
