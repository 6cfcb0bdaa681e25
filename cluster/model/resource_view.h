// The part of a ClusterView that has the records of volumes, ports and service addresses.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "cluster/model/port_claim.h"
#include "cluster/model/service_address.h"
#include "cluster/model/volume.h"

namespace keelson::model {

class ResourceView {
 public:
  // A null `value` is a deletion. An unreadable value leaves the last readable one in place.
  absl::Status ApplyVolume(const std::string& name, const std::string* value);
  // Calls `concerns` with the former and the new owner.
  absl::Status ApplyPort(const std::string& name, const std::string* value,
                         const std::function<void(const AppId&)>& concerns);
  absl::Status ApplyAddress(AddressNumber number, const std::string* value,
                            const std::function<void(const AppId&)>& concerns);

  const std::map<std::string, Volume>& volumes() const { return volumes_; }
  // The names of the volumes that are not removed, by their mirror.
  const std::map<std::string, std::set<std::string>>& volumes_by_mirror() const {
    return volumes_by_mirror_;
  }
  // The volumes whose records cannot be read. No container that needs one of them is placed.
  const std::set<std::string>& unreadable_volumes() const { return unreadable_volumes_; }

  const std::map<ClusterPort, PortClaim>& ports() const { return ports_; }
  const std::map<AppId, std::set<ClusterPort>>& ports_by_app() const { return ports_by_app_; }
  // Grows with each change of ports().
  uint64_t port_changes() const { return port_changes_; }

  const std::map<AddressNumber, ServiceAddress>& addresses() const { return addresses_; }
  // Also true for a record that cannot be read.
  bool HasAddressRecord(AddressNumber number) const {
    return addresses_.contains(number) || unreadable_addresses_.contains(number);
  }
  // Returns the lowest number if the service has several, until the scheduler deletes the others.
  std::optional<AddressNumber> AddressOf(const ServiceId& service) const;
  std::vector<AddressNumber> AddressesOf(const AppId& app) const;

 private:
  void UnlistFromMirror(const std::string& name);

  std::map<std::string, Volume> volumes_;
  std::map<std::string, std::set<std::string>> volumes_by_mirror_;
  std::set<std::string> unreadable_volumes_;
  std::map<ClusterPort, PortClaim> ports_;
  std::map<AppId, std::set<ClusterPort>> ports_by_app_;
  uint64_t port_changes_ = 0;
  std::map<AddressNumber, ServiceAddress> addresses_;
  std::set<std::pair<ServiceId, AddressNumber>> addresses_by_service_;
  std::set<AddressNumber> unreadable_addresses_;
};

}  // namespace keelson::model
