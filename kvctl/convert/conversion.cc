#include "kvctl/convert/conversion.h"

#include <map>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl {
namespace {

using ServicesByName = std::map<std::string, std::string>;  // Also by the name of the container.

void ResolveReferences(const ServicesByName& known, const std::string& service, JsonValue& parent,
                       const std::string& key, Conversion& conversion) {
  const std::vector<std::string> entries = parent.TextsOf(key);
  parent.Remove(key);
  for (const std::string& entry : entries) {
    const std::string name = entry.substr(0, entry.find(':'));
    if (known.contains(name)) {
      AddToList(parent, key, known.at(name) + entry.substr(name.size()));
    } else if (name.find_first_of("*?") != std::string::npos) {
      AddToList(parent, key, entry);
    } else {
      conversion.Note(service, absl::StrCat(name, " is not among the converted services, so `", key,
                                            "` lacks it"));
    }
  }
}

}  // namespace

JsonValue& MappingAt(JsonValue& parent, const std::string& key) {
  JsonValue* const found = parent.Find(key);
  return found != nullptr ? *found : parent.Set(key, JsonValue::Object());
}

void AddToList(JsonValue& parent, const std::string& key, const std::string& text) {
  std::vector<std::string> list = parent.TextsOf(key);
  if (!absl::c_linear_search(list, text)) list.push_back(text);
  parent.Set(key, JsonValue::Texts(list));
}

JsonValue& Conversion::Service(const std::string& name) {
  return MappingAt(MappingAt(file, "services"), name);
}

void Conversion::Note(const std::string& where, const std::string& text) {
  const std::string note = absl::StrCat(where, ": ", text);
  if (!absl::c_linear_search(notes, note)) notes.push_back(note);
}

void Conversion::Complete() {
  JsonValue services = *file.Find("services");
  ServicesByName known;
  for (const auto& [name, service] : services.members) known[name] = name;
  for (auto& [name, service] : services.members) {
    // Units on different machines may use one name, which a compose file does not allow.
    if (!known.emplace(service.TextOf("container_name", name), name).second)
      service.Remove("container_name");
  }
  for (auto& [name, service] : services.members) {
    for (const char* key : {"links", "volumes_from", "depends_on"})
      ResolveReferences(known, name, service, key, *this);
    if (JsonValue* const rules = service.Find("x-placement")) {
      for (const char* key : {"with", "apart"}) ResolveReferences(known, name, *rules, key, *this);
    }
    for (const char* key : {"network_mode", "pid", "ipc"}) {
      const std::string mode = service.TextOf(key), owner = mode.substr(mode.find(':') + 1);
      if (mode.starts_with("container:") && known.contains(owner))
        service.Set(key, JsonValue::Text("service:" + known[owner]));
    }
    if (service.Find("links") != nullptr)
      Note(name,
           "its links give only names; add `x-link-variables: true` if it reads Docker's link "
           "variables");
    for (const std::string& network : service.TextsOf("networks"))
      MappingAt(MappingAt(file, "networks"), network);
    for (const std::string& mount : service.TextsOf("volumes")) {
      const std::string volume = mount.substr(0, mount.find(':'));
      if (!absl::ascii_isalnum(volume[0])) continue;
      MappingAt(MappingAt(file, "volumes"), volume).Set("name", JsonValue::Text(volume));
      Note(name, "the volume " + volume +
                     " may start empty; give it `external: true` if a host has its data");
    }
  }
  file.Set("services", std::move(services));
}

}  // namespace keelson::kvctl
