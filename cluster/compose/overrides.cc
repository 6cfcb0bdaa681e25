#include "cluster/compose/overrides.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/compose/paths.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/to_json.h"

namespace keelson::compose {
namespace {

JsonValue& ServiceToOverride(const std::string& name, Project* project) {
  JsonValue* const service = project->model.Find("services")->Find(name);
  KEELSON_CHECK(service != nullptr, "only a service of the project is changed");
  return *service;
}

JsonValue& MemberOrNew(JsonValue& object, const std::string& name, JsonValue empty) {
  JsonValue* const found = object.Find(name);
  return found != nullptr ? *found : object.Set(name, std::move(empty));
}

// Returns the key of the volume `name`. A name that is not a key is a volume's real name.
std::string DeclareVolume(const std::string& name, Project* project) {
  JsonValue& volumes = MemberOrNew(project->model, "volumes", JsonValue::Object());
  if (volumes.Find(name) != nullptr) return name;
  for (const auto& [key, volume] : volumes.members) {
    if (volume.TextOf("name") == name) return key;
  }
  volumes.Set(name, JsonValue::Object({{"name", JsonValue::Text(name)}}));
  return name;
}

}  // namespace

absl::Status AddMount(const std::string& service, const std::string& text,
                      const std::string& current_directory, Project* project) {
  const LongForm form = LongVolume(TextNode({}, text));
  if (form.nodes.empty() || !form.remark.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--volume ", text, ": ", form.error, form.remark));
  }
  JsonValue mount = ToJsonValue(form.nodes.front());
  const std::string source = mount.TextOf("source");
  if (mount.TextOf("type") == "bind") {
    const Paths paths{.project = project->directory, .base = current_directory};
    mount.Set("source", JsonValue::Text(paths.Of(source)));
  } else if (!source.empty()) {
    mount.Set("source", JsonValue::Text(DeclareVolume(source, project)));
  }
  JsonValue& mounts =
      MemberOrNew(ServiceToOverride(service, project), "volumes", JsonValue::Array());
  std::erase_if(mounts.items, [&mount](const JsonValue& other) {
    return other.TextOf("target") == mount.TextOf("target");
  });
  mounts.items.push_back(std::move(mount));
  return absl::OkStatus();
}

absl::Status SetPorts(const std::string& service, const std::vector<std::string>& texts,
                      Project* project) {
  JsonValue ports = JsonValue::Array();
  for (const std::string& text : texts) {
    const LongForm form = LongPort(TextNode({}, text));
    if (!form.error.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("--publish ", text, ": ", form.error));
    }
    for (const Node& port : form.nodes) ports.items.push_back(ToJsonValue(port));
  }
  ServiceToOverride(service, project).Set("ports", std::move(ports));
  return absl::OkStatus();
}

}  // namespace keelson::compose
