#include "cluster/agent/tasks/probed_ports.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::agent {

std::string ProbedPorts::ToString() const {
  constexpr size_t kMaxNamed = 4;
  if (numbers.size() <= kMaxNamed) return absl::StrJoin(numbers, " or ");
  return absl::StrCat(absl::StrJoin(numbers.begin(), numbers.begin() + kMaxNamed, ", "),
                      " or another one");
}

ProbedPorts PortsToProbe(const model::ServiceSpec& spec) {
  constexpr int kMaxOfRange = 16;
  std::set<int64_t> all;
  for (const model::PortSpec& port : spec.ports) {
    if (port.protocol == "tcp" && port.target != 0) all.insert(port.target);
  }
  for (const model::RouteSpec& route : spec.routes) {
    if (!route.redirect) all.insert(route.port);
  }
  ProbedPorts ports{.required = !all.empty()};
  for (const std::string& text : spec.expose) {
    const auto port = model::PortId::Parse(text);
    if (!ports.required && port && port->protocol != "udp") all.insert(port->number);
  }
  int in_range = 0;
  for (const int64_t number : all) {
    in_range = all.contains(number - 1) ? in_range + 1 : 0;
    if (in_range < kMaxOfRange) ports.numbers.push_back(number);
  }
  return ports;
}

}  // namespace keelson::agent
