#include "kvctl/apps/seats.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/keelson/identity.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/cli/settings.h"

namespace keelson::kvctl {

std::vector<RunningSeat> SeatsOf(const model::ClusterView& view, const std::string& app,
                                 const std::vector<std::string>& services) {
  std::vector<RunningSeat> seats;
  for (const auto& [name, container] : view.containers()) {
    if (!container.allocation || container.allocation->app != app) continue;
    const model::Allocation& allocation = *container.allocation;
    const bool meant = services.empty() || std::find(services.begin(), services.end(),
                                                     allocation.service) != services.end();
    if (!meant || !container.state || container.state->container.empty()) continue;
    RunningSeat seat{.id = name.id,
                     .service = allocation.service,
                     .slot = allocation.slot,
                     .container = container.state->container};
    seat.name = allocation.slot == 0 ? absl::StrCat(allocation.service, " on ", name.host)
                                     : absl::StrCat(allocation.service, " ", allocation.slot);
    seat.host.name = name.host;
    const auto host = view.hosts().find(name.host);
    if (host != view.hosts().end() && host->second.info) {
      seat.host.address = absl::StrCat(host->second.info->address, ":", host->second.info->port);
      seat.host_is_lost = !host->second.live;
    }
    seats.push_back(std::move(seat));
  }
  std::sort(seats.begin(), seats.end(), [](const RunningSeat& a, const RunningSeat& b) {
    return std::tie(a.service, a.slot, a.id) < std::tie(b.service, b.slot, b.id);
  });
  return seats;
}

absl::StatusOr<RunningSeat> FindSeat(const Invocation& invocation, const std::string& app,
                                     const std::string& service, int64_t index) {
  const auto view = ReadCluster(invocation.client(), app);
  if (!view.ok()) return view.status();
  for (const RunningSeat& seat : SeatsOf(*view, app, {service})) {
    if (!seat.host_is_lost && (index == 0 || seat.slot == index)) return seat;
  }
  return client::WithOutcome(
      absl::NotFoundError(absl::StrCat("no container of ", app, "/", service,
                                       " runs; `kvctl ps -p ", app, "` shows what does")),
      client::Outcome::kFailed);
}

absl::StatusOr<client::TlsOptions> TlsToHosts(const Invocation& invocation) {
  const std::string directory = IdentityOf(invocation.flags());
  if (!directory.empty()) return client::TlsOfIdentity(directory);
  return client::WithOutcome(absl::FailedPreconditionError(
                                 "hosts speak only to who has joined the cluster: `kvctl login`"),
                             client::Outcome::kFailed);
}

}  // namespace keelson::kvctl
