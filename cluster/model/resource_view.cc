#include "cluster/model/resource_view.h"

#include <utility>

namespace keelson::model {

void ResourceView::UnlistFromMirror(const std::string& name) {
  const auto old = volumes_.find(name);
  if (old == volumes_.end()) return;
  const std::optional<std::string>& mirror = old->second.mirror;
  if (!mirror) return;
  volumes_by_mirror_[*mirror].erase(name);
  if (volumes_by_mirror_[*mirror].empty()) volumes_by_mirror_.erase(*mirror);
}

absl::Status ResourceView::ApplyVolume(const std::string& name, const std::string* value) {
  unreadable_volumes_.erase(name);
  if (value == nullptr) {
    UnlistFromMirror(name);
    volumes_.erase(name);
    return absl::OkStatus();
  }
  auto volume = ReadVolume(*value);
  if (!volume.ok()) {
    unreadable_volumes_.insert(name);
    return volume.status();
  }
  UnlistFromMirror(name);
  if (volume->mirror && !volume->removed) volumes_by_mirror_[*volume->mirror].insert(name);
  volumes_.insert_or_assign(name, *std::move(volume));
  return absl::OkStatus();
}

absl::Status ResourceView::ApplyPort(const std::string& name, const std::string* value,
                                     const std::function<void(const AppId&)>& concerns) {
  const std::optional<ClusterPort> port = ClusterPort::Parse(name);
  if (!port) return absl::OkStatus();
  ++port_changes_;
  auto claim = value != nullptr ? ReadPortClaim(*value) : PortClaim();
  if (!claim.ok()) return claim.status();
  if (const auto old = ports_.extract(*port)) {
    const AppId& app = old.mapped().app;
    ports_by_app_[app].erase(*port);
    if (ports_by_app_[app].empty()) ports_by_app_.erase(app);
    concerns(app);
  }
  if (value == nullptr) return absl::OkStatus();
  ports_by_app_[claim->app].insert(*port);
  concerns(claim->app);
  ports_.emplace(*port, *std::move(claim));
  return absl::OkStatus();
}

absl::Status ResourceView::ApplyAddress(AddressNumber number, const std::string* value,
                                        const std::function<void(const AppId&)>& concerns) {
  auto address = value != nullptr ? ReadServiceAddress(*value) : ServiceAddress();
  if (!address.ok()) {
    unreadable_addresses_.insert(number);
    return address.status();
  }
  unreadable_addresses_.erase(number);
  if (const auto old = addresses_.extract(number)) {
    addresses_by_service_.erase({old.mapped().id(), number});
    concerns(old.mapped().app);
  }
  if (value == nullptr) return absl::OkStatus();
  addresses_by_service_.emplace(address->id(), number);
  concerns(address->app);
  addresses_.emplace(number, *std::move(address));
  return absl::OkStatus();
}

std::optional<AddressNumber> ResourceView::AddressOf(const ServiceId& service) const {
  const auto found = addresses_by_service_.lower_bound({service, 0});
  if (found == addresses_by_service_.end() || found->first != service) return std::nullopt;
  return found->second;
}

std::vector<AddressNumber> ResourceView::AddressesOf(const AppId& app) const {
  std::vector<AddressNumber> numbers;
  for (auto at = addresses_by_service_.lower_bound({ServiceId{app}, 0});
       at != addresses_by_service_.end() && at->first.app == app; ++at) {
    numbers.push_back(at->second);
  }
  return numbers;
}

}  // namespace keelson::model
