// Runs the health checks of some instances, each at its interval.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cluster/agent/background.h"
#include "cluster/model/registry_records.h"

namespace keelson::discovery {

// Runs the check of a registration once.
using Probe = std::function<client::Future<client::Done>(const model::Registration&)>;

// Loop thread only.
class HealthChecks {
 public:
  // `changed` runs after a result has changed.
  HealthChecks(client::EventLoop loop, Probe probe, std::function<void()> changed)
      : loop_(std::move(loop)), probe_(std::move(probe)), changed_(std::move(changed)) {}

  // Checks exactly these instances, by any unique name. REQUIRES: each has a check.
  void Set(const std::map<std::string, model::Registration>& instances);

  // Returns nothing before the first result.
  std::optional<model::CheckResult> ResultOf(const std::string& name) const;

 private:
  struct Check {
    model::Registration instance;
    std::optional<model::CheckResult> result;
    agent::Scope scope;
  };
  agent::Background Run(Check& check);

  const client::EventLoop loop_;
  const Probe probe_;
  const std::function<void()> changed_;
  std::map<std::string, Check> checks_;
};

}  // namespace keelson::discovery
