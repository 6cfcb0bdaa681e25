#include "cluster/discovery/registry_keeper.h"

#include "cluster/model/codec.h"
#include "cluster/registry/layouts.h"

namespace keelson::discovery {

void RegistryKeeper::Reconcile() {
  const auto fence = context_.current_fence();
  if (std::exchange(fence_, fence) != fence) {
    checks_.Set({});
    results_.reset();
    exports_.clear();
  }
  if (!fence) return;
  ReconcileChecks();
  ReconcileExports();
}

void RegistryKeeper::ReconcileChecks() {
  const model::RecordTables& records = context_.view().records();
  std::map<std::string, model::Registration> checked;
  for (const auto& [key, registration] : records.Of<model::Registration>()) {
    if (registration.check) checked[key.name] = registration;
  }
  checks_.Set(checked);
  DerivedKeys::Values values;
  for (const auto& [name, registration] : checked) {
    std::optional<model::CheckResult> result = checks_.ResultOf(name);
    // The result of the previous leader holds until this one has its own.
    const auto* const stored = records.Find<model::CheckResult>({name});
    if (!result && stored != nullptr) result = *stored;
    if (result) values[model::KeyFor<model::CheckResult>({name})] = model::EncodeText(*result);
  }
  if (!results_) results_.emplace(agent::Leadership(context_, *fence_), model::CheckResult::kKeys);
  results_->SetAll(std::move(values));
}

void RegistryKeeper::ReconcileExports() {
  const std::string key = model::RegistrySetting::kKeys;
  const int64_t revision = context_.view().RevisionOf(key);
  if (std::exchange(setting_revision_, revision) != revision) exports_.clear();
  const auto* const setting = context_.view().records().Find<model::RegistrySetting>({});
  for (const registry::Layout& layout : registry::kLayouts) {
    if (setting == nullptr || !(setting->*layout.prefix)) continue;
    const std::string& prefix = *(setting->*layout.prefix);
    if (!registry::IsExportPrefix(prefix)) continue;
    exports_
        .try_emplace(layout.name, agent::Leadership(context_, *fence_), prefix + layout.root, key,
                     registry::kExportMarks)
        .first->second.SetAll(layout.KeysOf(registry::CatalogOf(context_.view()), prefix));
  }
}

}  // namespace keelson::discovery
