#include "cluster/compose/model_reader.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/extends.h"
#include "cluster/compose/merge.h"
#include "cluster/compose/paths.h"
#include "cluster/compose/scalars.h"
#include "cluster/compose/shape.h"
#include "cluster/compose/short_forms.h"
#include "cluster/compose/sources.h"
#include "cluster/compose/tally.h"
#include "cluster/compose/text.h"
#include "cluster/compose/to_json.h"

namespace keelson::compose {
namespace {

// All files together, each as often as it is included.
constexpr size_t kMaxNodes = 1'000'000;

std::string DirectoryOf(const std::string& path) {
  return std::filesystem::path(path).parent_path().string();
}

std::vector<std::string> TextsOf(const Node& map, std::string_view name) {
  std::vector<std::string> texts;
  const Node* const list = map.Find(name);
  if (list == nullptr) return texts;
  for (const Node& item : list->items) texts.push_back(item.text);
  return texts;
}

// Gives names without a text that of the variable.
void TakeMissing(const Variables& variables, Node* environment) {
  for (auto& [name, value] : environment->members) {
    const auto found = variables.find(name);
    if (value.is_null() && found != variables.end()) value = TextNode(value, found->second);
  }
}

// The default context of a build is the directory of the project that declares the service.
void SetDefaultContexts(const std::string& directory, Node* model) {
  Node* const services = model->Find("services");
  if (services == nullptr) return;
  for (auto& [name, service] : services->members) {
    Node* const build = service.Find("build");
    if (build == nullptr || !build->is_map() || build->Find("context") != nullptr) continue;
    build->Set("context", TextNode(*build, directory));
  }
}

}  // namespace

ModelReader::ModelReader(std::string project, std::string current, Files& files, Findings* findings,
                         Expressions expressions)
    : project_(std::move(project)),
      current_(std::move(current)),
      files_(files),
      findings_(findings),
      expressions_(expressions) {}

std::vector<std::string> ModelReader::paths() const {
  std::vector<std::string> paths;
  paths.reserve(documents_.size());
  for (const auto& [path, documents] : documents_) paths.push_back(path);
  return paths;
}

const std::vector<Node>& ModelReader::DocumentsOf(const std::string& path) {
  const auto [found, added] = documents_.emplace(path, std::vector<Node>());
  if (!added) return found->second;
  const std::string name = path == "-" ? "standard input" : Shown(current_, path);
  const auto text = ReadText(files_, path);
  if (!text.ok()) {
    findings_->Wrong(name, text.status());
    return found->second;
  }
  auto documents = ReadYaml(*text, findings_->AddFile(name));
  if (!documents.ok()) {
    findings_->Wrong(name, documents.status());
    return found->second;
  }
  for (const Node& document : *documents) Count(document, &tally_);
  found->second = *std::move(documents);
  return found->second;
}

std::string ModelReader::NameIn(const std::vector<std::string>& paths) {
  std::string last;
  for (const std::string& path : paths) {
    for (const Node& document : DocumentsOf(path)) {
      if (const std::string name = document.TextOf("name"); !name.empty()) last = name;
    }
  }
  return last;
}

void ModelReader::PutVariablesIn(Lookup* lookup, Node* node) {
  lookup->missing = [this, node](const std::string& name) {
    findings_->Remark(*node, absl::StrCat("the variable ", name, " is not set"));
  };
  if (node->is_text() && absl::StrContains(node->text, "$")) {
    auto text = Interpolate(node->text, lookup);
    if (text.ok()) {
      node->text = *std::move(text);
    } else {
      findings_->Wrong(*node, std::string(text.status().message()));
    }
  }
  for (Node& item : node->items) PutVariablesIn(lookup, &item);
  for (auto& [name, member] : node->members) PutVariablesIn(lookup, &member);
}

Node ModelReader::ShapedFor(const Scope& scope, const std::string& directory,
                            const Node& document) {
  constexpr size_t kEffort = 100;  // of reading even the smallest one
  nodes_ += kEffort + CountNodes(document);
  if (nodes_ > kMaxNodes) {
    findings_->Wrong(document, "the project is too large after `include` is applied");
    return {};
  }
  Node shaped = document;
  Lookup lookup = LookupIn(scope.variables);
  lookup.room = room_;
  if (expressions_ == Expressions::kResolved) PutVariablesIn(&lookup, &shaped);
  room_ = lookup.room;
  const auto home = scope.variables.find("HOME");
  Shape({.project = project_,
         .base = directory,
         .home = home == scope.variables.end() ? "" : home->second},
        expressions_, findings_, &shaped);
  return shaped;
}

Node ModelReader::ServicesOf(const std::string& path, const Scope& scope) {
  Node model{.kind = Node::Kind::kMap};
  for (const Node& document : DocumentsOf(path)) {
    Merge(FileKey(), ShapedFor(scope, DirectoryOf(path), document), &model);
  }
  const Node* const services = model.Find("services");
  return services != nullptr && services->is_map() ? *services : Node{.kind = Node::Kind::kMap};
}

Node ModelReader::Read(const std::vector<std::string>& paths, const Scope& scope) {
  std::map<std::string, Node> extended;
  Extender extender(
      project_,
      [&](const std::string& path) {
        const auto found = extended.find(path);
        if (found != extended.end()) return &found->second;
        return &extended.emplace(path, ServicesOf(path, scope)).first->second;
      },
      findings_);
  Node model{.kind = Node::Kind::kMap};
  for (const std::string& path : paths) {
    for (const Node& written : DocumentsOf(path)) {
      Node document = ShapedFor(scope, scope.directory, written);
      if (!document.is_map()) continue;
      Node* const services = document.Find("services");
      if (services != nullptr) extender.Extend(path, services);
      including_.push_back(path);
      Include(scope, &document);
      including_.pop_back();
      Merge(FileKey(), document, &model);
      Settle(&model);
    }
  }
  if (expressions_ == Expressions::kResolved) TakeFromVariables(scope.variables, &model);
  return model;
}

void ModelReader::Include(const Scope& scope, Node* document) {
  const Node* const found = document->Find("include");
  if (found == nullptr) return;
  const Node entries = *found;
  document->Remove("include");
  for (const Node& entry : entries.items) IncludeOne(scope, entry, document);
}

void ModelReader::IncludeOne(const Scope& scope, const Node& entry, Node* document) {
  std::vector<std::string> paths = TextsOf(entry, "path");
  for (std::string& path : paths) {
    if (absl::StrContains(path, ":/")) {
      return findings_->Wrong(entry, "only files can be included; fetch this one first");
    }
    path = PathFrom(project_, path);
  }
  if (paths.empty()) return findings_->Wrong(entry, "include has no path");
  if (std::find(including_.begin(), including_.end(), paths[0]) != including_.end()) {
    return findings_->Wrong(
        entry, absl::StrCat("files include one another in a cycle: ",
                            absl::StrJoin(including_, " includes "), " includes ", paths[0]));
  }
  const std::string directory = entry.TextOf("project_directory");
  Scope inner{
      .directory = directory.empty() ? DirectoryOf(paths[0]) : PathFrom(project_, directory),
      .variables = scope.variables};
  std::vector<std::string> env_files = TextsOf(entry, "env_file");
  for (std::string& path : env_files) path = PathFrom(project_, path);
  const std::string beside = PathFrom(inner.directory, ".env");
  const auto there = files_.Look(beside);
  if (env_files.empty() && there.ok() && there->kind != Entry::Kind::kDirectory) {
    env_files.push_back(beside);
  }
  const auto status = AddVariables(env_files, current_, files_, findings_, &inner.variables);
  if (!status.ok()) return findings_->Wrong(entry, std::string(status.message()));
  Node included = Read(paths, inner);
  SetDefaultContexts(Paths{.project = project_, .base = inner.directory}.Of("."), &included);
  Import(entry, included, document);
}

// Adds what an included project has. The including file changes it as an override file would.
void ModelReader::Import(const Node& entry, const Node& model, Node* document) {
  for (const char* section : {"services", "networks", "volumes", "configs", "secrets", "models"}) {
    const Node* const from = model.Find(section);
    if (from == nullptr || !from->is_map()) continue;
    Node* to = document->Find(section);
    if (to == nullptr || !to->is_map()) to = &document->Set(section, MapNode(entry));
    for (const auto& [name, value] : from->members) {
      Node* const here = to->Find(name);
      if (here == nullptr) {
        to->members.emplace_back(name, value);
      } else if (ToJsonValue(*here) != ToJsonValue(value)) {
        Node merged = value;
        Merge(ItemOf(*RowOf(FileKey(), section)), *here, &merged);
        *here = std::move(merged);
      }
    }
  }
}

void ModelReader::TakeFromVariables(const Variables& variables, Node* model) {
  if (Node* const services = model->Find("services")) {
    for (auto& [name, service] : services->members) {
      if (Node* const environment = service.Find("environment"))
        TakeMissing(variables, environment);
    }
  }
  for (const char* section : {"configs", "secrets"}) {
    const Node* const all = model->Find(section);
    if (all == nullptr) continue;
    for (const auto& [name, file] : all->members) {
      const auto found = variables.find(file.TextOf("environment"));
      if (found != variables.end()) {
        contents_.emplace(absl::StrCat(section, ".", name), found->second);
      }
    }
  }
}

}  // namespace keelson::compose
