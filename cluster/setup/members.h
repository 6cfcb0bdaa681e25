// Brings the members of the store in line with the machines. It keeps no state of its own: the
// member list and the machines' facts show which step is next.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/setup/store.h"

namespace keelson::setup {

class Members {
 public:
  // Chooses the members among the machines that are not leaving, and changes nothing.
  static absl::StatusOr<Members> Plan(const Context& context, const client::Client& client,
                                      Fleet& fleet);

  bool Includes(const Machine& machine) const { return chosen_.contains(machine.place.name); }
  // Of the chosen members.
  std::vector<std::string> endpoints() const;

  // Removes the members that are down and not needed, and adds the chosen ones as learners, one at
  // a time. Each votes once it has caught up.
  absl::Status Grow(const client::Client& client);
  // Removes the other members. REQUIRES: the agents and `client` use endpoints().
  absl::Status Shrink(const client::Client& client);

 private:
  using MemberList = std::vector<client::Member>;

  Members(const Context& context, Fleet& fleet) : context_(context), fleet_(fleet) {}
  absl::Status Add(const client::Client& client, Machine& machine);
  absl::StatusOr<const Machine*> FindSource() const;
  // Writes the settings and the secret, which `source` provides.
  absl::Status Configure(const Machine& machine, const Machine& source,
                         const std::function<absl::StatusOr<MemberList>()>& list_members) const;
  // Gives a voter that is down the files that it has lost. Its data stays.
  absl::Status Repair(const client::Client& client, const Machine& machine) const;
  absl::Status Promote(const client::Client& client, const Machine& machine) const;
  absl::Status Remove(const client::Client& client, Machine& machine) const;

  const Context& context_;
  Fleet& fleet_;
  std::set<std::string> chosen_;
  std::set<std::string> voting_;   // Voters with their data.
  std::set<std::string> healthy_;  // Those of them that serve.
};

}  // namespace keelson::setup
