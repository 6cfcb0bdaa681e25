#include "cluster/drivers/engine/foreign_api.h"

#include "absl/strings/str_split.h"
#include "cluster/drivers/engine/frames.h"
#include "cluster/drivers/engine/system_api.h"

namespace keelson::engine {
namespace {

ForeignContainer ReadForeignContainer(const JsonValue& inspected) {
  ForeignContainer container{ReadContainer(inspected)};
  const JsonValue& config = Field(inspected, "Config");
  for (const std::string& variable : config.TextsOf("Env")) {
    const std::pair<std::string, std::string> sides =
        absl::StrSplit(variable, absl::MaxSplits('=', 1));
    container.environment[sides.first] = sides.second;
  }
  for (const auto& [port, nothing] : config.MembersOf("ExposedPorts"))
    container.exposed.insert(port);
  for (const auto& [name, network] : Field(inspected, "NetworkSettings").MembersOf("Networks")) {
    std::string address = network.TextOf("IPAddress");
    if (address.empty()) address = Field(network, "IPAMConfig").TextOf("IPv4Address");
    container.endpoints[name] = {network.TextOf("EndpointID"), address, network.TextsOf("Aliases")};
  }
  return container;
}

}  // namespace

bool IsManaged(const Labels& labels) {
  const auto first = labels.lower_bound("keelson.");
  return first != labels.end() && first->first.starts_with("keelson.");
}

Operation<std::set<std::string>> ListForeignContainers(const std::string& network) {
  return Query({.path = "/containers/json", .query = {{"all", "1"}}}, [=](const JsonValue& list) {
    std::set<std::string> ids;
    for (const JsonValue& item : list.items) {
      const bool runs = item.TextOf("State") == "running" || item.TextOf("State") == "paused";
      const JsonValue& networks = Field(Field(item, "NetworkSettings"), "Networks");
      if ((runs || networks.Find(network) != nullptr) &&
          !IsManaged(ReadLabels(Field(item, "Labels"))))
        ids.insert(item.TextOf("Id"));
    }
    return ids;
  });
}

Operation<std::set<std::string>> ListExitedForeignContainers() {
  return Query({.path = "/containers/json", .query = {{"all", "1"}}}, [](const JsonValue& list) {
    std::set<std::string> ids;
    for (const JsonValue& item : list.items) {
      if (item.TextOf("State") == "exited" && !IsManaged(ReadLabels(Field(item, "Labels"))))
        ids.insert(item.TextOf("Id"));
    }
    return ids;
  });
}

Operation<ForeignContainer> InspectForeignContainer(const std::string& container) {
  return Query({.path = "/containers/" + container + "/json", .timeout = absl::Seconds(10)},
               ReadForeignContainer);
}

Operation<client::Done> DisconnectContainer(const std::string& container,
                                            const std::string& network) {
  return Command({.method = "POST",
                  .path = "/networks/" + network + "/disconnect",
                  .body = ToJson(JsonValue::Object({{"Container", JsonValue::Text(container)}}))});
}

absl::Status WatchForeignContainers(const Docker& docker,
                                    const std::function<void(const std::string&)>& report) {
  const JsonValue filters = JsonValue::Object(
      {{"type", JsonValue::Texts({"container", "network"})},
       {"event", JsonValue::Texts({"start", "die", "destroy", "health_status", "pause", "unpause",
                                   "rename", "connect", "disconnect"})}});
  return ReceiveEvents(docker, filters, [&report](std::string_view line) {
    const JsonValue event = ParseJson(line).value_or(JsonValue());
    const JsonValue& attributes = Field(Field(event, "Actor"), "Attributes");
    const std::string id = event.TextOf("Type") == "network" ? attributes.TextOf("container")
                                                             : Field(event, "Actor").TextOf("ID");
    if (!id.empty() && !IsManaged(ReadLabels(attributes))) report(id);
  });
}

}  // namespace keelson::engine
