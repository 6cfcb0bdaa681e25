#include "tests/hosts/address_rules.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::sim {

std::optional<std::string> AddressRules::Check(const model::ClusterView& view, Store store) {
  const auto before = std::exchange(running_, {});
  if (store == Store::kBeingRestored) return std::nullopt;
  const model::ResourceView& resources = view.resources();
  for (const auto& [number, record] : resources.addresses()) {
    if (resources.AddressOf(record.id()) != number)
      return absl::StrCat(record.id().ToString(), " has a second address, ", number);
  }
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation) continue;
    const model::ServiceId& service = task.allocation->slot.service;
    const std::optional<model::AddressNumber> now = resources.AddressOf(service);
    std::optional<model::AddressNumber> expected;
    if (store == Store::kIntact) expected = task.allocation->service_address;
    if (task.status && task.status->running && view.IsLive(id.host)) {
      if (before.contains(service)) expected = before.at(service);
      if (now) running_[service] = *now;
    }
    if (!expected || now == expected) continue;
    return absl::StrCat(service.ToString(), " had the address ", *expected, " and has ",
                        now ? absl::StrCat(*now) : "none", ", although ", id.allocation.str(),
                        " exists");
  }
  return std::nullopt;
}

}  // namespace keelson::sim
