// Which host a container goes to: filters first, then the best of those that are left. What makes
// one better than another is in host_table.h.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/schedule/claim_index.h"
#include "cluster/schedule/ports.h"
#include "cluster/schedule/priorities.h"
#include "cluster/schedule/service.h"
#include "cluster/schedule/socket_readers.h"
#include "cluster/schedule/usage_index.h"
#include "cluster/schedule/volume_index.h"

namespace keelson::schedule {

// One thread at a time.
class Placement {
 public:
  // `view` outlives it. If that changes, Refresh() has to run before the next question.
  explicit Placement(const model::ClusterView& view);

  struct Choice {
    std::optional<std::string> host = {};  // Absent if none fits.
    std::string reason = {};               // why this one, or why none
  };

  // The containers that a new one is to replace: they end before it needs their host ports.
  using Replaced = std::vector<model::TaskId>;

  // For one container of `service` of `app`. `avoid`: hosts where it failed lately, taken if there
  // is no other; `must`: the only host, if set.
  Choice Choose(const model::AppId& app, const Service& service, const std::set<std::string>& avoid,
                const std::optional<std::string>& must, const Replaced& replaced = {});

  // For each host what keeps it from having one more container of `service`; "": nothing does.
  std::map<std::string, std::string> Explain(const model::AppId& app, const Service& service) const;

  // The hosts on which a global service has its containers, in the order of their names.
  std::vector<std::string> AllThatFit(const model::AppId& app, const Service& service);

  // By number, the hosts that may have one more container of `service` if there is room.
  std::vector<bool> Open(const model::AppId& app, const Service& service,
                         const Replaced& replaced = {});

  // Counts a container that was placed just now. A service that reserves nothing counts with what
  // its containers were measured to use.
  void Add(const std::string& host, const model::AppId& app, const Service& service);

  // Counts a container as gone that will go.
  void Remove(const model::TaskId& name) { usage_.Remove(name); }

  // Learns what changed in the view, and forgets what was added since.
  void Refresh();

  const UsageIndex& usage() const { return usage_; }
  const Priorities& priorities() const { return priorities_; }
  const SocketReaders& socket_readers() const { return socket_readers_; }
  const VolumeIndex& volumes() const { return volumes_; }
  VolumeIndex& volumes() { return volumes_; }
  PortOwners& ports() { return ports_; }
  ClaimIndex& claims() { return claims_; }

  // As long as this is the same, so are all answers.
  uint64_t version() const {
    return usage_.version() + volumes_.version() + ports_.version() + claims_.version() +
           app_changes_;
  }
  // Grows with each question whose answer depends on other applications, too.
  uint64_t questions() const { return questions_; }
  // For such a question that volumes(), ports() or claims() have answered.
  void CountQuestion() { ++questions_; }

 private:
  using Penalties = HostTable::Penalties;
  struct Eligible {  // which hosts may have services of one kind
    Service service = {};
    Penalties penalties = {};
    Penalties reserving = {};  // the same with scarce_, for services that reserve room
  };

  // Returns whether there are others than before.
  bool ReadLabelDemands();
  void FindScarceHosts();
  Eligible& EligibleFor(const Service& service);
  // All that speaks against hosts but want of room. Valid until the next call.
  Penalties& PenaltiesFor(const model::AppId& app, const Service& service,
                          const std::set<std::string>& avoid, const Replaced& replaced);
  std::string Objection(size_t host, const model::AppId& app, const Service& service,
                        const Replaced& replaced) const;
  std::string PortObjection(size_t host, const Service& service, const Replaced& replaced) const;
  std::string WhyThis(const HostTable::Best& best, const model::AppId& app, const Service& service,
                      const Penalties& penalties) const;
  std::string WhyNone(const model::AppId& app, const Service& service,
                      const std::optional<std::string>& must, const Replaced& replaced,
                      const Penalties& penalties) const;

  UsageIndex usage_;
  Priorities priorities_;
  SocketReaders socket_readers_;
  VolumeIndex volumes_;
  PortOwners ports_;
  ClaimIndex claims_;
  std::map<std::string, Eligible> eligible_;  // by EligibilityOf()
  // By constraint: labels that containers ask for, and which hosts have them.
  std::map<std::string, std::vector<bool>> label_demands_;
  // Hosts with such a label that most hosts don't have; empty if there are none.
  Penalties scarce_;
  Penalties penalties_;  // of the last question: its memory is used again
  uint64_t questions_ = 0;
  uint64_t app_changes_ = 0;  // of priorities and of socket readers
};

}  // namespace keelson::schedule
