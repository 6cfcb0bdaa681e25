// The calls of one kvctl process to the members of one site. An endpoint is the name of a member.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kvctl/follow/seams.h"
#include "tests/sim/standby/kvctl_process.h"
#include "tests/sim/standby/site.h"

namespace keelson::sim {

class SiteLink final : public kvctl::follow::Link {
 public:
  SiteLink(KvctlProcess& process, Site& site) : process_(process), site_(site) {}

  // Begins with a random member.
  std::vector<std::string> DrawEndpoints() const;

  kvctl::follow::Pending<std::string> Start(const std::string& endpoint, const std::string& method,
                                            std::string request, absl::Duration timeout) override;
  std::unique_ptr<kvctl::follow::Stream> Open(const std::string& endpoint,
                                              const std::string& method) override;

 private:
  KvctlProcess& process_;
  Site& site_;
};

}  // namespace keelson::sim
