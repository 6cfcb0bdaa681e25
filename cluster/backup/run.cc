#include "cluster/backup/run.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/leader/fence.h"
#include "cluster/backup/order_runner.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"

namespace keelson::backup {

using model::BackupRequest;

absl::Status CheckHost(const model::ClusterView& view, const std::string& host) {
  if (!view.IsLive(host) || !view.hosts().at(host).info)
    return absl::FailedPreconditionError(host +
                                         " is not a live host; `kvctl node ls` lists the hosts");
  const auto& features = view.hosts().at(host).info->features;
  const auto feature = features.find(model::kBackupsFeature);
  if (feature == features.end())
    return absl::FailedPreconditionError(
        absl::StrCat("the agent of ", host, " is too old for backups; upgrade it"));
  if (feature->second.ok) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(host, ": ", feature->second.message));
}

HostOrders OrdersOfBackup(const model::ClusterView& view, const model::AppId& app) {
  HostOrders orders;
  const auto* const status = view.records().Find<model::BackupStatus>({.scope = app.str()});
  if (status == nullptr || status->running.empty() || ActiveRelease(view, app) == nullptr)
    return orders;
  const auto target = CoverageOf(view, app).target;
  for (const auto& [name, order] : view.records().Of<model::BackupOrder>()) {
    if (name.name != app.str()) continue;
    // The orders of an earlier run may not have expired yet.
    if (order.kind != model::BackupOrder::Kind::kSave || order.volumes.empty() ||
        order.target != target || (!orders.empty() && orders.begin()->second.run != order.run))
      return {};
    orders[name.scope] = order;
  }
  return orders;
}

Run::Run(const Leader& leader, model::AppId app, std::optional<std::string> name,
         BackupRequest request)
    : leader_(leader),
      loop_(leader.client),
      fence_(leader.fence().value()),
      app_(std::move(app)),
      name_(std::move(name)),
      request_(std::move(request)),
      application_(std::exchange(request_.application, std::nullopt)) {
  if (const model::Release* const running = ActiveRelease(view(), app_)) {
    application_ = running->application;
    release_ = running->number;
  }
  // Only the key of the request proves for which application its user may act.
  if (application_) application_->name = app_;
  coverage_ = CoverageOf(view(), application_.value_or(model::ApplicationSpec{.name = app_}));
  const auto& records = view().records();
  const auto* const source =
      records.Find<model::BackupStatus>({.scope = request_.from.value_or(app_).str()});
  const bool uses_last_target =
      source != nullptr && (request_.from || !application_ || !coverage_.target);
  target_ =
      request_.target.value_or(uses_last_target ? source->target : coverage_.target.value_or(""));
  const auto* const own = records.Find<model::BackupStatus>({.scope = app_.str()});
  if (own != nullptr && own->target == target_) status_ = *own;
  status_.target = target_;
}

Future<Done> Run::Begin() {
  constexpr int64_t kLeaseSeconds = 30;  // It outlasts the election of another leader.
  const bool has_begun = std::exchange(request_.state, BackupRequest::State::kRunning) ==
                         BackupRequest::State::kRunning;
  if (has_begun && request_.kind == BackupRequest::Kind::kBackup)
    adopted_ = OrdersOfBackup(view(), app_);
  if (!adopted_.empty()) {
    lease_ = leader_.client.leases().KeepAlive(adopted_.begin()->second.run);
    co_return Done();
  }
  if (has_begun)
    co_return absl::UnknownError(
        "the scheduler leader changed meanwhile; `kvctl volume backups` and `kvctl ps` show the "
        "result");
  // A restore writes to the host paths that the application names.
  if (application_ && (request_.kind == BackupRequest::Kind::kRestore ||
                       request_.kind == BackupRequest::Kind::kRestoreFile)) {
    if (const auto breach = BreachOf(view().records(), app_, *application_))
      co_return absl::FailedPreconditionError(*breach);
  }
  if (target_.empty()) {
    co_return absl::FailedPreconditionError(
        absl::StrCat(request_.from.value_or(app_).str(),
                     " has no backup target; name one in `x-backup`, or run `kvctl backup-target "
                     "default NAME`"));
  }
  KEELSON_AWAIT_VALUE(granted, leader_.client.leases().GrantAsync(kLeaseSeconds));
  lease_ = leader_.client.leases().KeepAlive(granted);
  KEELSON_AWAIT_OK(SaveRequest());
  co_return Done();
}

Future<Done> Run::End(absl::Status outcome) {
  using State = BackupRequest::State;
  if (lease_ != nullptr && !is_left_to_successor())
    KEELSON_AWAIT(leader_.client.leases().RevokeAsync(id()));
  request_.state = outcome.ok() ? State::kDone : State::kFailed;
  if (absl::IsUnknown(outcome)) request_.state = State::kUnknown;
  request_.message = std::string(outcome.message());
  KEELSON_AWAIT_RESULT(saved, SaveRequest());
  while (!view_is_current() && leads()) KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(20)));
  co_return saved;
}

