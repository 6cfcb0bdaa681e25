// The scheduler leader's duties for the registry: checks of outside programs, and the exports.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/discovery/derived_keys.h"
#include "cluster/discovery/health_checks.h"

namespace keelson::discovery {

// Loop thread only. It lives as long as the loop runs anything.
class RegistryKeeper {
 public:
  RegistryKeeper(agent::LeaderContext context, Probe probe)
      : context_(std::move(context)),
        checks_(client::EventLoop(context_.client), std::move(probe), [this] { Reconcile(); }) {}

  // Call it after each change of the view, and every second.
  void Reconcile();

 private:
  void ReconcileChecks();
  void ReconcileExports();

  const agent::LeaderContext context_;
  HealthChecks checks_;
  std::optional<int64_t> fence_;
  std::optional<DerivedKeys> results_;
  int64_t setting_revision_ = 0;
  std::map<std::string, DerivedKeys> exports_;  // By layout.
};

}  // namespace keelson::discovery
