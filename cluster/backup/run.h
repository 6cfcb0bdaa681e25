// The scheduler leader's work on one request: its lease, its orders and its fenced writes.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/keelson/client.h"
#include "cluster/agent/agent_log.h"
#include "cluster/backup/work.h"

namespace keelson::backup {

struct Leader {  // The references outlive its users.
  const client::Client& client;
  const model::ClusterView& view;
  Work& work;
  // The create revision of the election key, while this host leads and trusts its view.
  std::function<std::optional<int64_t>()> fence = {};
  std::function<model::Millis()> now = {};
  agent::AgentLog log = {};
};

// FailedPrecondition unless the host is live and has the programs for backups.
absl::Status CheckHost(const model::ClusterView& view, const std::string& host);

// By host: the orders of the application's backup in progress, which a new leader can adopt.
using HostOrders = std::map<std::string, model::BackupOrder>;
HostOrders OrdersOfBackup(const model::ClusterView& view, const model::AppId& app);

// Loop thread only. It outlives its futures.
class Run {
 public:
  // A scheduled run has no `name`. REQUIRES: this host leads.
  Run(const Leader& leader, model::AppId app, std::optional<std::string> name,
      model::BackupRequest request);

  // Adopts the lease and the orders of a former leader's backup, if this run continues that.
  Future<Done> Begin();
  // Withdraws the orders, stores the outcome, and yields once the view has the run's writes.
  Future<Done> End(absl::Status outcome);

  // Waits for a moment. Cancelled if the user or the leadership has gone.
  Future<Done> Poll();
  // Aborted if a condition of `txn` does not hold, or if another host leads.
  Future<Done> Commit(client::Txn txn);
  Future<Done> PutOnLease(std::string key, std::string value);
  Future<Done> Delete(std::string key);
  Future<Done> SaveStatus();
  Future<Done> Report(std::string step);
  // Yields the host's report once the order has succeeded.
  Future<model::BackupReport> Order(std::string host, model::BackupOrder order);
  Future<Done> WithdrawOrders();
  // Tells the user, and `kvctl doctor` once the status is saved.
  void NoteLoss(const std::string& what);

  bool leads() const { return leader_.fence() == fence_; }
  bool view_is_current() const { return view().revision() >= written_; }

  const Leader& leader() const { return leader_; }
  const model::ClusterView& view() const { return leader_.view; }
  const model::AppId& app() const { return app_; }
  const std::optional<std::string>& name() const { return name_; }
  int64_t id() const { return lease_->id(); }
  const std::string& target() const { return target_; }
  const HostOrders& adopted() const { return adopted_; }
  // These three are copies from the start of the run.
  const std::optional<model::ApplicationSpec>& application() const { return application_; }
  const model::BackupCoverage& coverage() const { return coverage_; }
  const std::optional<int64_t>& release() const { return release_; }
  model::BackupRequest& request() { return request_; }
  model::BackupStatus& status() { return status_; }

 private:
  Future<Done> SaveRequest();
  Future<model::BackupReport> AwaitReport(std::string host, model::BackupOrder order);
  bool is_left_to_successor() const {
    return request_.kind == model::BackupRequest::Kind::kBackup && !leads();
  }

  const Leader& leader_;
  const client::EventLoop loop_;
  const int64_t fence_;
  const model::AppId app_;
  const std::optional<std::string> name_;
  model::BackupRequest request_;
  std::optional<model::ApplicationSpec> application_;
  std::optional<int64_t> release_;
  model::BackupCoverage coverage_;
  model::BackupStatus status_;
  std::string target_;
  std::unique_ptr<client::LeaseKeeper> lease_;
  HostOrders adopted_;
  std::set<std::string> orders_;  // Their keys.
  int64_t steps_ = 0;
  int64_t written_ = 0;  // The revision of the last put.
};

}  // namespace keelson::backup
