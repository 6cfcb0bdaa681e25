#include "cluster/recovery/recover.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "client/keelson/range_reader.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/model/codec.h"
#include "cluster/model/dns_records.h"
#include "cluster/model/keys.h"
#include "cluster/model/mirror.h"
#include "cluster/model/public_address.h"
#include "cluster/model/restore_marks.h"
#include "cluster/model/tunnel.h"
#include "cluster/recovery/app_plan.h"
#include "cluster/recovery/app_recovery.h"
#include "cluster/recovery/cluster_backup.h"
#include "cluster/recovery/sealed_records.h"
#include "cluster/recovery/target_admin.h"
#include "cluster/registry/layouts.h"
#include "cluster/schedule/admission.h"
#include "cluster/targets/records.h"

namespace keelson::recovery {
namespace {

// The keys of users, and the settings of the cluster that do not depend on its secret.
bool IsCopied(const std::string& key) {
  if (!IsClusterKey(key) || key == model::kDefaultCopiesKey) return true;
  return key.starts_with(absl::StrCat(cluster_keys::kSettings, "_/")) &&
         !key.starts_with(model::BackupTarget::kKeys) && !key.starts_with(model::kFencedKeys) &&
         !key.starts_with(cluster_keys::kWebhooks) &&
         !key.starts_with(model::EntryAddress::kKeys) && key != model::RecoveryState::kKeys &&
         key != model::StoreBackupRequest::kKeys && key != model::TunnelSetting::kKeys;
}

absl::Status CheckClusterIsNew(const client::Kv& kv) {
  client::RangeReader reader(kv, client::KeyRange::All(), {.keys_only = true});
  while (!reader.done()) {
    KEELSON_TRY_VALUE(page, reader.Next());
    for (const client::KeyValue& pair : page) {
      if (!IsClusterKey(pair.key) || pair.key.starts_with(cluster_keys::kApps) ||
          pair.key.starts_with(cluster_keys::kVolumes)) {
        return absl::FailedPreconditionError(
            absl::StrCat("a recovery needs a new cluster, and this one has the key ", pair.key,
                         "; `kvctl volume restore` restores data in a cluster that is in use"));
      }
    }
  }
  return absl::OkStatus();
}

class ClusterRecovery {
 public:
  ClusterRecovery(const control::Context& context, api::HostClient* agents, RecoveryRequest request)
      : context_(context),
        kv_(context.client.kv()),
        agents_(agents),
        request_(std::move(request)) {}

  absl::StatusOr<RecoveryResult> Run() {
    absl::Status status = request_.dry_run ? absl::OkStatus() : ReadState();
    if (status.ok()) status = OpenStore();
    if (status.ok()) status = Plan();
    if (status.ok()) ReportOmissions();
    if (!request_.dry_run) {
      if (status.ok()) status = InstallTargets();
      if (status.ok() && !state_.has_store) status = RestoreStore();
      if (status.ok()) status = RestoreApplications();
      if (status.ok()) ReportLostVolumes();
    }
    if (!status.ok()) return status;
    return result_;
  }

 private:
  const model::ClusterView& saved() const { return store_.view(); }
  absl::Status SaveState() const { return targets::PutRecord(kv_, {}, state_); }
  template <typename... Words>
  void Report(const Words&... words) const {
    request_.report(absl::StrCat(words...));
  }

  absl::Status ReadState() {
    KEELSON_TRY_VALUE(state, targets::GetRecord<model::RecoveryState>(kv_, {}));
    state_ = state.value_or(model::RecoveryState{.at = request_.at});
    if (!state.has_value()) return CheckClusterIsNew(kv_);
    if (request_.at && request_.at != state_.at) {
      return absl::FailedPreconditionError(
          "the recovery of this cluster began with another --at; leave the flag out to continue");
    }
    request_.at = state_.at;
    Report("continuing the earlier recovery of this cluster");
    return absl::OkStatus();
  }

