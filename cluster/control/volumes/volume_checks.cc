#include "cluster/control/volumes/volume_checks.h"

#include "absl/strings/str_cat.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/volume_options.h"

namespace keelson::control {
namespace {

enum class OptionsState { kSame, kDifferAsBefore, kChanged };

// `deployed` is null if the desired release lacks the volume, as after `kvctl down`.
OptionsState CompareOptions(const std::string& name, const model::VolumeSpec& wanted,
                            const model::VolumeSpec* deployed, const model::HostInfo& host) {
  const std::string digest = OptionsDigestOf(wanted);
  const bool has_same_digest = deployed != nullptr && OptionsDigestOf(*deployed) == digest;
  const bool is_edited =
      deployed != nullptr && (!has_same_digest || deployed->driver_opts != wanted.driver_opts);
  const auto actual = host.volume_options.find(name);
  // An older agent reports no digest, and no digest shows a change of credentials.
  if (is_edited && (actual == host.volume_options.end() || has_same_digest))
    return OptionsState::kChanged;
  if (actual == host.volume_options.end() || actual->second == digest) return OptionsState::kSame;
  // After `kvctl down`, the file may be the one with which the application has run for years.
  return is_edited ? OptionsState::kChanged : OptionsState::kDifferAsBefore;
}

// Shared storage has no record, so the volume of any host may be used.
bool WouldUseCopy(const model::ClusterView& view, const std::string& name,
                  const std::string& host) {
  const std::optional<model::Volume> record = ValidRecordOf(view, name);
  return view.IsLive(host) && (!record || record->host == host);
}

absl::Status ChangedOptionsError(const std::string& name, const std::string& host) {
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      "the volume ", name, " exists on ", host,
      " with another `driver` or other `driver_opts`, and Docker cannot change them. Use those "
      "that `docker volume inspect` shows there, or give the volume a new `name` in the compose "
      "file. No data is copied to the new volume; `kvctl volume cp` does that")));
}

}  // namespace

absl::Status CheckVolumeOptions(const Context& context, const model::ClusterView& view,
                                const model::ApplicationSpec& application) {
  const model::Release* const current = DesiredRelease(view, application.name);
  for (const auto& [name, wanted] : application.volumes) {
    // A mirror gives its volumes options of its own.
    if (wanted.external || ValidRecordOf(view, name).value_or(model::Volume()).mirror) continue;
    const bool is_deployed = current != nullptr && current->application.volumes.contains(name);
    const auto* const deployed = is_deployed ? &current->application.volumes.at(name) : nullptr;
    for (const auto& [host, state] : view.hosts()) {
      if (!state.info || !state.info->HasVolume(name) || !WouldUseCopy(view, name, host)) continue;
      const OptionsState options = CompareOptions(name, wanted, deployed, *state.info);
      if (options == OptionsState::kChanged) return ChangedOptionsError(name, host);
      if (options == OptionsState::kDifferAsBefore)
        context.Report(DataNotice{DataNotice::Kind::kKeepsOptions, name, host});
    }
  }
  return absl::OkStatus();
}

void ReportVolumesOfFormerName(const Context& context, const model::ClusterView& view,
                               const compose::Package& package) {
  const model::ApplicationSpec& application = package.application;
  if (!package.former_name || DesiredRelease(view, application.name) != nullptr) return;
  const std::string& app = application.name.str();
  for (const auto& [name, volume] : application.volumes) {
    if (volume.external || !name.starts_with(app + "_") || ValidRecordOf(view, name)) continue;
    const std::string former = *package.former_name + name.substr(app.size());
    if (ValidRecordOf(view, former))
      context.Report(DataNotice{DataNotice::Kind::kStartsEmpty, name, former});
  }
}

}  // namespace keelson::control
