// network ls, attach, detach: containers that Keelson did not start, in applications' networks.
#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/api/discovery_calls.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/codec.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/services/commands.h"

namespace keelson::kvctl {
namespace {

struct NetworkFacts {
  std::set<std::string> services = {};
  std::set<std::string> names = {};  // Of the services, in lower case.
  std::set<std::string> hosts = {};
  std::multimap<std::string, model::Guest> guests = {};  // By host.
  bool has_subnet = false;
};

std::map<std::string, NetworkFacts> NetworksIn(const model::ClusterView& view) {
  std::map<std::string, NetworkFacts> networks;
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation) continue;
    for (const auto& [name, spec] : task.allocation->networks)
      networks[name].has_subnet |= HasSubnet(spec);
    for (const auto& [name, attachment] : task.allocation->spec->networks) {
      NetworkFacts& network = networks[name];
      network.services.insert(task.allocation->slot.service.ToString());
      network.names.insert(absl::AsciiStrToLower(task.allocation->service()));
      for (const std::string& alias : attachment.aliases)
        network.names.insert(absl::AsciiStrToLower(alias));
      network.hosts.insert(id.host);
    }
  }
  for (const auto& [key, report] : view.records().Of<model::ForeignReport>()) {
    for (const model::Guest& guest : report.guests) {
      networks[guest.network].guests.emplace(key.scope, guest);
      networks[guest.network].hosts.insert(key.scope);
    }
  }
  return networks;
}

ExitCode RunNetworkLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  Answer answer{.columns = {"NETWORK", "SERVICES", "OTHER CONTAINERS"}};
  JsonArray array;
  for (const auto& [name, network] : NetworksIn(view)) {
    std::vector<std::string> texts;
    JsonValue guests = JsonValue::Array();
    for (const auto& [host, guest] : network.guests) {
      const bool is_renamed = !guest.names.empty() && guest.names != std::vector{guest.container};
      texts.push_back(absl::StrCat(guest.container,
                                   is_renamed ? " as " + absl::StrJoin(guest.names, "/") : "", " (",
                                   host, ", ", view.IsLive(host) ? guest.address : "lost", ")"));
      guests.items.emplace_back(model::Encode(guest)).Set("host", JsonValue::Text(host));
    }
    answer.rows.push_back(
        {name, absl::StrJoin(network.services, ", "), absl::StrJoin(texts, ", ")});
    absl::StrAppend(&answer.plain, name, "\n");
    array.Raw(JsonObject()
                  .Text("network", name)
                  .Raw("services", model::EncodeText(network.services))
                  .Raw("containers", ToJson(guests))
                  .Done());
  }
  answer.json = JsonObject().Raw("networks", array.Done()).Done();
  return session.ShowListing(answer);
}

absl::Status CheckAttachable(const model::ClusterView& view, const model::Guest& guest) {
  const NetworkFacts network = NetworksIn(view)[guest.network];
  if (network.hosts.empty())
    return absl::NotFoundError("no container is in a network " + guest.network +
                               "; see `kvctl network ls`");
  if (network.has_subnet)
    return absl::FailedPreconditionError(
        guest.network + " has its own subnet, so use `docker network connect` on its host");
  for (const std::string& name : guest.names.empty() ? std::vector{guest.container} : guest.names) {
    if (network.names.contains(absl::AsciiStrToLower(name)))
      return absl::AlreadyExistsError(absl::StrCat("a service has the name ", name, " in ",
                                                   guest.network, "; choose another with --name"));
  }
  return absl::OkStatus();
}

// Also replaces an id in `guest` by the container's name.
absl::StatusOr<api::HostAddress> FindGuestHost(api::HostClient& agents,
                                               const model::ClusterView& view,
                                               const ParsedFlags& flags, model::Guest& guest) {
  std::vector<std::pair<api::HostAddress, std::string>> found;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || (flags.Given("host") && flags.String("host") != name)) continue;
    const api::HostAddress address = control::AgentAddress(name, *host.info);
    const auto container = CallForGuest(agents, address, api::GuestAction::kFind, guest);
    if (absl::IsNotFound(container.status())) continue;
    KEELSON_TRY(container.status());
    found.emplace_back(address, *container);
  }
  if (found.empty()) {
    return absl::NotFoundError(absl::StrCat("no live host ",
                                            flags.Given("host") ? "of that name " : "",
                                            "has a container ", guest.container));
  }
  if (found.size() > 1) {
    return absl::FailedPreconditionError(
        absl::StrCat(found[0].first.name, " and ", found[1].first.name, " both have a container ",
                     guest.container, "; choose one with --host"));
  }
  guest.container = found[0].second;
  return found[0].first;
}

