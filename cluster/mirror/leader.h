// Writes the decisions of cluster/mirror/controllers while this agent is the scheduler leader.
// Unlike the scheduler's other writes, each one compares the records from which it was decided.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/mirror/context.h"
#include "cluster/mirror/controllers/controller.h"

namespace keelson::mirror {

// Loop thread only.
class Leader {
 public:
  explicit Leader(const Context& context) : context_(context) {}

  void Start();

 private:
  struct Write {
    client::Txn txn = {};
    JsonObject log = {};
  };

  Background Reconcile(const agent::Leadership& leader);
  mirror::Situation CurrentSituation();
  static void AddVolumeWrites(const Situation& situation, std::vector<Write>& writes);
  std::vector<Write> Decide();
  client::Txn TxnOf(const std::string& name, const std::optional<model::Mirror>& next) const;

  const Context& context_;
  std::map<std::string, client::EventLoop::Instant> lost_since_;
  // By mirror and epoch.
  std::map<std::pair<std::string, int64_t>, client::EventLoop::Instant> apart_since_;
  agent::Scope scope_;
};

}  // namespace keelson::mirror
