// The user of one application. Through cluster/control, it deploys good and broken releases,
// scales, stops, starts, rolls back and removes the application, and deploys it again.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "client/keelson/client.h"
#include "cluster/control/context.h"
#include "tests/hosts/agent_loop.h"
#include "tests/hosts/data_rules.h"
#include "tests/hosts/rules.h"

namespace keelson::sim {

// The context of a user on `client`. Both arguments outlive it.
control::Context UserContext(SimCluster& cluster, const client::Client& client);

class Person {
 public:
  enum class Kind {
    kPlain,
    // The application has a network with a subnet of its own. A host can have only one such
    // network, and all containers of the application must run there.
    kTogether,
    // It has a database on a named volume, a service whose image has a volume, and at times a port
    // that other applications want, too.
    kStateful,
  };
  Person(SimCluster& cluster, const Rules& rules, DataRules& data, std::string app, Kind kind);
  void Start() { ScheduleNext(); }
  void Stop() { stopped_ = true; }
  // After a restore of the store: confirms the desired state that the backup had.
  void Confirm();
  uint64_t orders() const { return orders_; }

 private:
  void ScheduleNext();
  void Next();
  model::ApplicationSpec RandomSpec();
  void AddStatefulServices(model::ApplicationSpec& spec);
  bool WaitsForRows() const;
  void Up();
  // Counts the request, and schedules the next one when it has ended.
  template <typename Result>
  void Track(const std::string& what, client::Future<Result> request);
  // Null if the application is not deployed.
  const model::DesiredState* Desired() const;

  SimCluster& cluster_;
  const Rules& rules_;
  DataRules& data_;
  const model::AppId app_;
  const std::shared_ptr<AgentLoop> loop_;
  const client::Client client_;
  const control::Context context_;
  const Kind kind_;
  uint64_t orders_ = 0;
  bool stopped_ = false;
};

}  // namespace keelson::sim
