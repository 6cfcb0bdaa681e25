#include "cluster/recovery/cluster_backup.h"

#include <algorithm>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/try.h"
#include "client/keelson/recovery.h"
#include "cluster/recovery/release_export.h"
#include "cluster/recovery/sealed_records.h"
#include "cluster/targets/open.h"

namespace keelson::recovery {
namespace {

using Snapshots = std::vector<restic::Snapshot>;

std::string ShortId(const restic::Snapshot& snapshot) { return snapshot.id.substr(0, 8); }

const restic::Snapshot* NewestOf(const ReleaseId& release, const Snapshots& snapshots) {
  const auto found = std::find_if(snapshots.rbegin(), snapshots.rend(),
                                  [&](const auto& one) { return ReleaseId::Of(one) == release; });
  return found != snapshots.rend() ? &*found : nullptr;
}

class ClusterSaver {
 public:
  ClusterSaver(const client::Client& client, api::HostClient& agents, const ClusterBackup& backup,
               const restic::Access& access)
      : client_(client),
        agents_(agents),
        backup_(backup),
        control_(backup.control),
        repository_(access, {.cache_directory = backup.directory + "/cache"}) {}

  const absl::Status& loss() const { return loss_; }

  ClusterBackupResult Run() {
    absl::Status status = repository_.Init(control_);
    if (status.ok()) status = repository_.Unlock(restic::Repository::Locks::kStale, control_);
    const auto existing = status.ok() ? repository_.Snapshots({}, control_) : status;
    if (!existing.ok()) return {.status = existing.status()};
    auto store = NextStoreSnapshot(*existing);
    if (!store.ok()) return {.status = store.status()};
    // Only the leader locks this repository, and a former one has interrupted its restic. The lock
    // of a user's restic must not keep the store from being saved.
    const auto repair = [this] { return repository_.RepairIndex(&loss_, control_); };
    status = repository_.DespiteOwnLocks(repair, control_);
    if (backup_.plan.last.saved && absl::c_none_of(*existing, IsStoreSnapshot))
      loss_.Update(absl::DataLossError("the target no longer has the earlier backups"));
    if (loss_.ok() && backup_.plan.FollowsOnlyDeployment(absl::ToUnixMillis(absl::Now())))
      store->tags["cause"] = "deployment";
    std::vector<std::string> ids;
    for (const ReleaseId& release : backup_.plan.releases) {
      const auto id = SaveRelease(release, *existing);
      if (id.ok()) ids.push_back(*id);
      status.Update(absl::Status(id.status().code(),
                                 absl::StrCat("release ", release.number, " of ", release.app.str(),
                                              ": ", id.status().message())));
    }
    store->tags["needs"] = absl::StrJoin(ids, "+");
    status.Update(StoreRecoveryKeys());
    if (absl::Status saved = SaveStore(*store); !saved.ok()) return {.status = saved};
    status.Update(loss_);
    // The old snapshots may be the only complete ones.
    if (!status.ok()) return {true, status};
    status = RemoveOld();
    return {true, absl::Status(status.code(),
                               absl::StrCat("old backups were not removed: ", status.message()))};
  }

 private:
  bool MayBeDamaged(const restic::Snapshot& snapshot) const {
    const auto& earlier = backup_.plan.last.loss;
    return !loss_.ok() || (earlier && absl::ToUnixMillis(snapshot.time) < earlier->time);
  }

  absl::StatusOr<std::string> SaveRelease(const ReleaseId& release, const Snapshots& existing) {
    const auto* const newest = NewestOf(release, existing);
    if (newest != nullptr && !MayBeDamaged(*newest)) return ShortId(*newest);
    const std::string directory = backup_.directory + "/release";
    std::error_code error;
    std::filesystem::remove_all(directory, error);
    const absl::Status exported = ExportRelease(
        client_.kv(), agents_, {release.app, release.number, backup_.target, directory});
    const auto saved =
        exported.ok() ? repository_.Backup(directory, {"."}, {.tags = release.ToTags()}, control_)
                      : exported;
    std::filesystem::remove_all(directory, error);
    if (!saved.ok()) return saved.status();
    return saved->id;
  }

  // Retention and recoveries prefer the latest snapshot, so that one must have the best state.
  absl::StatusOr<restic::NewSnapshot> NextStoreSnapshot(const Snapshots& existing) const {
    KEELSON_TRY_VALUE(got, client_.kv().Get(client::KeyRange::Key(kLineageKey)));
    const std::string lineage = got.kvs.empty() ? "" : got.kvs[0].value;
    restic::NewSnapshot next{.tags = {{"kind", "store"}, {"lineage", lineage}}};
    for (const restic::Snapshot& snapshot : existing) {
      if (!IsStoreSnapshot(snapshot)) continue;
      const auto other = snapshot.tags.find("lineage");
      if (other != snapshot.tags.end() && other->second != lineage) {
        return absl::FailedPreconditionError(
            "the target holds the backups of another cluster; run `kvctl cluster recover` to "
            "continue that cluster, or give this one a target in another location");
      }
      // An earlier leader's clock may have been ahead.
      if (snapshot.time > absl::Now()) next.time = snapshot.time + absl::Seconds(1);
    }
    return next;
  }