  absl::Status OpenStore() {
    Report("reading the targets");
    KEELSON_TRY_VALUE(sources, ListSources(request_.targets, request_.report));
    sources_ = std::move(sources);
    const Source* source = state_.snapshot.empty() ? FindStore(sources_, request_.at) : nullptr;
    for (const Source& other : sources_) {
      if (other.snapshot.id == state_.snapshot) source = &other;
    }
    if (source == nullptr && !state_.snapshot.empty()) {
      return absl::FailedPreconditionError(
          "the targets lack the backup from which this cluster was recovered");
    }
    if (source == nullptr) {
      std::string message = "the targets have no backup of the store";
      const auto is_store = [](const Source& one) { return IsStoreSnapshot(one.snapshot); };
      if (const auto oldest = absl::c_find_if(sources_, is_store); oldest != sources_.end()) {
        absl::StrAppend(&message, " from that time or before; the oldest is of ",
                        TimeText(absl::ToUnixMillis(oldest->snapshot.time)));
      }
      return absl::FailedPreconditionError(message);
    }
    state_.snapshot = source->snapshot.id;
    Report("store: as of ", TimeText(absl::ToUnixMillis(source->snapshot.time)), ", from ",
           source->target);
    KEELSON_TRY_VALUE(store, FetchStore(*source, request_.kvd));
    store_ = std::move(store);
    store_target_ = source->target;
    for (const auto& [key, target] : saved().records().Of<model::BackupTarget>()) {
      if (request_.targets.contains(key.name)) continue;
      Report("warning: the cluster also had the target ", key.name,
             ", which is neither read nor restored; it may have newer backups");
    }
    return absl::OkStatus();
  }

  absl::Status Plan() {
    for (const std::string& name : request_.skipped) {
      if (saved().apps().contains(model::AppId(name))) continue;
      return absl::InvalidArgumentError("--skip: the backup has no application " + name);
    }
    std::set<std::string> unknown = request_.new_volumes;
    for (const auto& [app, records] : saved().apps()) {
      if ((!records.desired && records.unreadable.empty()) || request_.skipped.contains(app.str()))
        continue;
      result_.try_emplace(app);
      if (state_.recovered.contains(app.str())) {
        for (const auto& [name, volume] : CoverageOf(saved(), app).volumes) unknown.erase(name);
        continue;
      }
      auto plan = PlanApplication(request_, saved(), sources_, app);
      result_[app] = plan.ok() ? CheckNoneLacks(plan->volumes.lacking) : plan.status();
      if (!plan.ok()) continue;
      for (const std::string& name : plan->volumes.empty) unknown.erase(name);
      plans_.push_back(*std::move(plan));
    }
    if (unknown.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "--new-volume: no application that comes back has the volume " + *unknown.begin());
  }

  absl::StatusOr<std::string> ContentOf(const model::SealedValue& secret) const {
    return store_.OpenSecret(secret, store_target_,
                             request_.targets.at(store_target_).recovery_key);
  }

  void ReportOmissions() const {
    ForEachSealedRecord(saved(), [this](const std::string& what, const auto&, auto&, auto& secret) {
      const absl::Status opened = ContentOf(secret).status();
      if (!opened.ok()) Report("warning: ", what, " does not come back: ", opened.message());
    });
    // The rehearsal of a recovery must not take the visitors from a cluster that still runs.
    for (const auto& [key, entry] : saved().records().Of<model::EntryAddress>()) {
      Report("warning: the entry address ", key.name,
             " does not come back; run `kvctl entry add` once this cluster is to get the visitors");
    }
    for (const auto& [name, app] : VolumesOfRemovedApplications(saved())) {
      Report("warning: ", name, " does not come back, because ", app.str(),
             " was down; `kvctl volume restore` restores an earlier backup of it");
    }
  }

  // A record that the new cluster has already stays as it is.
  absl::Status RestoreSealedRecords() const {
    absl::Status status;
    ForEachSealedRecord(saved(), [&](const std::string& what, const std::string& key, auto& record,
                                     model::SealedValue& secret) {
      const auto content = ContentOf(secret);
      if (!content.ok() || !status.ok()) return;
      const auto sealed = context_.authority->SealSecret(*content).Get();
      status = sealed.status();
      if (!status.ok()) return;
      secret = {sealed->name, absl::Base64Escape(sealed->content)};
      client::Txn txn;
      txn.If(client::Compare::Version(key).Equals(0))
          .Then(client::Op::Put(key, model::EncodeText(record)));
      const auto put = kv_.Commit(txn);
      status = put.status();
      if (put.ok()) Report(put->succeeded ? "store: restored " : "store: already has ", what);
    });
    return status;
  }

  // Exported keys have addresses of the lost cluster, and the new one would take them for foreign.
  absl::StatusOr<int64_t> CopyKeysExceptExported() const {
    const std::string marks = registry::kExportMarks;
    std::set<std::string> exported;
    if (saved().records().Find<model::RegistrySetting>({}) != nullptr) {
      const auto listed = store_.CopyKeys(kv_, [&](const std::string& key) {
        if (key.starts_with(marks)) exported.insert(key.substr(marks.size()));
        return false;
      });
      if (!listed.ok()) return listed.status();
    }
    return store_.CopyKeys(kv_, [&exported](const std::string& key) {
      return IsCopied(key) && !exported.contains(key);
    });
  }

