#include "cluster/schedule/together.h"

#include <iterator>
#include <utility>

namespace keelson::schedule {
namespace {

template <typename List>
void Append(List from, List* to) {
  to->insert(to->end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

}  // namespace

std::optional<std::string> SingleHostNetworkOf(const model::ApplicationSpec& application) {
  for (const auto& [name, network] : application.networks) {
    if (HasSubnet(network)) return name;
  }
  for (const auto& [service, spec] : application.services) {
    for (const auto& [name, attachment] : spec->networks) {
      if (!attachment.ipv4_address.empty()) return name;
    }
  }
  return std::nullopt;
}

Service WholeOf(const model::ApplicationSpec& application) {
  Service whole{.name = "all services"};
  for (const auto& [name, spec] : application.services) {
    Service one = ServiceOf(name, spec);
    const auto count = static_cast<double>(one.replicas);
    whole.cpus += one.cpus * count;
    whole.memory += one.memory * one.replicas;
    if (!one.platform.empty()) whole.platform = one.platform;
    Append(std::move(one.constraints), &whole.constraints);
    Append(std::move(one.host_ports), &whole.host_ports);
  }
  return whole;
}

}  // namespace keelson::schedule
