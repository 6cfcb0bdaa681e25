#include "cluster/model/resource_view.h"

#include <utility>

namespace keelson::model {

absl::Status ResourceView::ApplyVolume(const std::string& name, const std::string* value) {
  unreadable_volumes_.erase(name);
  if (value == nullptr) {
    volumes_.erase(name);
    return absl::OkStatus();
  }
  auto volume = ReadVolume(*value);
  if (!volume.ok()) {
    unreadable_volumes_.insert(name);
    return volume.status();
  }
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

}  // namespace keelson::model
