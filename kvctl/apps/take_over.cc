#include "kvctl/apps/take_over.h"

#include <ostream>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

struct Found {
  api::HostAddress host = {};
  absl::StatusOr<std::vector<std::string>> containers = std::vector<std::string>();
};

std::vector<Found> AskAll(const client::TlsOptions& tls, const model::ClusterView& view,
                          const std::string& app, bool remove) {
  std::vector<Found> all;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || !host.info->engine) continue;
    all.push_back({.host = {name, absl::StrCat(host.info->address, ":", host.info->port)}});
  }
  api::HostClient hosts(tls);
  std::vector<std::thread> askers;
  askers.reserve(all.size());
  for (Found& one : all) {
    askers.emplace_back([&hosts, &one, &app, remove] {
      const absl::Status there = hosts.Reach(one.host, absl::Seconds(1));
      if (there.ok()) one.containers = hosts.ForeignContainers(one.host, app, remove);
    });
  }
  for (std::thread& asker : askers) asker.join();
  return all;
}

}  // namespace

absl::Status TakeOver(const Invocation& invocation, const model::ClusterView& view,
                      const std::string& app, bool remove) {
  const auto tls = TlsToHosts(invocation);
  // Who can't ask hosts may store applications all the same.
  if (!tls.ok()) return absl::OkStatus();
  std::vector<std::string> places;
  for (const Found& one : AskAll(*tls, view, app, remove)) {
    // An agent of an earlier version knows of no such containers.
    if (absl::IsUnimplemented(one.containers.status())) continue;
    if (!one.containers.ok()) {
      return client::WithOutcome(one.containers.status(), client::Outcome::kFailed);
    }
    if (one.containers->empty()) continue;
    places.push_back(absl::StrCat(absl::StrJoin(*one.containers, ", "), " on ", one.host.name));
  }
  if (places.empty()) return absl::OkStatus();
  const std::string all = absl::StrJoin(places, "; ");
  if (remove) {
    invocation.err() << "taken over from Docker Compose: " << all << "\n";
    return absl::OkStatus();
  }
  return client::WithOutcome(
      absl::FailedPreconditionError(absl::StrCat(
          app, " runs under Docker Compose: ", all,
          ". `kvctl up --take-over` replaces these containers; their volumes stay in use")),
      client::Outcome::kFailed);
}

}  // namespace keelson::kvctl
