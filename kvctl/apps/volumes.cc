#include "kvctl/apps/volumes.h"

#include <ostream>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

// "shop_web_1_var_lib": of a volume that the image of shop/web asks for.
bool IsUnnamedOf(absl::string_view volume, const std::string& app, const std::string& service) {
  return absl::ConsumePrefix(&volume, absl::StrCat(app, "_", service, "_")) && !volume.empty() &&
         absl::ascii_isdigit(static_cast<unsigned char>(volume[0]));
}

}  // namespace

std::vector<VolumeHome> VolumesOn(const model::ClusterView& view) {
  std::map<std::pair<std::string, std::string>, std::set<std::string>> users;
  // A host tells of its volumes now and then; those of what runs there are there already.
  std::map<std::string, std::set<std::string>> there;
  for (const auto& [name, container] : view.containers()) {
    if (!container.allocation) continue;
    const model::Allocation& allocation = *container.allocation;
    for (const JsonValue& mount : allocation.spec.ItemsOf("volumes")) {
      users[{name.host, mount.TextOf("source")}].insert(
          absl::StrCat(allocation.app, "/", allocation.service));
      const bool kept = mount.TextOf("type") == "volume" || mount.TextOf("type") == "data";
      const bool runs = container.state && container.state->running;
      if (kept && runs && !mount.TextOf("source").empty()) {
        there[name.host].insert(mount.TextOf("source"));
      }
    }
  }
  std::vector<VolumeHome> homes;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    std::set<std::string>& volumes = there[name];
    volumes.insert(host.info->volumes.begin(), host.info->volumes.end());
    for (const std::string& volume : volumes) {
      const std::set<std::string>& own = users[{name, volume}];
      homes.push_back({.name = volume,
                       .host = {name, absl::StrCat(host.info->address, ":", host.info->port)},
                       .host_is_lost = !host.live,
                       .users = {own.begin(), own.end()}});
    }
  }
  std::sort(homes.begin(), homes.end(), [](const VolumeHome& a, const VolumeHome& b) {
    return std::tie(a.name, a.host.name) < std::tie(b.name, b.host.name);
  });
  return homes;
}

std::vector<VolumeHome> VolumesOfApplication(const model::ClusterView& view, const std::string& app,
                                             const JsonValue& application) {
  std::set<std::string> names;
  for (const auto& [name, volume] : application.MembersOf("volumes")) {
    if (!volume.BoolOf("external")) names.insert(name);
  }
  for (const auto& [service, spec] : application.MembersOf("services")) {
    for (const JsonValue& mount : spec.ItemsOf("volumes")) {
      if (mount.TextOf("type") == "data") names.insert(mount.TextOf("source"));
    }
  }
  std::vector<VolumeHome> own;
  for (VolumeHome& home : VolumesOn(view)) {
    bool ours = names.contains(home.name);
    for (const auto& [service, spec] : application.MembersOf("services")) {
      ours = ours || IsUnnamedOf(home.name, app, service);
    }
    if (ours) own.push_back(std::move(home));
  }
  return own;
}

absl::Status RemoveVolumes(Invocation& invocation, const std::vector<VolumeHome>& volumes) {
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return tls.status();
  api::HostClient hosts(*tls);
  absl::Status last;
  for (const VolumeHome& volume : volumes) {
    absl::Status status = hosts.Reach(volume.host, absl::Seconds(3));
    if (status.ok()) status = hosts.RemoveVolume(volume.host, volume.name);
    if (status.ok() || absl::IsNotFound(status)) {
      invocation.out() << volume.name << " on " << volume.host.name << " is removed\n";
      continue;
    }
    invocation.err() << volume.name << " on " << volume.host.name << " stays: " << status.message()
                     << "\n";
    last = client::WithOutcome(status, client::Outcome::kFailed);
  }
  return last;
}

}  // namespace keelson::kvctl
