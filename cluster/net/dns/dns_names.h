// The names that each container sees: those of the members of its own networks. If several of
// those have a name, the one with the lowest `network_rank` answers it alone.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/net/ipv4.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

// What containers in the same networks, in the same order, see.
struct DnsScope {
  // A member, and a name that it has alone.
  struct Named {
    const Member* member;
    std::string own_name;
    std::string network;
  };

  bool internal = true;  // every network is
  // Lower-case name, also as NAME.NETWORK -> its members: the ready ones, or all that run if none
  // is ready. Empty for a name that exists although nobody has it now.
  std::unordered_map<std::string, std::vector<const Named*>> names;
  // For a name of `names` that belongs to services with stable addresses: those services, and the
  // members that have the name for another reason. It decides the A records.
  std::unordered_map<std::string, std::vector<const Named*>> service_names;
  std::unordered_map<uint32_t, std::unique_ptr<Named>> by_address;
  std::deque<Member> services;  // Each stands for a service in `service_names` and `by_address`.
};

// Never changes, so any thread may read it.
class DnsNames {
 public:
  explicit DnsNames(NetworkState state);

  const NetworkState& state() const { return state_; }
  // Nothing for an address that is in no network. The host itself sees all networks, but
  // no service addresses, since only containers can connect to them.
  const DnsScope* ScopeOf(Ipv4 asker) const;

 private:
  const NetworkState state_;
  std::vector<std::unique_ptr<DnsScope>> scopes_;
  std::unordered_map<uint32_t, const DnsScope*> scope_of_;
};

}  // namespace keelson::net