// Waits until the store has the change, and the hosts of the network have applied it.
absl::Status AwaitMembership(Session& session, const std::string& host, const model::Guest& guest,
                             bool is_member) {
  const auto is_it = [&](const auto& one) {
    return one.first == host && one.second.container == guest.container;
  };
  NetworkFacts network;
  const auto reported = [&](const model::ClusterView& view) -> status::GoalState {
    network = NetworksIn(view)[guest.network];
    if (absl::c_any_of(network.guests, is_it) == is_member) return status::Reached();
    return status::UnderWay{
        .timeout = absl::Seconds(15),
        .error = absl::DeadlineExceededError("Docker has made the change, but " + host +
                                             " has not reported it to the store")};
  };
  control::ClusterWatch watch(session.context());
  KEELSON_TRY(watch.WaitFor(reported, {.needs_scheduler = false}).Get().status());
  const int64_t revision =
      watch.view().RevisionOf(model::KeyFor<model::ForeignReport>({.scope = host}));
  for (const auto& [name, other] : watch.view().hosts()) {
    if (!network.hosts.contains(name) || !other.live || !other.info) continue;
    KEELSON_TRY(
        (*session.Hosts())
            ->AwaitNetwork(control::AgentAddress(name, *other.info), revision, absl::Seconds(10)));
  }
  return absl::OkStatus();
}

absl::Status ChangeMembership(Invocation& invocation, api::GuestAction action) {
  const bool attaches = action == api::GuestAction::kAttach;
  Session session(invocation);
  KEELSON_TRY_VALUE(agents, session.Hosts());
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context()).Get());
  model::Guest guest{.container = invocation.arguments()[1], .network = invocation.arguments()[0]};
  if (attaches) guest.names = invocation.flags().List("name");
  const auto networks = NetworksIn(view);
  if (!networks.contains(guest.network) && networks.contains(guest.network + "_default"))
    guest.network += "_default";
  const auto host = FindGuestHost(*agents, view, invocation.flags(), guest);
  const absl::Status possible =
      host.ok() && attaches ? CheckAttachable(view, guest) : host.status();
  if (!possible.ok()) return control::Refused(possible);
  KEELSON_TRY(CallForGuest(*agents, *host, action, guest).status());
  return AwaitMembership(session, host->name, guest, attaches);
}

ExitCode RunNetworkAttach(Invocation& invocation) {
  return ShowOutcome(invocation, ChangeMembership(invocation, api::GuestAction::kAttach),
                     "The container is attached.");
}

ExitCode RunNetworkDetach(Invocation& invocation) {
  return ShowOutcome(invocation, ChangeMembership(invocation, api::GuestAction::kDetach),
                     "The container is detached.");
}

}  // namespace

std::vector<Command> NetworkCommands() {
  const FlagSpec host{"host", FlagSpec::Kind::kString, "HOST",
                      "The container's host (default: search all)"};
  return {
      {.name = "network ls",
       .summary = "List the networks of the applications",
       .details =
           "The list includes the containers that were attached, or that use the driver keelson.\n",
       .examples = "  kvctl network ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunNetworkLs},
      {.name = "network attach",
       .arguments = "NETWORK CONTAINER",
       .summary = "Put a running container into an application's network",
       .details =
           R"(The container then reaches the services of the network on all hosts, and they reach it by its name.
It keeps its other networks, and stays attached when it restarts. The name of an application stands
for its default network. This needs an admin.
)",
       .examples = "  kvctl network attach shop legacy-1 --name billing\n",
       .flags = {host,
                 {"name", FlagSpec::Kind::kList, "NAME",
                  "Its name in the network (default: the container's)"}},
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunNetworkAttach},
      {.name = "network detach",
       .arguments = "NETWORK CONTAINER",
       .summary = "Take a container out of an application's network",
       .details = "The container keeps running. This needs an admin.\n",
       .examples = "  kvctl network detach shop legacy-1\n",
       .flags = {host},
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunNetworkDetach}};
}

}  // namespace keelson::kvctl
