#include "cluster/engine/volume_api.h"

namespace keelson::engine {
namespace {

Volume ReadVolume(const JsonValue& json) {
  return {json.TextOf("Name"), ReadLabels(Field(json, "Labels"))};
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

}  // namespace keelson::engine
