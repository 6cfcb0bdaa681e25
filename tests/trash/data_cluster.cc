#include "tests/trash/data_cluster.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/volumes/backups.h"
#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/moves.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/model/codec.h"
#include "cluster/schedule/move_plan.h"
#include "tests/trash/sim_transfers.h"

namespace keelson::sim {

DataCluster::DataCluster(uint64_t seed, const agent::TrashLimits& limits)
    : MirroredCluster(seed, 3) {
  admin_.agents = &agents_;
  admin_.trash = this;
  AddTransfers(cluster, hosts);
  for (const auto& host : hosts) {
    host->trash_limits = limits;
    host->KillAgent();
    host->StartAgent();
  }
  cluster.world().RunUntil(cluster.world().now() + std::chrono::seconds(5));
  const auto stored = Await(
      user.kv().PutAsync(model::BackupSetting::kKeys, R"({"target":"t","schedule":"manual"})"));
  KEELSON_CHECK(stored.ok(), "a calm store accepts a write");
}

DataCluster::Result DataCluster::Up(int64_t copies) {
  control::DeployRequest request = Request("shop");
  request.package.copies = copies;
  KEELSON_AWAIT_VALUE(rollout, control::Deploy(context, std::move(request)));
  KEELSON_AWAIT_OK(control::WaitForRollout(context, rollout));
  KEELSON_AWAIT_OK(control::WaitForCopies(context, rollout.app, [](const std::string&) {}));
  co_return client::Done();
}

DataCluster::Result DataCluster::Down(std::optional<control::Disposal> volumes) {
  const model::ApplicationSpec spec = Request("shop").package.application;
  KEELSON_AWAIT_VALUE(
      removal, control::RemoveApplication(admin_, spec.name, control::VolumePolicy::kRemove));
  KEELSON_AWAIT_OK(control::WaitForRemoval(admin_, spec.name));
  control::UseVolumesOfFile(spec.volumes, control::UnlistedVolumes::kRemove, &removal);
  if (!volumes) co_return client::Done();
  KEELSON_AWAIT_RESULT(removed, control::RemoveVolumesOf(admin_, removal, *volumes));
  if (absl::StrContains(removed.status().message(), "during the removal")) ++interrupted_removals_;
  if (!removed.ok()) co_return removed.status();
  co_return client::Done();
}

DataCluster::Result DataCluster::Move(std::string volume, std::string host) {
  const model::ClusterView& view = rules.truth();
  if (const auto mirror = control::MirrorNamedBy(view, volume)) {
    KEELSON_AWAIT_OK(control::MoveMirror(context, *mirror, host));
    co_return client::Done();
  }
  std::set<std::string> names;
  names.insert(volume);
  auto move = schedule::GatherMove(view, names, schedule::Named::kByUser, context.now());
  if (move.ok()) move = schedule::AimMove(view, *move, host);
  if (!move.ok()) co_return move.status();
  KEELSON_AWAIT_OK(control::StartMove(context, *move));
  while (FindMoveOf(view, volume)) KEELSON_AWAIT_OK(context.Sleep(absl::Seconds(1)));
  co_return client::Done();
}

DataCluster::Result DataCluster::RunBackup(model::BackupRequest request) {
  KEELSON_AWAIT_VALUE(finished,
                      control::RunBackupRequest(context, model::AppId("shop"), std::move(request)));
  if (absl::Status outcome = control::BackupOutcomeOf(finished); !outcome.ok()) co_return outcome;
  co_return client::Done();
}

DataCluster::Result DataCluster::BackUp() { return RunBackup({}); }

DataCluster::Result DataCluster::Restore(std::optional<std::string> host) {
  return RunBackup({.kind = model::BackupRequest::Kind::kRestore,
                    .host = std::move(host),
                    .application = Request("shop").package.application});
}

template <typename T>
client::Future<T> DataCluster::Call(std::string host,
                                    std::function<client::Future<T>(agent::Host&)> call) {
  agent::Host* const callee = Host(host).agent();
  const auto result = std::make_shared<std::optional<absl::StatusOr<T>>>();
  if (callee != nullptr) {
    Host(host).PostToAgent([=] {
      call(*callee).Then([result](absl::StatusOr<T> got) { result->emplace(std::move(got)); });
    });
  }
  while (callee != nullptr && Host(host).agent() == callee) {
    if (result->has_value()) co_return **result;
    KEELSON_AWAIT_OK(context.Sleep(absl::Milliseconds(50)));
  }
  co_return absl::UnavailableError("the agent of " + host + " can't be reached");
}

DataCluster::Result DataCluster::Report(const std::string& host, const std::string& volume) {
  return Call<client::Done>(host,
                            [volume](agent::Host& own) { return own.volumes().Report(volume); });
}

client::Future<bool> DataCluster::Remove(api::HostAddress host, std::string name,
                                         control::Disposal disposal) {
  using Mode = agent::Trash::Mode;
  const auto remove = [=, this](agent::Host& own) {
    if (disposal == control::Disposal::kPurge) data_.AllowPurge(name);
    if (own.ledger().Known(name).value_or(model::Volume{host.name}).host == host.name)
      data_.Allow(name, 0);
    ++interrupted_removals_;
    return own.volumes().trash()->Remove(
        name, disposal == control::Disposal::kPurge ? Mode::kPurge : Mode::kKeep);
  };
  KEELSON_AWAIT_RESULT(kept, Call<bool>(host.name, remove));
  if (kept.ok() || absl::IsAlreadyExists(kept.status()) || absl::IsInvalidArgument(kept.status()) ||
      absl::IsUnimplemented(kept.status()))
    --interrupted_removals_;
  if (kept.ok()) KEELSON_AWAIT_OK(Report(host.name, name));
  co_return kept;
}

client::Future<std::vector<model::DeletedVolume>> DataCluster::List(api::HostAddress host,
                                                                    absl::Duration /*timeout*/) {
  const auto list = [](agent::Host& own) { return own.volumes().trash()->bins().List(); };
  KEELSON_AWAIT_VALUE(entries, Call<std::vector<agent::TrashBins::Entry>>(host.name, list));
  co_return std::vector<model::DeletedVolume>(entries.begin(), entries.end());
}

DataCluster::Result DataCluster::Undelete(api::HostAddress host, std::string id) {
  const std::string name = id.substr(0, id.find('@'));
  const auto rows =
      Host(host.name).disk().Read(absl::StrCat("/var/lib/docker/keelson-trash/", id, "/data/rows"));
  const int64_t content = std::stoll(rows.value_or("0"));
  data_.Allow(name, content);
  const auto undelete = [id](agent::Host& own) { return own.volumes().trash()->Undelete(id); };
  KEELSON_AWAIT_OK(Call<client::Done>(host.name, undelete));
  // Another removal may have followed at once.
  if (content != 0 && interrupted_removals_ == 0 && WrittenData::ContentOf(Host(host.name), name))
    data_.ForbidEmpty(name);
  cluster.Count("volumes undeleted");
  KEELSON_AWAIT_RESULT(reported, Report(host.name, name));
  co_return reported;
}

DataCluster::Result DataCluster::Purge(api::HostAddress host, std::string id) {
  data_.AllowPurge(id);
  return Call<client::Done>(
      host.name, [id](agent::Host& own) { return own.volumes().trash()->bins().Purge(id); });
}

}  // namespace keelson::sim
