#include "cluster/control/data/data_delivery.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/data/data_checks.h"
#include "cluster/control/data/nested_volumes.h"
#include "cluster/control/deploy/forecast.h"
#include "cluster/control/deploy/released_files.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

using model::MountSpec;

// `inner` is relative to the mount.
absl::Status CopyError(const DataPath& path, const MountSpec& mount, const std::string& inner) {
  const std::string local = content::Join(path.mount.path, inner);
  const std::string subpath = content::Join(mount.content->subpath, inner);
  const auto entry = path.files->find(inner);
  const bool is_file = entry != path.files->end() && entry->second.is_file();
  const std::string restore =
      subpath.empty()
          ? absl::StrCat("run `kvctl down` and `kvctl volume rm ", path.volume, "`, and try again")
          : absl::StrCat("stop its services, ",
                         is_file ? "" : "delete the files in it with `kvctl run`, ",
                         "and run `kvctl volume cp --archive ", local, is_file ? " " : "/. ",
                         path.volume, ":", subpath, "`");
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      local, " is another version of the data that containers have written to ", path.volume,
      ", and the two cannot be merged. To keep the containers' data, move the copy out of the "
      "project. To replace their data with it, ",
      restore)));
}

// One use case's uploads. The references outlive it.
class DataSender {
 public:
  DataSender(const Context& context, const model::ClusterView& view,
             const std::vector<std::string>& new_volumes, model::ApplicationSpec* application)
      : context_(context), view_(view), new_volumes_(new_volumes), application_(application) {}

  Future<Done> Send(const DataPath& path) {
    const MountSpec* const mount = MountOf(*application_, path);
    if (path.outer_target) ReportNesting(path, mount != nullptr);
    if (mount == nullptr || !mount->content) co_return Done();
    if (path.outer_target) {
      const model::ServiceSpec& spec = *application_->services.at(path.mount.service);
      const absl::Status together = CheckHostOfNestedVolume(view_, path, spec, new_volumes_);
      if (!together.ok()) co_return together;
    }
    if (!context_.agents.ok() || !AllAgentsAreCurrent(view_)) co_return UseStore(path, *mount);
    if (path.files == nullptr) co_return Done();
    KEELSON_AWAIT_VALUE(offer, OfferOf(path, *mount));
    KEELSON_AWAIT_VALUE(hosts, ChooseHosts(path, *mount));
    const MountSpec* const stored = StoredMount(path);
    bool is_in_vain = !hosts.empty() && stored != nullptr && stored->content;
    for (const api::HostAddress& host : hosts) {
      const auto record = ValidRecordOf(view_, path.volume);
      offer.stage =
          record && (record->host != host.name || model::IsMissing(view_, path.volume, *record));
      KEELSON_AWAIT_VALUE(outcome, SendTo(host, offer));
      if (!outcome.copies.empty()) co_return CopyError(path, *mount, outcome.copies.front());
      ReportWithheld(path, DataNotice::Kind::kConflict, outcome.conflicts);
      ReportWithheld(path, DataNotice::Kind::kSpared, outcome.spared);
      is_in_vain = is_in_vain && outcome.changes == 0 &&
                   outcome.last == stored->content->manifest &&
                   !(outcome.conflicts.empty() && outcome.spared.empty());
    }
    if (is_in_vain) KeepStoredContent(path, *mount, *stored);
    co_return Done();
  }

  static const MountSpec* MountOf(const model::ApplicationSpec& application, const DataPath& path) {
    return FindMount(application, path.mount.service, path.mount.target);
  }

 private:
  // Returns the mount in the current release, if that has the same part of the same volume.
  const MountSpec* StoredMount(const DataPath& path) const {
    const model::Release* const current = DesiredRelease(view_, application_->name);
    const MountSpec* const stored =
        current != nullptr ? MountOf(current->application, path) : nullptr;
    if (stored == nullptr || stored->source != path.volume) return nullptr;
    const std::string subpath = stored->content ? stored->content->subpath : "";
    return subpath == MountOf(*application_, path)->content->subpath ? stored : nullptr;
  }

