#include "kvctl/apps/project_package.h"

#include <ostream>
#include <set>
#include <utility>

#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

const JsonValue& MemberOf(const JsonValue* value, const char* name) {
  static const auto* const none = new JsonValue(JsonValue::Object());
  const JsonValue* const found = value != nullptr ? value->Find(name) : nullptr;
  return found != nullptr ? *found : *none;
}

void AddWithDependencies(const JsonValue& services, const std::string& name,
                         std::set<std::string>* names) {
  const JsonValue* const spec = services.Find(name);
  if (spec == nullptr || !names->insert(name).second) return;
  for (const auto& [other, how] : spec->MembersOf("depends_on")) {
    AddWithDependencies(services, other, names);
  }
}

// Those of `stored` that are not among `members`.
void AddMissing(const JsonValue& stored, JsonValue* members) {
  for (const auto& [name, value] : stored.members) {
    if (members->Find(name) == nullptr) members->Set(name, value);
  }
}

}  // namespace

absl::StatusOr<NamedPackage> LoadPackage(const Invocation& invocation) {
  const auto project = LoadProject(invocation, invocation.arguments());
  if (!project.ok()) return project.status();
  PrintNotices(invocation, *project);
  const auto files = compose::DiskFiles(invocation.in());
  auto package = compose::Pack(*project, *files);
  if (!package.ok()) return package.status();
  for (const std::string& remark : package->remarks) invocation.err() << remark << "\n";
  return NamedPackage{project->name, *std::move(package)};
}

JsonValue OnlyNamed(const JsonValue& application, const std::vector<std::string>& names,
                    const JsonValue* stored) {
  if (names.empty()) return application;
  const JsonValue& services = MemberOf(&application, "services");
  std::set<std::string> meant;
  for (const std::string& name : names) AddWithDependencies(services, name, &meant);
  JsonValue chosen = JsonValue::Object();
  for (const auto& [name, spec] : services.members) {
    if (meant.contains(name)) chosen.Set(name, spec);
  }
  JsonValue result = application;
  AddMissing(MemberOf(stored, "services"), &chosen);
  result.Set("services", std::move(chosen));
  for (const char* section : {"networks", "volumes"}) {
    JsonValue all = MemberOf(&application, section);
    AddMissing(MemberOf(stored, section), &all);
    result.Set(section, std::move(all));
  }
  return result;
}

}  // namespace keelson::kvctl
