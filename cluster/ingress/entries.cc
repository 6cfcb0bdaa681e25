#include "cluster/ingress/entries.h"

#include <algorithm>

#include "cluster/model/public_address.h"
#include "cluster/net/ipv4.h"

namespace keelson::ingress {
namespace {

using EntryHosts = std::map<std::string, std::string>;
using EntryMethod = model::EntryAddress::Method;

// The live hosts that may serve the entry, with their addresses.
EntryHosts CandidatesFor(const model::ClusterView& view, const std::string& name,
                         const model::EntryAddress& entry) {
  const auto is_allowed = [&entry](const std::string& host) {
    return entry.hosts.empty() || entry.hosts.contains(host);
  };
  // Beside hosts with public addresses, a private one would only turn visitors away.
  const bool needs_public_address =
      entry.method == EntryMethod::kDns && std::ranges::any_of(view.hosts(), [&](const auto& one) {
        return is_allowed(one.first) && model::PublicAddressOf(one.second.settings);
      });
  EntryHosts candidates;
  for (const auto& [host_name, host] : view.hosts()) {
    if (!host.live || !host.info || !is_allowed(host_name)) continue;
    if (!host.info->features.contains(model::kDnsFeature)) continue;
    const auto public_address = model::PublicAddressOf(host.settings);
    const std::string address = public_address.value_or(host.info->address);
    // A host writes its own address, and the text goes into a provider's input.
    if (!net::Ipv4::Parse(address) || (needs_public_address && !public_address)) continue;
    if (!model::EntryErrorOn(view, name, host_name)) candidates[host_name] = address;
  }
  return candidates;
}

// A host that serves already stays over a short failure of its proxy.
bool ServesVisitors(const model::ClusterView& view, const std::string& name, bool is_assigned,
                    model::Millis now) {
  constexpr model::Millis kGrace = 5000;
  const model::HostView& host = view.hosts().at(name);
  if (!host.info || host.drained() || host.isolation ||
      model::HasFailed(host.info->conditions.network))
    return false;
  if (view.records().Of<model::Route>().empty()) return true;
  const auto* const report = view.records().Find<model::IngressReport>({.scope = name});
  if (report == nullptr) return is_assigned;
  return !report->error || (is_assigned && now - report->error_since.value_or(0) < kGrace);
}

// A doubtful host is better than none, and if no host is live, the present ones stay.
EntryHosts ChooseHosts(const model::ClusterView& view, const std::string& name,
                       const model::EntryAddress& entry, const EntryHosts& present,
                       model::Millis now) {
  const EntryHosts candidates = CandidatesFor(view, name, entry);
  EntryHosts chosen = candidates;
  std::erase_if(chosen, [&](const auto& host) {
    return !ServesVisitors(view, host.first, present.contains(host.first), now);
  });
  if (chosen.empty()) chosen = candidates;
  if (chosen.empty()) return present;
  if (entry.method == EntryMethod::kDns) return chosen;
  // A move breaks the open connections, so the address does not return to a former holder.
  const auto holder = present.empty() ? chosen.end() : chosen.find(present.begin()->first);
  return {holder != chosen.end() ? *holder : *chosen.begin()};
}

}  // namespace

std::map<std::string, std::optional<model::EntryAssignment>> DecideEntries(
    const model::ClusterView& view, model::Millis now) {
  std::map<std::string, std::optional<model::EntryAssignment>> changes;
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    const auto* const stored = view.records().Find<model::EntryAssignment>(key);
    const EntryHosts present = stored != nullptr ? stored->hosts : EntryHosts();
    const EntryHosts hosts = ChooseHosts(view, key.name, entry, present, now);
    if (hosts.empty() || (hosts == present && model::AssignmentOf(view, key.name) != nullptr))
      continue;
    changes[key.name] = {.hosts = hosts, .applied = entry.method == EntryMethod::kArp};
  }
  for (const auto& [key, assignment] : view.records().Of<model::EntryAssignment>()) {
    if (view.RevisionOf(model::KeyFor<model::EntryAddress>(key)) == 0)
      changes[key.name] = std::nullopt;
  }
  return changes;
}

// Only a host with a lease announces. Without a quorum no host has one, so no holder yields.
bool ShouldHold(const Tenure& tenure) {
  if (tenure.assigned == false) return false;
  if (tenure.holds) return tenure.has_lease || !tenure.hears_rival;
  // After a yield, the lease may return before the view has the successor.
  return tenure.assigned == true && tenure.has_lease && !(tenure.has_yielded && tenure.hears_rival);
}

}  // namespace keelson::ingress