  // Release 8a4b631 has kept a directory and one below it in two volumes, without a nested mount.
  void ReportNesting(const DataPath& path, bool is_mounted) {
    const std::string& service = path.mount.service;
    const model::Release* const current = DesiredRelease(view_, application_->name);
    if (current == nullptr || MountOf(current->application, path) != nullptr) return;
    const MountSpec* const before = FindMount(current->application, service, *path.outer_target);
    const MountSpec* const after = FindMount(*application_, service, *path.outer_target);
    if (before == nullptr || after == nullptr || before->source != after->source) return;
    if (!is_mounted) {
      context_.Report(DataNotice{DataNotice::Kind::kNotNested, path.mount.path, service});
    } else if (before->type == model::MountType::kData && !before->read_only) {
      context_.Report(DataNotice{DataNotice::Kind::kNested, path.mount.path, before->source});
    }
  }

  bool IsUnchanged(const DataPath& path, const MountSpec& mount) const {
    const MountSpec* const stored = StoredMount(path);
    return stored != nullptr && stored->content == mount.content &&
           !absl::c_linear_search(new_volumes_, path.volume);
  }

  void KeepStoredContent(const DataPath& path, MountSpec mount, const MountSpec& stored) {
    if (!path.outer_target && !IsNestedMount(stored)) {
      mount.tree = stored.tree;
      mount.mode = stored.mode;
      mount.content = stored.content;
    }
    mount.content->manifest = stored.content->manifest;
    ReplaceMount(path.mount.service, std::move(mount), application_);
  }

  absl::StatusOr<Done> UseStore(const DataPath& path, MountSpec mount) {
    if (IsUnchanged(path, mount)) return Done();
    const MountSpec* const stored = StoredMount(path);
    const bool hides_data = mount.content->replaces && ValidRecordOf(view_, path.volume);
    UndoDataContent(&mount);
    const std::string cause = context_.agents.ok()
                                  ? "some agents are too old; upgrade them"
                                  : std::string(context_.agents.status().message());
    if (mount.content || hides_data || mount.tree == compose::kUnreadTree ||
        (stored != nullptr && stored->content)) {
      return Refused(absl::FailedPreconditionError(
          absl::StrCat(path.mount.path, " cannot be sent to the hosts: ", cause)));
    }
    if (path.files != nullptr && reported_.insert(path.mount.path).second)
      context_.Report(DataNotice{DataNotice::Kind::kThroughStore, path.mount.path, cause});
    ReplaceMount(path.mount.service, std::move(mount), application_);
    return Done();
  }

  // Returns the tree with which release 8a4b631 has filled the volume, if a service still says so.
  std::optional<std::string> ReleasedTree(const std::string& volume) const {
    const model::Release* const current = DesiredRelease(view_, application_->name);
    if (current == nullptr) return std::nullopt;
    for (const auto& [name, spec] : current->application.services) {
      for (const MountSpec& mount : spec->mounts) {
        if (mount.type == model::MountType::kData && mount.source == volume && !mount.content)
          return mount.tree;
      }
    }
    return std::nullopt;
  }

  Future<api::ContentOffer> OfferOf(const DataPath& path, const MountSpec& mount) {
    api::ContentOffer offer{.app = application_->name,
                            .delivery = {path.volume, path.mount.service, *mount.content},
                            .path = path.mount.local,
                            .files = path.files};
    if (const std::optional<std::string> tree = ReleasedTree(path.volume)) {
      KEELSON_AWAIT_VALUE(released, ReadReleasedTree(context_, *tree));
      offer.released = std::move(released);
    }
    co_return offer;
  }

  std::set<std::string> ExpectedHosts(const DataPath& path) {
    if (!forecast_)
      forecast_ = ForecastDeployment(view_, application_->name, *application_, context_.now());
    std::set<std::string> hosts;
    for (const auto* const entry : forecast_->TasksOf(application_->name)) {
      const std::optional<model::Allocation>& allocation = entry->second.allocation;
      if (allocation && allocation->service() == path.mount.service) hosts.insert(allocation->host);
    }
    const auto record = ValidRecordOf(view_, path.volume);
    if (record && !absl::c_linear_search(new_volumes_, path.volume)) hosts.insert(record->host);
    return hosts;
  }

