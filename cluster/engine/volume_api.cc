#include "cluster/engine/volume_api.h"

#include <utility>

namespace keelson::engine {
namespace {

Volume ReadVolume(const JsonValue& json) {
  return {json.TextOf("Name"), ReadLabels(Field(json, "Labels")), json.TextOf("Mountpoint")};
}

}  // namespace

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
  return Query({.path = "/containers/" + container + "/json"}, [](const JsonValue& inspected) {
    std::vector<ActualMount> mounts;
    for (const JsonValue& item : inspected.ItemsOf("Mounts")) {
      ActualMount mount{item.TextOf("Destination"), item.TextOf("Source")};
      if (item.TextOf("Type") == "volume") mount.volume = item.TextOf("Name");
      if (mount.volume || item.TextOf("Type") == "bind") mounts.push_back(std::move(mount));
    }
    return mounts;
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
