#include "cluster/model/entry_health.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace keelson::model {
namespace {

template <typename Result, typename Setting>
const Result* FindNewerResult(const ClusterView& view, const std::string& name) {
  const bool is_newer =
      view.RevisionOf(KeyFor<Result>({name})) > view.RevisionOf(KeyFor<Setting>({name}));
  return is_newer ? view.records().Find<Result>({name}) : nullptr;
}

// A host with an error is no candidate, so the scheduler may never choose one.
RouteProblem ProblemOfUnassignedEntry(const ClusterView& view, const std::string& entry,
                                      const EntryAddress& setting) {
  RouteProblem pending{RouteProblem::Kind::kPending, "the scheduler has not chosen a host yet"};
  RouteProblem problem = pending;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || (!setting.hosts.empty() && !setting.hosts.contains(name))) continue;
    const std::optional<std::string> error = EntryErrorOn(view, entry, name);
    if (!error) return pending;
    problem = {RouteProblem::Kind::kBroken, absl::StrCat(name, " cannot hold it: ", *error)};
  }
  return problem;
}

}  // namespace

std::optional<std::string> ZoneOf(const RecordTables::Table<DnsZone>& zones,
                                  const std::string& name) {
  for (size_t start = 0;; ++start) {
    if (zones.contains({name.substr(start)})) return name.substr(start);
    start = name.find('.', start);
    if (start == std::string::npos) return std::nullopt;
  }
}

const DnsZoneTest* TestOfZone(const ClusterView& view, const std::string& zone) {
  // A recovery brings the credentials back apart from the zone.
  if (view.RevisionOf(KeyFor<Issuer>({Issuer::kDnsPrefix + zone})) >
      view.RevisionOf(KeyFor<DnsZoneTest>({zone})))
    return nullptr;
  return FindNewerResult<DnsZoneTest, DnsZone>(view, zone);
}

const EntryAssignment* AssignmentOf(const ClusterView& view, const std::string& entry) {
  return FindNewerResult<EntryAssignment, EntryAddress>(view, entry);
}

std::optional<std::string> EntryErrorOn(const ClusterView& view, const std::string& entry,
                                        const std::string& host) {
  const auto* const report = view.records().Find<EntryReport>({.scope = host});
  if (report == nullptr || !report->errors.contains(entry)) return std::nullopt;
  return report->errors.at(entry);
}

std::optional<RouteProblem> ProblemOfEntry(const ClusterView& view, const std::string& entry) {
  using Kind = RouteProblem::Kind;
  const EntryAddress& setting = view.records().Of<EntryAddress>().at({entry});
  const auto is_live = [&view](const std::string& host) { return view.IsLive(host); };
  if (!setting.hosts.empty() && std::ranges::none_of(setting.hosts, is_live))
    return RouteProblem{Kind::kBroken, "none of its hosts is live"};
  const EntryAssignment* const assignment = AssignmentOf(view, entry);
  if (assignment == nullptr || assignment->hosts.empty())
    return ProblemOfUnassignedEntry(view, entry, setting);
  if (assignment->error) return RouteProblem{Kind::kBroken, *assignment->error};
  if (!assignment->applied) return RouteProblem{Kind::kPending, "the provider is being called"};

  for (const auto& [host, address] : assignment->hosts) {
    if (!is_live(host))
      return RouteProblem{Kind::kBroken, absl::StrCat("it leads to ", host, ", which is lost")};
    if (!setting.hosts.empty() && !setting.hosts.contains(host))
      return RouteProblem{Kind::kBroken,
                          "none of its hosts can serve it, so it still leads to " + host};
    if (setting.method == EntryAddress::Method::kDns) continue;
    if (const auto error = EntryErrorOn(view, entry, host))
      return RouteProblem{Kind::kBroken, absl::StrCat(host, " cannot hold it: ", *error)};
    const auto* const report = view.records().Find<EntryReport>({.scope = host});
    if (report == nullptr || !report->held.contains(entry))
      return RouteProblem{Kind::kPending, host + " has not taken it yet"};
  }
  return std::nullopt;
}

}  // namespace keelson::model
