#include "cluster/drivers/engine/volume_api.h"

#include <set>
#include <utility>

#include "absl/strings/str_split.h"

namespace keelson::engine {
namespace {

Volume ReadVolume(const JsonValue& json) {
  return {json.TextOf("Name"), ReadLabels(Field(json, "Labels")), json.TextOf("Mountpoint"),
          json.TextOf("Driver"), ReadLabels(Field(json, "Options"))};
}

std::vector<ActualMount> ReadActualMounts(const JsonValue& container) {
  std::vector<ActualMount> mounts;
  for (const JsonValue& item : container.ItemsOf("Mounts")) {
    ActualMount mount{item.TextOf("Destination"), item.TextOf("Source"), {}, item.BoolOf("RW")};
    if (item.TextOf("Type") == "volume") mount.volume = item.TextOf("Name");
    if (mount.volume || item.TextOf("Type") == "bind") mounts.push_back(std::move(mount));
  }
  return mounts;
}

}  // namespace

std::optional<std::string> Volume::BoundDirectory() const {
  const auto flags = driver_options.find("o");
  const auto device = driver_options.find("device");
  if (driver != "local" || flags == driver_options.end() || device == driver_options.end())
    return std::nullopt;
  const std::set<std::string> words = absl::StrSplit(flags->second, ',');
  const bool binds = words.contains("bind") || words.contains("rbind");
  return binds && device->second.starts_with('/') ? std::optional(device->second) : std::nullopt;
}

Operation<std::vector<Volume>> ListVolumes() {
  return Query({.path = "/volumes"}, [](const JsonValue& list) {
    std::vector<Volume> volumes;
    for (const JsonValue& item : list.ItemsOf("Volumes")) volumes.push_back(ReadVolume(item));
    return volumes;
  });
}

Operation<Volume> InspectVolume(const std::string& name) {
  return Query({.path = "/volumes/" + name}, ReadVolume);
}

Operation<client::Done> CreateVolume(const VolumeOptions& volume) {
  JsonValue body = JsonValue::Object({{"Name", JsonValue::Text(volume.name)}});
  if (volume.driver) body.Set("Driver", JsonValue::Text(*volume.driver));
  if (!volume.driver_options.empty()) body.Set("DriverOpts", LabelsBody(volume.driver_options));
  body.Set("Labels", LabelsBody(volume.labels));
  return Command({.method = "POST", .path = "/volumes/create", .body = ToJson(body)});
}

Operation<client::Done> RemoveVolume(const std::string& name) {
  return Command({.method = "DELETE", .path = "/volumes/" + name});
}

Operation<std::vector<ActualMount>> ListMounts(const std::string& container) {
  return Query({.path = "/containers/" + container + "/json"}, ReadActualMounts);
}

Operation<std::vector<ContainerMounts>> ListAllMounts() {
  return Query({.path = "/containers/json", .query = {{"all", "1"}}}, [](const JsonValue& list) {
    std::vector<ContainerMounts> containers;
    for (const JsonValue& item : list.items) {
      const std::vector<std::string> names = item.TextsOf("Names");
      const std::string state = item.TextOf("State");
      containers.push_back({item.TextOf("Id"),
                            names.empty() ? item.TextOf("Id") : names[0].substr(1),
                            ReadLabels(Field(item, "Labels")), state == "exited" || state == "dead",
                            ReadActualMounts(item)});
    }
    return containers;
  });
}

absl::Status ImportEmptyImage(const Docker& docker) {
  std::string archive(1024, '\0');  // the end of a tar archive
  const auto reply = docker.Upload(
      {.method = "POST",
       .path = "/images/create",
       .query = {{"fromSrc", "-"}},
       .type = "application/x-tar"},
      [&archive]() -> absl::StatusOr<std::string> { return std::exchange(archive, ""); });
  return reply.ok() ? StatusOf(*reply) : reply.status();
}

}  // namespace keelson::engine
