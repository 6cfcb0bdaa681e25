// Replaces one package at a time in a cluster that serves, for upgrades and rollbacks.
#pragma once

#include <string>
#include <vector>

#include "cluster/setup/store.h"

namespace keelson::setup {

class Replacer {
 public:
  // Logs in to the destinations, or to the machines of the inventory if there are none.
  static absl::StatusOr<Replacer> Open(const Context& context, const client::Client& client,
                                       const std::vector<Destination>& destinations);

  // Broken machines come first, because the replacement may be their repair.
  const Fleet& fleet() const { return fleet_; }

  // Refuses to restart a running member while another one is not healthy.
  absl::Status CheckMayRestart(const Machine& machine, const std::string& package) const;
  // Calls `install`, and starts the installed program. Waits for it, and for the applications that
  // were ready at Open. A host keeps its lease without an agent, for a limited time or until
  // Finish.
  absl::Status Replace(const Machine& machine, const std::string& package,
                       const std::string& version,
                       const std::function<absl::Status()>& install) const;
  void Finish(const Machine& machine, const std::string& package) const;

 private:
  Replacer(const Context& context, const client::Client& client)
      : context_(context), client_(client) {}
  const client::Member* MemberOf(const Machine& machine) const;
  bool IsHost(const Machine& machine) const { return before_.hosts().contains(machine.place.name); }
  absl::Status Identify(Machine& machine) const;
  void WarnOfOthers() const;
  void PutBrokenFirst();
  void HoldLease(const Machine& machine) const;
  absl::Status AwaitStable(const Machine& machine, const std::string& unit,
                           const std::function<absl::Status()>& check) const;
  absl::Status CheckAgent(const std::string& host, const std::string& version) const;

  const Context& context_;
  const client::Client& client_;
  Fleet fleet_;
  std::vector<client::Member> members_;
  model::ClusterView before_;
};

}  // namespace keelson::setup