  // If no expected host responds, any other one keeps the files, and passes them on later.
  Future<std::vector<api::HostAddress>> ChooseHosts(const DataPath& path, const MountSpec& mount) {
    const std::set<std::string> expected = ExpectedHosts(path);
    std::vector<api::HostAddress> live = LiveAgents(view_);
    absl::c_stable_partition(live, [&](const auto& host) { return expected.contains(host.name); });
    const auto record = ValidRecordOf(view_, path.volume);
    std::vector<api::HostAddress> hosts;
    for (const api::HostAddress& host : live) {
      const bool is_needed = hosts.empty() && !(record && IsUnchanged(path, mount));
      if (!expected.contains(host.name) && !is_needed) co_return hosts;
      KEELSON_AWAIT_RESULT(reached, (*context_.agents)->Ping(host, kUploadPingTimeout));
      if (reached.ok()) hosts.push_back(host);
    }
    if (!hosts.empty() || (record && IsUnchanged(path, mount))) co_return hosts;
    co_return Refused(absl::FailedPreconditionError(absl::StrCat(
        path.mount.path, " cannot be sent, because no agent responds; see `kvctl node ls`")));
  }

  Future<content::Outcome> SendTo(api::HostAddress host, api::ContentOffer offer) {
    const auto report = [this](int64_t done, int64_t total) {
      context_.Report(TransferProgress{static_cast<uint64_t>(done), static_cast<uint64_t>(total)});
    };
    KEELSON_AWAIT_RESULT(outcome, context_.data->SendContent(host, std::move(offer), report));
    context_.Report(TransferEnded());
    if (!outcome.ok()) co_return Refused(outcome.status());
    co_return outcome;
  }

  void ReportWithheld(const DataPath& path, DataNotice::Kind kind,
                      const std::vector<std::string>& files) {
    constexpr size_t kMaxNotices = 20;
    for (const std::string& file : files) {
      const std::string name = content::Join(path.mount.path, file);
      if (!reported_.insert(name).second || ++withheld_ > kMaxNotices + 1) continue;
      context_.Report(DataNotice{withheld_ > kMaxNotices ? DataNotice::Kind::kMoreWithheld : kind,
                                 name, path.volume});
    }
  }

  static constexpr absl::Duration kUploadPingTimeout = absl::Seconds(5);

  const Context& context_;
  const model::ClusterView& view_;
  const std::vector<std::string>& new_volumes_;
  model::ApplicationSpec* const application_;
  std::optional<model::ClusterView> forecast_;
  std::set<std::string> reported_;  // paths
  size_t withheld_ = 0;
};

void ChooseStoredFiles(const std::vector<DataPath>& paths, compose::Package* package) {
  std::set<std::string> unneeded;
  for (const DataPath& path : paths)
    unneeded.insert(path.mount.files.begin(), path.mount.files.end());
  for (const compose::Mount& mount : package->mounts) {
    const MountSpec* const spec = FindMount(package->application, mount.service, mount.target);
    if (spec == nullptr || spec->content) continue;
    for (const std::string& digest : mount.files) unneeded.erase(digest);
  }
  for (const auto& [name, spec] : package->application.services) {
    for (const MountSpec& mount : spec->mounts) unneeded.erase(mount.source);
  }
  std::erase_if(package->files, [&](const auto& file) { return unneeded.contains(file.sha256); });
  std::set<std::string> listed;
  for (const DataPath& path : paths) {
    const MountSpec* const spec = DataSender::MountOf(package->application, path);
    if (spec == nullptr || spec->content || spec->type != model::MountType::kData ||
        path.files == nullptr || !listed.insert(path.mount.local).second)
      continue;
    if (const auto files = ReleasedFilesOf(*path.files, path.mount.local))
      package->files.insert(package->files.end(), files->begin(), files->end());
  }
}

// A service that was not selected keeps the mounts of the current release.
bool IsSelected(const DataPath& path, const model::ApplicationSpec& application) {
  const MountSpec* const mount = DataSender::MountOf(application, path);
  if (mount == nullptr || !mount->content || path.files == nullptr) return true;
  return mount->source == path.volume &&
         mount->content->manifest == content::DigestOf(content::ToText(*path.files));
}

}  // namespace

Future<Done> SendProjectData(const Context& context, const model::ClusterView& view,
                             std::vector<DataPath> paths, std::vector<std::string> new_volumes,
                             compose::Package* package) {
  DataSender sender(context, view, new_volumes, &package->application);
  for (const DataPath& path : paths) {
    if (IsSelected(path, package->application)) KEELSON_AWAIT_OK(sender.Send(path));
  }
  ChooseStoredFiles(paths, package);
  co_return Done();
}

}  // namespace keelson::control
