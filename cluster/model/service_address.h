// The record that gives a service its stable address.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/ids.h"
#include "cluster/model/origin.h"

namespace keelson::model {

// The store numbers the addresses. Each host derives the IP address from the number and from the
// cluster's range (cluster/net/firewall/service_addresses.h).
using AddressNumber = int64_t;

// places/_/addresses/NUMBER, written by the scheduler.
struct ServiceAddress {
  AppId app = {};
  std::string service = {};
  // The service's networks, each with its aliases there. Hosts can thus resolve the service's names
  // while it has no container.
  std::map<std::string, std::vector<std::string>> networks = {};
  bool idle = false;  // The service is stopped, or scaled to zero.
  Origin origin = {};

  ServiceId id() const { return {app, service}; }
  friend bool operator==(const ServiceAddress&, const ServiceAddress&) = default;
};
std::string ToJson(const ServiceAddress& address);
absl::StatusOr<ServiceAddress> ReadServiceAddress(std::string_view json);

}  // namespace keelson::model
