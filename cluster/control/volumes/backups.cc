#include "cluster/control/volumes/backups.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/control/deploy/one_offs.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/codec.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

absl::Status CheckBackupLeader(const model::ClusterView& view) {
  const auto host = view.hosts().find(view.scheduler().value_or(""));
  if (host == view.hosts().end() || !host->second.info ||
      host->second.info->features.contains(model::kBackupsFeature))
    return absl::OkStatus();
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      "the scheduler leader ", host->first, " is too old for backups; upgrade the managers")));
}

// An older agent could not read such a request.
Future<Done> CheckFileRestores(const Context& context, AppId app) {
  KEELSON_AWAIT_VALUE(view, ReadAppView(context, app));
  for (const auto& [name, host] : view.hosts()) {
    if (!host.live || !host.info || host.info->features.contains(model::kFileRestoreFeature))
      continue;
    co_return Refused(absl::FailedPreconditionError(
        absl::StrCat("the agent of ", name, " is too old to restore a single file; upgrade it")));
  }
  co_return Done();
}

Future<model::BackupRequest> AwaitBackupRequest(const Context& context, AppId app, std::string name,
                                                BackupProgress progress) {
  using State = model::BackupRequest::State;
  // The scheduler needs a moment to begin any request.
  const model::Millis queued_at = context.now() + 2000;
  const model::BackupRequest* request = nullptr;
  const auto finished = [&](const model::ClusterView& view) -> absl::StatusOr<GoalState> {
    request = view.records().Find<model::BackupRequest>({name, app.str()});
    if (request == nullptr)
      return client::WithOutcome(absl::UnavailableError("the request has expired"),
                                 client::Outcome::kUnknown);
    if (request->state > State::kRunning) return Reached();
    KEELSON_TRY(CheckBackupLeader(view));
    std::string message = request->message;
    if (request->state == State::kWaiting && context.now() >= queued_at)
      message = view.scheduler() ? "waiting for another backup, restore or drill"
                                 : "waiting for a scheduler";
    if (progress && !message.empty()) progress(message, request->bytes);
    return UnderWay();
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(finished));
  co_return *request;
}

Future<model::BackupRequest> WithWarningsOfRestore(const Context& context, AppId app,
                                                   model::BackupRequest restore) {
  KEELSON_AWAIT_RESULT(view, ReadAppView(context, app));
  if (!view.ok()) {  // The outcome of the restore matters more than this error.
    restore.notes.push_back(absl::StrCat(
        "Warning: could not check whether the restored data lacks what a migration has done: ",
        view.status().message(), ". `kvctl restart -p ", app.str(), " SERVICE` runs one again."));
    co_return std::move(restore);
  }
  std::vector<model::BackupResult> restored = restore.results;
  for (model::BackupResult& one : restored) {
    if (restore.from) one.backup.time = 0;  // No service of this application has run on that data.
  }
  for (std::string& warning : WarnOfUndoneOneOffs(*view, app, restored))
    restore.notes.push_back(std::move(warning));
  co_return std::move(restore);
}

}  // namespace

Future<model::BackupRequest> RunBackupRequest(const Context& context, AppId app,
                                              model::BackupRequest request,
                                              BackupProgress progress) {
  constexpr int64_t kLeaseSeconds = 20;
  if (request.from == app) request.from.reset();
  if (request.path) KEELSON_AWAIT_OK(CheckFileRestores(context, app));
  const client::Leases leases = context.client.leases();
  KEELSON_AWAIT_VALUE(lease, leases.GrantAsync(kLeaseSeconds));
  const auto keeper = leases.KeepAlive(lease);
  const model::Millis began = context.now();
  const std::string name = absl::StrCat(began, "-", absl::Hex(context.random()));
  const std::string key = model::KeyFor<model::BackupRequest>({name, app.str()});
  client::Txn txn;
  txn.Then(client::Op::Put(key, model::EncodeText(request), {.lease = lease.id}));
  if (request.from) {
    txn.Then(client::Op::Put(
        model::KeyFor(model::BackupRequest::kConsentKeys, {name, request.from->str()}), app.str(),
        {.lease = lease.id}));
  }
  KEELSON_AWAIT_RESULT(written, context.client.kv().CommitAsync(txn));
  if (absl::IsPermissionDenied(written.status())) {
    co_return Refused(absl::PermissionDeniedError(
        absl::StrCat("permission denied: this needs `kvctl role grant-app ROLE APP deploy` for ",
                     app.str(), request.from ? " and " + request.from->str() : "")));
  }
  if (!written.ok()) co_return written.status();
  KEELSON_AWAIT_RESULT(finished, AwaitBackupRequest(context, app, name, std::move(progress)));
  // A cancelled coroutine cancels what it awaits, but not a promise.
  const client::Promise<Done> revoked{client::EventLoop(context.client)};
  leases.RevokeAsync(lease.id).Then([revoked](const auto&) { revoked.Set(Done()); });
  KEELSON_AWAIT(revoked.GetFuture());
  const bool has_restored = request.kind == model::BackupRequest::Kind::kRestore && finished.ok() &&
                            !finished->results.empty();
  if (!has_restored) co_return finished;
  KEELSON_AWAIT_RESULT(restore, WithWarningsOfRestore(context, app, *std::move(finished)));
  co_return restore;
}

absl::Status BackupOutcomeOf(const model::BackupRequest& finished) {
  if (finished.state == model::BackupRequest::State::kDone) return absl::OkStatus();
  if (finished.state == model::BackupRequest::State::kFailed)
    return Refused(absl::FailedPreconditionError(finished.message));
  return client::WithOutcome(absl::UnknownError(finished.message), client::Outcome::kUnknown);
}

absl::Status CheckBackups(const model::ClusterView& view,
                          const model::ApplicationSpec& application) {
  if (BackupSpecOf(application).value_or(model::BackupSpec()) == model::BackupSpec())
    return absl::OkStatus();
  model::BackupCoverage coverage = CoverageOf(view, application);
  if (coverage.target && view.records().Find<model::BackupTarget>({*coverage.target}) == nullptr) {
    coverage.errors.push_back(absl::StrCat("there is no backup target ", *coverage.target,
                                           "; an admin creates it with `kvctl backup-target add`"));
  }
  if (coverage.errors.empty()) return absl::OkStatus();
  return Refused(absl::FailedPreconditionError(absl::StrJoin(coverage.errors, "\n")));
}

std::map<std::string, std::optional<model::VolumeBackup>> BackupsOfLostData(
    const model::ClusterView& view, const AppId& app) {
  std::map<std::string, std::optional<model::VolumeBackup>> lost;
  const model::BackupCoverage coverage = CoverageOf(view, app);
  for (const auto& [name, volume] : coverage.volumes) {
    if (!volume.record || !(volume.rule || volume.newest)) continue;
    if (!view.IsLive(volume.record->host) || IsMissing(view, name, *volume.record))
      lost[name] = volume.newest;
  }
  return lost;
}

}  // namespace keelson::control
