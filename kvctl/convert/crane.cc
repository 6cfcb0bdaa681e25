#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/yaml.h"
#include "kvctl/convert/docker_run.h"
#include "kvctl/convert/sources.h"

namespace keelson::kvctl {
namespace {

// A scalar, the items of a list, or NAME=VALUE for each member of a mapping.
std::vector<std::string> ValuesIn(const YamlNode& node) {
  std::vector<std::string> values;
  values.reserve(node.items.size());
  for (const YamlNode& item : node.items) values.push_back(item.text);
  for (const auto& [name, item] : node.members)
    values.push_back(item.is_null() ? name : absl::StrCat(name, "=", item.text));
  if (!node.is_list() && !node.is_map() && !node.is_null()) values.push_back(node.text);
  return values;
}

class CraneConverter {
 public:
  CraneConverter(const std::string& path, const YamlNode& root, Conversion& conversion)
      : path_(path), root_(root), conversion_(conversion) {}

  void Convert() {
    for (const auto& [key, node] : root_.members) {
      if (key == "containers" || key == "services") {
        for (const auto& [name, container] : node.members) ReadContainer(name, container);
        for (const YamlNode& container : node.items)
          ReadContainer(container.TextOf("name"), container);
      } else if (key == "networks" || key == "volumes") {
        for (const auto& [name, options] : node.members) {
          if (!options.members.empty()) Lose(options, absl::StrCat("the configuration of ", name));
        }
      } else if (key != "groups" && key != "version") {
        Lose(node, key);
      }
    }
    if (const YamlNode* const groups = root_.Find("groups")) ReadGroups(*groups);
  }

 private:
  void Lose(const YamlNode& at, const std::string& what) {
    conversion_.Note(absl::StrCat(path_, ":", at.line), what + " is not carried over");
  }

  void ReadContainer(const std::string& name, const YamlNode& keys) {
    ReadKeys(name, keys);
    const JsonValue& service = conversion_.Service(name);
    if (service.Find("image") == nullptr && service.Find("build") == nullptr)
      conversion_.Note(absl::StrCat(path_, ":", keys.line),
                       name + " has no image; add one to its service");
  }

  void ReadKeys(const std::string& name, const YamlNode& keys) {
    for (const auto& [key, node] : keys.members) {
      if (key == "run") {
        ReadKeys(name, node);
      } else if (!ReadKey(key, node, conversion_.Service(name))) {
        Lose(node, absl::StrCat(key, " of ", name));
      }
    }
  }

  bool ReadKey(const std::string& key, const YamlNode& node, JsonValue& service) {
    const std::vector<std::string> values = ValuesIn(node);
    const auto is_nested = [](const auto& member) {
      return member.second.is_map() || member.second.is_list();
    };
    if (key == "image" || key == "cmd" || key == "command" || key == "entrypoint") {
      service.Set(key == "cmd" ? "command" : key,
                  node.is_list() ? JsonValue::Texts(values) : JsonValue::Text(node.text));
    } else if (key == "build" || key == "dockerfile") {
      ReadBuild(node, MappingAt(service, "build"));
    } else if (absl::c_any_of(node.members, is_nested) ||
               absl::c_any_of(node.items, std::mem_fn(&YamlNode::is_map))) {
      return false;
    } else if (key == "requires" || key == "depends_on") {
      for (const std::string& other : values) AddToList(service, "depends_on", other);
    } else {
      return absl::c_all_of(values, [&](const std::string& value) {
        return ApplyRunOption(key, key == "volume" || key == "volumes" ? MountOf(value) : value,
                              service);
      });
    }
    return true;
  }

  // For Crane, a source is a relative path unless the file declares a volume of that name.
  std::string MountOf(const std::string& mount) const {
    const YamlNode* const volumes = root_.Find("volumes");
    const bool is_volume =
        volumes != nullptr && volumes->Find(mount.substr(0, mount.find(':'))) != nullptr;
    return absl::ascii_isalnum(mount[0]) && !is_volume ? "./" + mount : mount;
  }

  void ReadBuild(const YamlNode& node, JsonValue& build) {
    if (!node.is_map()) build.Set("context", JsonValue::Text(node.text));
    for (const auto& [key, value] : node.members) {
      if (key == "context" || key == "file" || key == "dockerfile") {
        build.Set(key == "file" ? "dockerfile" : key, JsonValue::Text(value.text));
      } else if (key == "build-arg" || key == "args") {
        build.Set("args", JsonValue::Texts(ValuesIn(value)));
      } else {
        Lose(value, "build." + key);
      }
    }
  }

  // Crane starts the group `default`, or else all containers. Only the others can have profiles.
  void ReadGroups(const YamlNode& groups) {
    const YamlNode* const usual = groups.Find("default");
    if (usual == nullptr) return Lose(groups, "`groups` without a group `default`");
    for (auto& [name, service] : MappingAt(conversion_.file, "services").members) {
      if (absl::c_linear_search(WithDependencies(*usual), name)) continue;
      for (const auto& [group, members] : groups.members) {
        if (absl::c_linear_search(WithDependencies(members), name))
          AddToList(service, "profiles", group);
      }
      if (service.Find("profiles") == nullptr) AddToList(service, "profiles", "other");
    }
  }

  std::vector<std::string> WithDependencies(const YamlNode& group) const {
    std::vector<std::string> names = ValuesIn(group);
    for (size_t next = 0; next < names.size(); ++next) {
      const JsonValue* const service = conversion_.file.Find("services")->Find(names[next]);
      if (service == nullptr) continue;
      for (const char* key : {"links", "volumes_from", "depends_on"}) {
        for (const std::string& entry : service->TextsOf(key)) {
          const std::string name = entry.substr(0, entry.find(':'));
          if (!absl::c_linear_search(names, name)) names.push_back(name);
        }
      }
    }
    return names;
  }

  const std::string& path_;
  const YamlNode& root_;
  Conversion& conversion_;
};

}  // namespace

absl::Status ConvertCraneFile(const std::string& path, const std::string& text,
                              Conversion& conversion) {
  KEELSON_TRY_VALUE(documents, ReadYaml(text));
  if (documents.size() != 1 ||
      (documents[0].Find("containers") == nullptr && documents[0].Find("services") == nullptr))
    return absl::InvalidArgumentError(
        "a file of Crane is one mapping with `containers` or `services`");
  CraneConverter(path, documents[0], conversion).Convert();
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
