#include "cluster/model/tunnel.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"
#include "cluster/model/mirror.h"
#include "cluster/model/restore_marks.h"

namespace keelson::model {
namespace {

bool HasTunnelKey(const ClusterView& view, const std::string& host) {
  const TunnelReport* const report = FindTunnelReport(view, host);
  return report != nullptr && report->public_key;
}

bool ReportsUnreached(const ClusterView& view, const std::string& from, const std::string& to) {
  const TunnelReport* const report = FindTunnelReport(view, from);
  return report == nullptr || !report->public_key || report->unreached.contains(to);
}

bool HaveHandshake(const ClusterView& view, const std::string& one, const std::string& other) {
  return !ReportsUnreached(view, one, other) && !ReportsUnreached(view, other, one);
}

void AddMissingPaths(const ClusterView& view, const std::string& host, const TunnelReport& report,
                     std::vector<std::string>& problems) {
  int64_t peers = 0;
  for (const auto& [name, peer] : view.hosts()) {
    if (name == host || !peer.info || !HasTunnelKey(view, name)) continue;
    ++peers;
    if (FindTunnelReport(view, name)->public_key == report.public_key) {
      problems.push_back(absl::StrCat(
          "has the same WireGuard key as ", name,
          "; delete tunnel.key in the data directory of one agent, and restart that agent"));
      continue;
    }
    if (!peer.live || !report.unreached.contains(name) || RelayBetween(view, host, name)) continue;
    problems.push_back(absl::StrCat("has no WireGuard handshake with ", name, " (",
                                    peer.info->address, "); open UDP port ", peer.info->port,
                                    " in the firewall of one of the two hosts"));
  }
  if (report.peers < peers) problems.emplace_back("does not have the keys of all hosts yet");
}

void AddClearMirrors(const ClusterView& view, const std::string& host,
                     std::vector<std::string>& problems) {
  const MirrorHost* const own = view.records().Find<MirrorHost>({.scope = host});
  if (own == nullptr) return;
  for (const auto& [name, mirror] : own->mirrors) {
    if (!mirror.primary || !mirror.saved.record.copy || mirror.saved.tunneled) continue;
    problems.push_back(absl::StrCat("has not connected the mirror ", name, " through the tunnel"));
  }
}

}  // namespace

std::span<const std::string_view> NamesOf(TunnelMode) {
  static constexpr std::string_view kNames[] = {"off", "preparing", "on"};
  return kNames;
}

void Describe(Fields<TunnelSetting>& field) { field("mode", &TunnelSetting::mode, kRequired); }

void Describe(Fields<TunnelReport>& field) {
  field("public_key", &TunnelReport::public_key);
  field("address", &TunnelReport::address, kRequired);
  field("userspace", &TunnelReport::userspace);
  field("encrypts", &TunnelReport::encrypts, kAlways);
  field("error", &TunnelReport::error);
  field("peers", &TunnelReport::peers);
  field("unreached", &TunnelReport::unreached);
  field("behind_nat", &TunnelReport::behind_nat);
}

const TunnelReport* FindTunnelReport(const ClusterView& view, const std::string& host) {
  return view.records().Find<TunnelReport>({.scope = host});
}

TunnelMode TunnelModeOf(const ClusterView& view) {
  if (const auto* const setting = view.records().Find<TunnelSetting>({})) return setting->mode;
  const auto encrypts = [](const auto& entry) { return entry.second.encrypts; };
  return std::ranges::any_of(view.records().Of<TunnelReport>(), encrypts) ? TunnelMode::kOn
                                                                          : TunnelMode::kOff;
}

std::optional<std::string> RelayBetween(const ClusterView& view, const std::string& one,
                                        const std::string& other) {
  if (HaveHandshake(view, one, other)) return std::nullopt;
  for (const auto& [name, host] : view.hosts()) {
    if (name == one || name == other || !host.live) continue;
    if (!HaveHandshake(view, name, one) || !HaveHandshake(view, name, other)) continue;
    if (!FindTunnelReport(view, name)->error) return name;
  }
  return std::nullopt;
}

bool IsBehindNat(const ClusterView& view, const std::string& host) {
  return std::ranges::any_of(view.records().Of<TunnelReport>(), [&host](const auto& entry) {
    return entry.second.behind_nat.contains(host);
  });
}

std::optional<std::string> PeerAgentAddress(const ClusterView& view, const std::string& host) {
  const auto found = view.hosts().find(host);
  if (found == view.hosts().end() || !found->second.info) return std::nullopt;
  const HostInfo& info = *found->second.info;
  const TunnelReport* const report = FindTunnelReport(view, host);
  const bool tunneled = report != nullptr && TunnelModeOf(view) == TunnelMode::kOn;
  return absl::StrCat(tunneled ? report->address : info.address, ":", info.port);
}

std::vector<std::string> TunnelProblemsOf(const ClusterView& view, const std::string& host) {
  const TunnelMode mode = TunnelModeOf(view);
  const TunnelReport* const report = FindTunnelReport(view, host);
  if (mode == TunnelMode::kOff) {
    if (report != nullptr && view.IsLive(host)) return {"still uses the tunnel"};
    return {};
  }
  if (!view.IsLive(host)) {
    if (report != nullptr && report->encrypts) return {};
    if (IsFenced(view, host)) return {"is fenced; remove it with `kvctl node rm`"};
    return {"is lost, and may send clear text; bring it back, or remove it with `kvctl node rm`"};
  }
  if (report == nullptr) return {"has not set up WireGuard; its agent may need an upgrade"};
  if (report->error) return {"cannot use WireGuard: " + *report->error};
  std::vector<std::string> problems;
  AddMissingPaths(view, host, *report, problems);
  if (mode == TunnelMode::kOn) {
    if (!report->encrypts) problems.emplace_back("has not switched to the tunnel yet");
    AddClearMirrors(view, host, problems);
  }
  return problems;
}

}  // namespace keelson::model