  absl::Status StoreRecoveryKeys() const {
    if (backup_.plan.secrets.empty()) return absl::OkStatus();
    JsonValue keys = JsonValue::Object();
    for (const std::string& name : backup_.plan.secrets) {
      const auto key = client::Recovery(client_.kv().core()).SealedKey(name, backup_.target);
      // The cluster itself cannot open a value that was sealed under a former secret.
      if (absl::IsNotFound(key.status())) continue;
      if (!key.ok()) return key.status();
      keys.Set(name, JsonValue::Text(absl::Base64Escape(*key)));
    }
    return client_.kv().Put(kRecoveryKeys + backup_.target, ToJson(keys)).status();
  }

  absl::Status SaveStore(const restic::NewSnapshot& snapshot) {
    for (const client::EndpointState& member : client_.Endpoints()) {
      // A member that is cut off would deliver an old state.
      if (!client_.maintenance().Health(member.address).healthy) continue;
      const auto source = [&](const restic::Sink& sink) {
        return client::Recovery(client_.kv().core())
            .Snapshot(member.address,
                      [&sink](std::string_view part, uint64_t) { return sink(part); },
                      {.timeout = absl::Hours(6)});
      };
      return repository_.BackupStream(kStoreFile, source, snapshot, control_).status();
    }
    return client::WithOutcome(absl::UnavailableError("no member of the store has a quorum"),
                               client::Outcome::kFailed);
  }

  // A snapshot that cannot be read may need any release.
  absl::StatusOr<Snapshots> AllSnapshots(const restic::Repository& repository) const {
    absl::Status skipped;
    auto snapshots = repository.Snapshots({}, control_, &skipped);
    if (!skipped.ok()) return skipped;
    return snapshots;
  }

  // Whether a backup of a volume was made under the release. In doubt, it was.
  bool HasVolumeBackup(const ReleaseId& release) {
    const auto [entry, is_new] = volume_backups_.try_emplace(release.app);
    if (is_new) {
      const auto access =
          targets::OpenApplicationRepository(client_.kv(), backup_.target, release.app.str());
      if (access.ok()) entry->second = AllSnapshots(restic::Repository(*access));
    }
    if (!entry->second.ok()) return !absl::IsNotFound(entry->second.status());
    return absl::c_any_of(*entry->second, [&release](const restic::Snapshot& snapshot) {
      const auto tag = snapshot.tags.find("release");
      return tag == snapshot.tags.end() || tag->second == absl::StrCat(release.number);
    });
  }

  absl::Status RemoveOld() {
    if (repository_.is_append_only()) return absl::OkStatus();
    KEELSON_TRY_VALUE(snapshots, AllSnapshots(repository_));
    const std::set<model::Millis> kept = RetainedStores(snapshots, backup_.plan.keep);
    std::vector<std::string> old;
    std::set<std::string> needed;
    for (restic::Snapshot& snapshot : snapshots) {
      if (!IsStoreSnapshot(snapshot)) continue;
      if (kept.contains(absl::ToUnixMillis(snapshot.time))) {
        for (const auto id : absl::StrSplit(snapshot.tags["needs"], '+')) needed.emplace(id);
      } else {
        old.push_back(snapshot.id);
      }
    }
    if (old.empty()) return absl::OkStatus();
    for (const restic::Snapshot& snapshot : snapshots) {
      const auto release = ReleaseId::Of(snapshot);
      if (!release || needed.contains(ShortId(snapshot))) continue;
      if (NewestOf(*release, snapshots) != &snapshot || !HasVolumeBackup(*release))
        old.push_back(snapshot.id);
    }
    const absl::Status removed = repository_.Remove(old, control_);
    return removed.ok() ? repository_.Prune(control_) : removed;
  }

  const client::Client& client_;
  api::HostClient& agents_;
  const ClusterBackup& backup_;
  const restic::Control& control_;
  const restic::Repository repository_;
  absl::Status loss_;
  std::map<model::AppId, absl::StatusOr<Snapshots>> volume_backups_;
};

}  // namespace

bool IsStoreSnapshot(const restic::Snapshot& snapshot) {
  const auto kind = snapshot.tags.find("kind");
  return kind != snapshot.tags.end() && kind->second == "store";
}

std::set<model::Millis> RetainedStores(const Snapshots& snapshots, const model::Retention& keep) {
  std::set<model::Millis> all;
  std::set<model::Millis> planned;
  for (const restic::Snapshot& snapshot : snapshots) {
    if (!IsStoreSnapshot(snapshot)) continue;
    all.insert(absl::ToUnixMillis(snapshot.time));
    if (!snapshot.tags.contains("cause")) planned.insert(absl::ToUnixMillis(snapshot.time));
  }
  std::set<model::Millis> kept = model::Retained(all, keep);
  kept.merge(model::Retained(planned, keep));
  KEELSON_CHECK(all.empty() || kept.contains(*all.rbegin()),
                "retention keeps the newest backup of the store");
  return kept;
}

ClusterBackupResult BackUpCluster(const client::Client& client, api::HostClient& agents,
                                  const ClusterBackup& backup) {
  const auto access = targets::OpenClusterRepository(client.kv(), backup.target);
  if (!access.ok()) return {.status = access.status()};
  ClusterSaver saver(client, agents, backup, *access);
  ClusterBackupResult result = saver.Run();
  result.loss = saver.loss();
  return result;
}

}  // namespace keelson::recovery
