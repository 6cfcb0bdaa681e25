#include "cluster/recovery/target_agent.h"

#include <utility>

#include "cluster/targets/probe.h"
#include "cluster/targets/records.h"

namespace keelson::recovery {

TargetAgent::TargetAgent(const Parts& parts, Options options)
    : parts_(parts), options_(std::move(options)), loop_(parts.client), workers_(loop_) {}

void TargetAgent::Start() {
  scope_.Spawn(WatchTests());
  scope_.Spawn(FollowSchedule());
}

agent::Background TargetAgent::WatchTests() {
  const auto is_over = [this](const std::string& id) {
    return view().records().Find<model::TargetTest>({id}) == nullptr;
  };
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
    if (!parts_.host.cache().is_complete()) continue;
    std::erase_if(tests_, is_over);
    for (const auto& [key, test] : view().records().Of<model::TargetTest>()) {
      if (test.creator.value_or(options_.host) == options_.host && tests_.insert(key.name).second) {
        scope_.Spawn(Test(key.name, test));
      }
    }
    for (const auto& [key, result] : view().records().Of<model::TargetTestResult>()) {
      if (key.scope != options_.host || !is_over(key.name)) continue;
      agent::Detach(parts_.client.kv().DeleteAsync(
          client::KeyRange::Key(model::KeyFor<model::TargetTestResult>(key))));
    }
  }
}

agent::Background TargetAgent::Test(std::string id, model::TargetTest test) {
  const auto run = [this, id, test] {
    const client::Kv kv = parts_.client.kv();
    const model::RecordName name{id, options_.host};
    absl::Status begun = targets::PutRecord(kv, name, model::TargetTestResult());
    if (!begun.ok()) return begun;
    return targets::PutRecord(kv, name, targets::RunTest(kv, test, options_.data_directory));
  };
  KEELSON_AWAIT_RESULT(reported, workers_.Run(run));
  if (!reported.ok()) tests_.erase(id);
}

agent::Background TargetAgent::FollowSchedule() {
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
    leads_ = parts_.host.scheduler_fence().has_value();
    if (!leads_ || !parts_.host.cache().is_complete() || !CheckNoRecovery(view()).ok()) continue;
    for (auto& [target, plan] : PlanBackups(view())) {
      if (plan.IsDue(options_.now()) && saving_.insert(target).second) {
        scope_.Spawn(BackUp(target, std::move(plan)));
      }
    }
  }
}

agent::Background TargetAgent::BackUp(std::string target, BackupPlan plan) {
  const model::Millis start = options_.now();
  ClusterBackup backup{target, plan, options_.data_directory + "/cluster-backups/" + target};
  backup.control.cancelled = [this] { return !leads_; };
  const auto run = [this, backup]() -> absl::StatusOr<ClusterBackupResult> {
    return BackUpCluster(parts_.client, parts_.peers, backup);
  };
  KEELSON_AWAIT_RESULT(result, workers_.Run(run));
  if (result.ok() && leads_) {
    const JsonObject fields = JsonObject().Text("target", target);
    if (result->status.ok()) {
      options_.log.Info("backed up the store and the releases", fields);
    } else {
      options_.log.Warn("can't back up the store and the releases", result->status, fields);
    }
    const std::string key = model::KeyFor<model::StoreBackupStatus>({target});
    const auto status =
        plan.After(start, options_.now(), result->has_store, result->status, result->loss);
    KEELSON_AWAIT_RESULT(put, parts_.client.kv().PutAsync(key, model::EncodeText(status)));
    // Until the view has the status, the backup still looks due. A full store refuses the status.
    for (int i = 0; i < 600 && (!put.ok() || view().revision() < put->header.revision); ++i) {
      KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(100)));
    }
  }
  saving_.erase(target);
}

}  // namespace keelson::recovery
