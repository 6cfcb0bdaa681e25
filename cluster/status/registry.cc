// The problems of the service registry: templates, links, exports and checks.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cluster/registry/catalog.h"
#include "cluster/registry/layouts.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

void AddTemplatesAndLinks(const model::ClusterView& view, Problems& out) {
  std::set<std::pair<model::ServiceId, std::string>> links;
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation || !task.status) continue;
    const model::SlotId& slot = task.allocation->slot;
    if (task.status->warning) {
      out.push_back({.kind = Kind::kRegistry,
                     .app = slot.app(),
                     .host = id.host,
                     .subject = "template of " + slot.service.ToString(),
                     .cause = slot.ToString() + ": " + *task.status->warning,
                     .advice = "Correct the template, or the keys that it reads.",
                     .check = "templates"});
    }
    if (!task.status->running) continue;
    for (const auto& [alias, name] : task.allocation->spec->registry_links)
      links.emplace(slot.service, name);
  }
  if (links.empty()) return;
  const registry::Catalog catalog = registry::CatalogOf(view);
  for (const auto& [service, name] : links) {
    const auto selector = registry::Selector::Parse(name);
    if (selector.ok() && !registry::HealthyInstances(catalog, *selector).empty()) continue;
    out.push_back({.kind = Kind::kRegistry,
                   .app = service.app,
                   .subject = absl::StrCat("link of ", service.ToString(), " to ", name),
                   .cause = absl::StrCat(service.ToString(), " links to ", name,
                                         ", which has no healthy instance"),
                   .advice = "Compare x-external-links with `kvctl service ls`."});
  }
}

void AddForbiddenExports(const model::RegistrySetting& setting, Problems& out) {
  for (const registry::Layout& layout : registry::kLayouts) {
    const std::optional<std::string>& prefix = setting.*layout.prefix;
    if (!prefix || prefix->starts_with(registry::kOwnExports)) continue;
    out.push_back({.kind = Kind::kRegistry,
                   .subject = absl::StrCat("export ", layout.name),
                   .cause = "the managers have no permission to update the export below " + *prefix,
                   .advice = absl::StrCat("Run `kvctl service config --", layout.name,
                                          " on`, and give its readers the new prefix.")});
  }
}

}  // namespace

void AddRegistryProblems(const model::ClusterView& view, const Observations& observed,
                         Problems& out) {
  AddTemplatesAndLinks(view, out);
  const auto* const setting = view.records().Find<model::RegistrySetting>({});
  if (setting != nullptr && observed.access_control) AddForbiddenExports(*setting, out);
  const auto none = [](const model::Allocation&) { return false; };
  for (const auto& [service, instances] : registry::CatalogOf(view, none)) {
    const auto failing =
        std::ranges::find_if(instances, [](const auto& one) { return one.problem.has_value(); });
    if (failing == instances.end()) continue;
    out.push_back(
        {.kind = Kind::kRegistry,
         .subject = "registered service " + service,
         .cause = absl::StrCat(service, " ", failing->id, ": ", *failing->problem),
         .advice = "`kvctl service inspect " + ShellWord(service) + "` lists all instances."});
  }
}

}  // namespace keelson::status
