#include "cluster/compose/complete.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/compose/short_forms.h"

namespace keelson::compose {
namespace {

// A value with an unresolved variable has no long form.
void Default(const char* name, const Node& value, Node* map) {
  if (!map->is_text() && map->Find(name) == nullptr) map->Set(name, value);
}

void DefaultText(const char* name, const std::string& text, Node* map) {
  Default(name, TextNode(*map, text), map);
}

// Null is as good as nothing, but for names that people chose, and variables.
void DropNull(const Key& key, Node* node) {
  if (key.form == Form::kVariables || key.form == Form::kAny) return;
  if (key.form == Form::kNamed || key.form == Form::kList) {
    const Key item = ItemOf(key);
    for (auto& [name, member] : node->members) {
      if (member.is_null()) member = MapNode(member);
      DropNull(item, &member);
    }
    for (Node& one : node->items) DropNull(item, &one);
    return;
  }
  std::erase_if(node->members, [](const auto& member) { return member.second.is_null(); });
  for (auto& [name, member] : node->members) {
    if (const Key* const row = RowOf(key, name)) DropNull(*row, &member);
  }
}

// Looks whether each map has what it needs.
void CheckRequired(const Key& key, const std::string& path, const Node& node, Findings* findings) {
  if (key.form == Form::kNamed || key.form == Form::kList) {
    const Key item = ItemOf(key);
    for (const auto& [name, member] : node.members) {
      CheckRequired(item, absl::StrCat(path, ".", name), member, findings);
    }
    for (size_t i = 0; i < node.items.size(); ++i) {
      CheckRequired(item, absl::StrCat(path, ".", i), node.items[i], findings);
    }
    return;
  }
  if (key.form != Form::kMap || !node.is_map()) return;
  for (const absl::string_view name : absl::StrSplit(key.required, '|', absl::SkipEmpty())) {
    if (node.Find({name.data(), name.size()}) == nullptr) {
      findings->Wrong(node, absl::StrCat(path, " needs ", name));
    }
  }
  for (const auto& [name, member] : node.members) {
    const std::string below = path.empty() ? name : absl::StrCat(path, ".", name);
    if (const Key* const row = RowOf(key, name)) CheckRequired(*row, below, member, findings);
  }
}

void CompleteBuild(const Variables& variables, Node* build) {
  DefaultText("context", ".", build);
  if (build->Find("dockerfile_inline") == nullptr) DefaultText("dockerfile", "Dockerfile", build);
  Node* const args = build->Find("args");
  if (args == nullptr) return;
  for (auto& [name, value] : args->members) {
    const auto found = variables.find(name);
    if (value.is_null() && found != variables.end()) value = TextNode(value, found->second);
  }
  std::erase_if(args->members, [](const auto& member) { return member.second.is_null(); });
}

void DependOn(const Node& why, const std::string& name, bool restart, Node* service) {
  if (service->Find("depends_on") == nullptr) service->Set("depends_on", MapNode(why));
  Node* const all = service->Find("depends_on");
  if (all->Find(name) != nullptr) return;
  Node dependency = MapNode(why);
  dependency.Set("condition", TextNode(why, "service_started"));
  dependency.Set("restart", SwitchNode(why, restart));
  dependency.Set("required", SwitchNode(why, true));
  all->Set(name, std::move(dependency));
}

// Who uses something of another service needs it to be there.
void CompleteDependencies(Node* service) {
  if (Node* const all = service->Find("depends_on")) {
    for (auto& [name, dependency] : all->members) {
      DefaultText("condition", "service_started", &dependency);
      Default("required", SwitchNode(dependency, true), &dependency);
    }
  }
  if (const Node* const found = service->Find("links")) {
    const Node links = *found;
    for (const Node& link : links.items) DependOn(link, Before(link.text), true, service);
  }
  for (const char* name : {"network_mode", "ipc", "pid", "uts", "cgroup"}) {
    const std::string mode = service->TextOf(name);
    if (absl::StartsWith(mode, "service:")) {
      const Node why = *service->Find(name);
      DependOn(why, Behind(mode), true, service);
    }
  }
  if (const Node* const found = service->Find("volumes_from")) {
    const Node from = *found;
    for (const Node& one : from.items) {
      if (!absl::StartsWith(one.text, "container:"))
        DependOn(one, Before(one.text), false, service);
    }
  }
}

void CompleteItems(const char* name, void (*complete)(Node*), Node* service) {
  Node* const list = service->Find(name);
  if (list == nullptr) return;
  for (Node& item : list->items) complete(&item);
}

void CompleteService(const Variables& variables, Node* service) {
  if (Node* const build = service->Find("build")) CompleteBuild(variables, build);
  CompleteDependencies(service);
  CompleteItems(
      "env_file", [](Node* file) { Default("required", SwitchNode(*file, true), file); }, service);
  CompleteItems(
      "ports",
      [](Node* port) {
        DefaultText("protocol", "tcp", port);
        DefaultText("mode", "ingress", port);
      },
      service);
  CompleteItems(
      "secrets",
      [](Node* use) { DefaultText("target", "/run/secrets/" + use->TextOf("source"), use); },
      service);
  Node* const policy = service->Find("pull_policy");
  if (policy != nullptr && policy->text == "if_not_present") policy->text = "missing";
}

// Who names no network is in the one of the project.
void CompleteNetworks(Node* model) {
  bool uses_default = false;
  for (auto& [name, service] : model->Find("services")->members) {
    if (service.Find("provider") != nullptr || service.Find("network_mode") != nullptr) continue;
    Node* networks = service.Find("networks");
    if (networks == nullptr || networks->members.empty()) {
      networks = &service.Set("networks", MapNode(service));
      networks->Set("default", MapNode(service));
    }
    uses_default = uses_default || networks->Find("default") != nullptr;
  }
  if (!uses_default) return;
  if (model->Find("networks") == nullptr) model->Set("networks", MapNode({}));
  Default("default", MapNode({}), model->Find("networks"));
}

void NameResources(const std::string& project_name, Node* model) {
  for (const char* section : {"networks", "volumes", "configs", "secrets"}) {
    Node* const all = model->Find(section);
    if (all == nullptr) continue;
    for (auto& [name, resource] : all->members) {
      const Node* const external = resource.Find("external");
      const bool foreign = external != nullptr && external->text == "true";
      DefaultText("name", foreign ? name : absl::StrCat(project_name, "_", name), &resource);
    }
  }
}

}  // namespace

std::string Before(const std::string& text) { return text.substr(0, text.find(':')); }

std::string Behind(const std::string& text) {
  const size_t colon = text.find(':');
  return colon == std::string::npos ? text : text.substr(colon + 1);
}

void Complete(const std::string& project_name, const Variables& variables, Findings* findings,
              Node* model) {
  DropNull(FileKey(), model);
  if (model->Find("services") == nullptr) model->Set("services", MapNode(*model));
  for (auto& [name, service] : model->Find("services")->members) {
    CompleteService(variables, &service);
  }
  CompleteNetworks(model);
  NameResources(project_name, model);
  CheckRequired(FileKey(), "", *model, findings);
}

}  // namespace keelson::compose
