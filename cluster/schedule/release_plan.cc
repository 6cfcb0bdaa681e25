#include "cluster/schedule/release_plan.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "cluster/model/spec_hash.h"
#include "cluster/model/volume.h"
#include "cluster/schedule/quorum.h"

namespace keelson::schedule {
namespace {

std::vector<std::string> WrittenPathsOf(const ServicePlan& plan) {
  std::vector<std::string> paths;
  if (plan.service.host_paths.empty()) return paths;
  for (const model::MountSpec& mount : plan.service.spec->mounts) {
    if (LocalDataOf(mount) == model::DataKind::kHostPath) paths.push_back(mount.source);
  }
  return paths;
}

void FindPathReaders(ReleasePlan& plan) {
  for (auto& [name, writer] : plan.services) {
    for (const std::string& path : WrittenPathsOf(writer)) {
      const auto overlaps = [&path](const std::string& other) {
        return model::PathsOverlap(path, other);
      };
      for (const auto& [other, reader] : plan.services) {
        const bool reads = absl::c_any_of(reader.service.host_paths, overlaps);
        if (reads && absl::c_none_of(WrittenPathsOf(reader), overlaps))
          writer.path_readers.push_back(other);
      }
    }
  }
}

}  // namespace

ReleasePlan MakePlan(const model::Release& release) {
  constexpr size_t kOwnerDigits = 8;
  const model::ApplicationSpec& application = release.application;
  ReleasePlan plan{.number = release.number, .affinity = AffinityOf(application)};
  for (const auto& [name, spec] : application.services) {
    plan.services[name] = {.service = ServiceOf(name, spec),
                           .networks = NetworksOf(*spec, application),
                           .volumes = VolumesOf(*spec, application),
                           .document_hash = DocumentHash(spec, application),
                           .container_hash = ContainerHash(*spec, application)};
  }
  for (auto& [name, user] : plan.services) {
    for (const std::string& other : user.service.beside) {
      const auto owner = plan.services.find(other);
      if (owner == plan.services.end()) continue;
      absl::StrAppend(&user.owners_suffix, "+",
                      owner->second.document_hash.substr(0, kOwnerDigits));
      user.container_hash.reset();
      owner->second.container_hash.reset();
    }
  }
  for (auto& [name, peers] : QuorumPeersIn(application))
    plan.services.at(name).service.peers = std::move(peers);
  if (SingleHostNetworkOf(application)) plan.whole = WholeOf(application);
  FindPathReaders(plan);
  return plan;
}

const ReleasePlan& PlanCache::PlanOf(const model::AppId& app, const model::Release& release) {
  KEELSON_CHECK(release.origin.object != nullptr, "a view's release was read from its record");
  Entry& entry = entries_[app];
  if (entry.source.object != release.origin.object) entry = {release.origin, MakePlan(release)};
  return entry.plan;
}

}  // namespace keelson::schedule
