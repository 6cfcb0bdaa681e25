// Checks the modes of both sites after every turn of a member, and keeps Site::record current.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "tests/sim/standby/site.h"

namespace keelson::sim {

// The TTL of each lease in the member's store.
std::map<int64_t, int64_t> LeasesOf(SimMember& member);

class ModeRules {
 public:
  ModeRules(Site& first, Site& second);

  Site& SiteOf(const SimMember& member) const;
  // A command has reported that `site` accepts writes. It must do so until the next call.
  // Null means that no command has reported a side.
  void ExpectPrimary(const Site* site);
  bool expects_primary() const { return expected_primary_ != nullptr; }

 private:
  // What a site had when it was fenced.
  struct Frozen {
    int64_t revision = 0;
    std::map<int64_t, int64_t> leases;
  };

  void OnTurn(Site& site, Site& other, SimMember& member);
  void CheckFrozen(const Site& site, uint64_t epoch, SimMember& member);
  void CheckTransition(const Site& site, const Site& other, SimMember& member);
  void CheckEqual(const Site& source, SimMember& member);

  Site& first_;
  Site& second_;
  const Site* expected_primary_ = nullptr;
  std::map<std::pair<std::string, uint64_t>, Frozen> frozen_;  // by site and epoch
};

}  // namespace keelson::sim
