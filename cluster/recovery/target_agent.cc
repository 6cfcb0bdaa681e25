#include "cluster/recovery/target_agent.h"

#include <utility>

#include "cluster/targets/probe.h"
#include "cluster/targets/records.h"

namespace keelson::recovery {

TargetAgent::TargetAgent(const agent::LeaderContext& context, api::HostClient& peers,
                         Options options)
    : context_(context),
      peers_(peers),
      options_(std::move(options)),
      workers_(client::EventLoop(context.client)) {}

void TargetAgent::Start() {
  scope_.Spawn(WatchTests());
  scope_.Spawn(RunDuty(context_, absl::Seconds(1),
                       std::bind_front(&TargetAgent::StartDueBackups, this),
                       [this] { leads_ = false; }));
}

agent::Background TargetAgent::WatchTests() {
  const auto is_over = [this](const std::string& id) {
    return view().records().Find<model::TargetTest>({id}) == nullptr;
  };
  while (true) {
    KEELSON_AWAIT(context_.Sleep(absl::Seconds(1)));
    if (!context_.cache.is_complete()) continue;
    std::erase_if(tests_, is_over);
    for (const auto& [key, test] : view().records().Of<model::TargetTest>()) {
      if (test.creator.value_or(options_.host) == options_.host && tests_.insert(key.name).second) {
        scope_.Spawn(Test(key.name, test));
      }
    }
    for (const auto& [key, result] : view().records().Of<model::TargetTestResult>()) {
      if (key.scope != options_.host || !is_over(key.name)) continue;
      agent::Detach(context_.client.kv().DeleteAsync(
          client::KeyRange::Key(model::KeyFor<model::TargetTestResult>(key))));
    }
  }
}

agent::Background TargetAgent::Test(std::string id, model::TargetTest test) {
  const auto run = [this, id, test] {
    const client::Kv kv = context_.client.kv();
    const model::RecordName name{id, options_.host};
    absl::Status begun = targets::PutRecord(kv, name, model::TargetTestResult());
    if (!begun.ok()) return begun;
    return targets::PutRecord(kv, name, targets::RunTest(kv, test, options_.data_directory));
  };
  KEELSON_AWAIT_RESULT(reported, workers_.Run(run));
  if (!reported.ok()) tests_.erase(id);
}

agent::Background TargetAgent::StartDueBackups(const agent::Leadership& leader) {
  leads_ = true;
  if (!CheckNoRecovery(view()).ok()) co_return;
  for (auto& [target, plan] : PlanBackups(view())) {
    if (plan.IsDue(context_.now()) && saving_.insert(target).second) {
      scope_.Spawn(BackUp(leader, target, std::move(plan)));
    }
  }
}

agent::Background TargetAgent::BackUp(agent::Leadership leader, std::string target,
                                      BackupPlan plan) {
  const model::Millis start = context_.now();
  ClusterBackup backup{target, plan, options_.data_directory + "/cluster-backups/" + target};
  backup.control.cancelled = [this] { return !leads_; };
  const auto run = [this, backup]() -> absl::StatusOr<ClusterBackupResult> {
    return BackUpCluster(context_.client, peers_, backup);
  };
  KEELSON_AWAIT_RESULT(result, workers_.Run(run));
  if (result.ok() && leads_) {
    const JsonObject fields = JsonObject().Text("target", target);
    if (result->status.ok()) {
      context_.log.Info("backed up the store and the releases", fields);
    } else {
      context_.log.Warn("can't back up the store and the releases", result->status, fields);
    }
    const std::string key = model::KeyFor<model::StoreBackupStatus>({target});
    const auto status =
        plan.After(start, context_.now(), result->has_store, result->status, result->loss);
    KEELSON_AWAIT_RESULT(
        put, leader.Commit(client::Txn().Then(client::Op::Put(key, model::EncodeText(status)))));
    // Until the view has the status, the backup still looks due. A full store refuses the status.
    for (int i = 0;
         i < 600 && leader.holds() && (!put.ok() || view().revision() < put->header.revision);
         ++i) {
      KEELSON_AWAIT(context_.Sleep(absl::Milliseconds(100)));
    }
  }
  saving_.erase(target);
}

}  // namespace keelson::recovery
