#include "cluster/net/dns/dns_registry.h"

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/view.h"

namespace keelson::net {
namespace {

constexpr std::string_view kRegistryDomain = ".service.keelson";

struct Selection {
  std::string service = {};
  std::optional<std::string> tag = {};
  std::optional<Protocol> protocol = {};
};

// NAME, TAG.NAME, and as in RFC 2782 _NAME._PROTOCOL or _NAME._TAG.
Selection SelectionOf(std::string_view name) {
  const size_t dot = name.rfind('.');
  if (dot == std::string_view::npos) return {std::string(name)};
  const std::string first(name.substr(0, dot)), last(name.substr(dot + 1));
  if (!first.starts_with('_') || !last.starts_with('_')) return {last, first};
  if (last != "_tcp" && last != "_udp") return {first.substr(1), last.substr(1)};
  return {first.substr(1), std::nullopt, last == "_tcp" ? Protocol::kTcp : Protocol::kUdp};
}

bool IsSelected(const Selection& selection, const RegistryInstance& instance) {
  if (selection.protocol && selection.protocol != instance.protocol) return false;
  if (selection.tag == "leader") return instance.leader;
  return !selection.tag || absl::c_any_of(instance.tags, [&](const std::string& tag) {
    return absl::EqualsIgnoreCase(tag, *selection.tag);
  });
}

// A container reaches only the containers of its own networks. A host reaches all of them.
std::optional<TargetAddress> ReachableTarget(const DnsNames& names,
                                             const RegistryInstance& instance, Ipv4 asker) {
  const NetworkState& state = names.state();
  if (!state.subnet.Contains(asker)) return instance.published.value_or(instance.target);
  const DnsScope* const scope = names.ScopeOf(asker);
  const Ipv4 address = instance.target.address;
  const bool is_direct = !state.range.Contains(address) || asker <= state.subnet.gateway() ||
                         (scope != nullptr && scope->by_address.contains(address.bits));
  return is_direct ? instance.target : instance.published;
}

}  // namespace

std::optional<std::string> RegistryNameOf(const NetworkState& state, std::string_view name,
                                          Ipv4 asker) {
  if (name == kRegistryDomain.substr(1)) return "";
  if (name.ends_with(kRegistryDomain))
    return std::string(name.substr(0, name.size() - kRegistryDomain.size()));
  for (const ContainerDns& dns : state.container_dns) {
    if (dns.address != asker) continue;
    const auto link = dns.links.find(std::string(name));
    if (link != dns.links.end()) return link->second;
  }
  return std::nullopt;
}

std::vector<TargetAddress> FindInstances(const DnsNames& names, std::string_view name, Ipv4 asker) {
  const Selection selection = SelectionOf(name);
  std::vector<TargetAddress> found;
  if (selection.service == "addr" && selection.tag) {
    const auto address = Ipv4::Parse(absl::StrReplaceAll(*selection.tag, {{"-", "."}}));
    if (address) found.push_back({*address});
  }
  const auto service = names.state().registry.find(selection.service);
  if (service == names.state().registry.end()) return found;
  for (const RegistryInstance& instance : service->second) {
    if (!IsSelected(selection, instance)) continue;
    if (const auto target = ReachableTarget(names, instance, asker)) found.push_back(*target);
  }
  return found;
}

std::string RegistryTargetOf(Ipv4 address) {
  return absl::StrCat(absl::StrReplaceAll(address.Text(), {{".", "-"}}), ".addr",
                      ToAbsl(kRegistryDomain));
}

}  // namespace keelson::net