  absl::Status InstallTargets() const {
    // Afterwards, the credentials in the cluster may be newer than those in the file.
    if (state_.has_store && plans_.empty()) return absl::OkStatus();
    for (const auto& [name, target] : request_.targets) {
      Report("testing the target ", name, " from every live host");
      KEELSON_TRY(InstallTarget(context_, name, target));
    }
    return absl::OkStatus();
  }

  // Authentication is on before the keys arrive, and volumes have records before anything starts.
  absl::Status RestoreStore() {
    KEELSON_CHECK(!request_.dry_run, "a dry run writes nothing");
    KEELSON_CHECK(!state_.has_store, "a resumed recovery does not restore the store again");
    absl::Status status = SaveState();
    for (const auto& [name, record] : saved().resources().volumes()) {
      if (status.ok() && !record.removed) status = MarkLost(kv_, name, record);
    }
    for (const auto& [key, former] : saved().records().Of<model::BackupStatus>()) {
      const model::BackupStatus ages{.target = former.target, .newest = former.newest};
      if (status.ok()) status = targets::PutRecord(kv_, key, ages);
    }
    if (status.ok()) status = RestoreHostSettings();
    if (status.ok()) status = RestoreSealedRecords();
    if (status.ok()) status = RestoreOwners();
    if (status.ok()) status = store_.CopyAccess(context_.client, request_.report);
    KEELSON_TRY_VALUE(count, status.ok() ? CopyKeysExceptExported() : status);
    Report("store: restored the keys and settings (", count, ")");
    state_.has_store = true;
    return SaveState();
  }

  // It precedes the users, so that no deployer returns without the confinement.
  absl::Status RestoreOwners() const {
    for (const auto& action : schedule::RestoreOwners(saved(), context_.now()).actions) {
      const auto& write = std::get<schedule::Write>(action.change);
      if (const auto put = kv_.Put(write.key, write.value.value_or("")); !put.ok())
        return put.status();
    }
    return absl::OkStatus();
  }

  absl::Status RestoreHostSettings() const {
    KEELSON_TRY_VALUE(view, control::ReadCluster(context_).Get());
    for (const auto& [name, former] : saved().hosts()) {
      auto labels = former.settings.labels;
      labels.erase(model::kPublicAddressLabel);  // It belongs to the former machine.
      if (labels.empty() && former.settings.taints.empty()) continue;
      if (!view.hosts().contains(name)) {
        Report("warning: no host is called ", name, ", so its labels and taints are not restored");
        continue;
      }
      model::HostSettings settings = view.hosts().at(name).settings;
      settings.labels.merge(labels);
      if (settings.taints.empty()) settings.taints = former.settings.taints;
      const auto put = kv_.Put(model::SettingsKey(name), ToJson(settings));
      if (!put.ok()) return put.status();
    }
    return absl::OkStatus();
  }

  // All start before any is awaited, since one may need the network or a volume of another.
  absl::Status RestoreApplications() {
    KEELSON_CHECK(state_.has_store, "every volume has a record before a release is stored");
    for (const AppPlan& plan : plans_) {
      KEELSON_CHECK(!state_.recovered.contains(plan.app().str()),
                    "an application is recovered once");
      result_[plan.app()] = RecoverApplication(context_, *agents_, request_, plan);
      if (!result_[plan.app()].ok()) continue;
      state_.recovered.insert(plan.app().str());
      KEELSON_TRY(SaveState());
    }
    state_.complete |= absl::c_all_of(result_, [](const auto& app) { return app.second.ok(); });
    KEELSON_TRY(SaveState());
    for (auto& [app, status] : result_) {
      if (!status.ok()) continue;
      Report(app.str(), ": waiting until it is ready");
      status = AwaitApplication(context_, app);
    }
    return absl::OkStatus();
  }

  void ReportLostVolumes() const {
    const auto view = control::ReadCluster(context_).Get();
    if (!view.ok()) return;
    for (const auto& [name, record] : view->resources().volumes()) {
      if (!IsLost(record) || record.removed) continue;
      Report("the volume ", name, " is not restored, and no service starts on it");
    }
  }

  const control::Context& context_;
  const client::Kv kv_;
  api::HostClient* const agents_;
  RecoveryRequest request_;
  model::RecoveryState state_;
  std::vector<Source> sources_;
  SavedStore store_;
  std::string store_target_;
  std::vector<AppPlan> plans_;
  RecoveryResult result_;
};

}  // namespace

absl::StatusOr<RecoveryResult> Recover(const control::Context& context, api::HostClient* agents,
                                       RecoveryRequest request) {
  return ClusterRecovery(context, agents, std::move(request)).Run();
}

}  // namespace keelson::recovery
