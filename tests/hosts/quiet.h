// What the cluster has to look like once nothing has gone wrong for a while.
#pragma once

#include <string>

#include "tests/hosts/host_faults.h"
#include "tests/hosts/rules.h"

namespace keelson::sim {

class Quiet {
 public:
  // Both outlive it.
  Quiet(const Rules& rules, const HostFaults::Hosts& hosts) : rules_(rules), hosts_(hosts) {}

  // What is not yet as people want it; "": nothing.
  std::string Trouble() const;

 private:
  std::string TroubleOf(const model::AppId& id, const model::AppView& view) const;
  std::string TroubleOf(const SimHost& host) const;
  // The networks named APP_lan all ask for the same subnet, which a host can have only once.
  bool OthersHoldSubnetEverywhere(const std::string& app) const;
  // Containers of a service that run, of that image.
  int64_t Running(const std::string& app, const std::string& service,
                  const std::string& image) const;

  const Rules& rules_;
  const HostFaults::Hosts& hosts_;
};

}  // namespace keelson::sim
