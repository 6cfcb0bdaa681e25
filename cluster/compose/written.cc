#include "cluster/compose/written.h"

#include "absl/strings/str_replace.h"
#include "cluster/compose/keys.h"

namespace keelson::compose {
namespace {

void Move(const Paths& paths, JsonValue* path) {
  if (path->text.empty() || path->text[0] != '.') return;
  path->text = paths.project.empty() ? PathFrom(paths.base, path->text) : paths.Of(path->text);
}

void MovePaths(const Key& key, const Paths& paths, JsonValue* value) {
  if (key.form == Form::kPath || key.form == Form::kContext) return Move(paths, value);
  if (key.form == Form::kPaths) {
    for (JsonValue& path : value->items) Move(paths, &path);
    return;
  }
  if (key.form == Form::kNamed || key.form == Form::kList) {
    for (JsonValue& item : value->items) MovePaths(ItemOf(key), paths, &item);
    for (auto& [name, member] : value->members) MovePaths(ItemOf(key), paths, &member);
    return;
  }
  if (key.form != Form::kMap) return;
  if (value->TextOf("type") == "bind" && value->Find("source") != nullptr) {
    Move(paths, value->Find("source"));
  }
  for (auto& [name, member] : value->members) {
    if (const Key* const row = RowOf(key, name)) MovePaths(*row, paths, &member);
  }
}

void DoubleDollars(JsonValue* value) {
  if (value->is_text()) value->text = absl::StrReplaceAll(value->text, {{"$", "$$"}});
  for (JsonValue& item : value->items) DoubleDollars(&item);
  for (auto& [name, member] : value->members) DoubleDollars(&member);
}

}  // namespace

JsonValue WithPathsFrom(const Project& project, const std::string& directory) {
  JsonValue file = project.model;
  MovePaths(FileKey(), {.project = directory, .base = project.directory}, &file);
  return file;
}

JsonValue AsFile(const Project& project, const std::string& directory) {
  JsonValue file = WithPathsFrom(project, directory);
  DoubleDollars(&file);
  return file;
}

}  // namespace keelson::compose