Future<Done> Run::Poll() {
  KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(100)));
  if (leads() && !adopted_.empty() && !lease_->Lost().ok())
    co_return absl::AbortedError("the scheduler leader changed meanwhile");
  if (!leads() || !lease_->Lost().ok())
    co_return absl::CancelledError("the scheduler leader lost the store");
  if (name_ && view().records().Find<BackupRequest>({*name_, app_.str()}) == nullptr)
    co_return absl::CancelledError("its user cancelled it");
  co_return Done();
}

Future<Done> Run::Commit(client::Txn txn) {
  KEELSON_AWAIT_VALUE(result,
                      leader_.client.kv().CommitAsync(agent::Fenced(std::move(txn), fence_)));
  if (!result.succeeded) co_return absl::AbortedError("the cluster changed meanwhile; try again");
  written_ = result.header.revision;
  co_return Done();
}

Future<Done> Run::PutOnLease(std::string key, std::string value) {
  return Commit(
      client::Txn().Then(client::Op::Put(std::move(key), std::move(value), {.lease = id()})));
}

Future<Done> Run::Delete(std::string key) {
  client::Txn txn;
  txn.If(client::Compare::Lease(key).Equals(id()))
      .Then(client::Op::Delete(client::KeyRange::Key(key)));
  KEELSON_AWAIT_OK(leader_.client.kv().CommitAsync(txn));
  co_return Done();
}

Future<Done> Run::WithdrawOrders() {
  if (is_left_to_successor()) co_return Done();
  for (const std::string& key : orders_) KEELSON_AWAIT_OK(Delete(key));
  co_return Done();
}

void Run::NoteLoss(const std::string& what) {
  status_.loss = {.time = leader_.now(), .error = what};
  request_.notes.push_back("warning: " + what);
}

Future<Done> Run::SaveStatus() {
  const std::string key = model::KeyFor<model::BackupStatus>({.scope = app_.str()});
  return Commit(client::Txn().Then(client::Op::Put(key, model::EncodeText(status_))));
}

Future<Done> Run::SaveRequest() {
  if (!name_) return loop_.Sleep(absl::ZeroDuration());
  // With `ignore_lease`, the write fails if the user has deleted the key.
  const std::string key = model::KeyFor<BackupRequest>({*name_, app_.str()});
  return Commit(client::Txn().Then(
      client::Op::Put(key, model::EncodeText(request_), {.ignore_lease = true})));
}

Future<Done> Run::Report(std::string step) {
  request_.message = std::move(step);
  request_.bytes = 0;
  return SaveRequest();
}

Future<model::BackupReport> Run::Order(std::string host, model::BackupOrder order) {
  constexpr size_t kMaxOutput = 600;
  const std::string key = model::KeyFor<model::BackupOrder>({app_.str(), host});
  orders_.insert(key);
  if (adopted_.contains(host)) {
    KEELSON_AWAIT_RESULT(continued, AwaitReport(host, adopted_.at(host)));
    co_return continued;
  }
  if (absl::Status usable = CheckHost(view(), host); !usable.ok()) co_return usable;
  KEELSON_AWAIT_OK(Poll());
  order.run = id();
  order.step = ++steps_;
  order.target = target_;
  order.repository = request_.from.value_or(app_);
  order.pad = absl::Base64Escape(leader_.work.RandomBytes(kMaxOutput));
  KEELSON_AWAIT_OK(PutOnLease(key, model::EncodeText(order)));
  KEELSON_AWAIT_RESULT(report, AwaitReport(host, std::move(order)));
  co_return report;
}

Future<model::BackupReport> Run::AwaitReport(std::string host, model::BackupOrder order) {
  constexpr absl::Duration kTimeout = absl::Hours(24);
  const model::RecordName record{app_.str(), host};
  for (auto deadline = loop_.Now() + kTimeout; loop_.Now() < deadline;) {
    KEELSON_AWAIT_OK(Poll());
    if (!view().IsLive(host)) co_return absl::UnavailableError(host + " was lost meanwhile");
    const auto* const report = view().records().Find<model::BackupReport>(record);
    if (report == nullptr || report->run != order.run || report->step != order.step) continue;
    if (report->loss) NoteLoss(*report->loss);
    if (report->error) {
      std::string output;
      absl::Base64Unescape(report->output, &output);
      co_return absl::FailedPreconditionError(absl::StrCat(
          host, ": ", *report->error, output.empty() ? "" : "\n", WithPad(output, order.pad)));
    }
    if (report->finished) co_return *report;
    if (std::exchange(request_.bytes, report->bytes) == report->bytes) continue;
    deadline = loop_.Now() + kTimeout;
    KEELSON_AWAIT(SaveRequest());
  }
  co_return absl::DeadlineExceededError(host + " has made no progress for 24 hours");
}

}  // namespace keelson::backup
