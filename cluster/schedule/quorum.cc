#include "cluster/schedule/quorum.h"

#include <utility>

namespace keelson::schedule {
namespace {

// Services that are built from one context have one image under several names.
std::string IdentityOfImage(const model::ServiceSpec& spec) {
  return spec.pinned ? spec.pinned->substr(spec.pinned->find('@') + 1) : spec.image;
}

}  // namespace

std::map<std::string, std::set<std::string>> QuorumPeersIn(
    const model::ApplicationSpec& application) {
  constexpr size_t kSmallestQuorum = 3;
  using Writers = std::multimap<std::string, std::string>;  // By the source of their mount.
  std::map<std::pair<std::string, std::string>, Writers> by_image_and_path;
  for (const auto& [name, spec] : application.services) {
    if (IsGlobal(*spec) || ReplicasOf(*spec) != 1) continue;
    for (const model::MountSpec& mount : spec->mounts) {
      if (!LocalDataOf(mount) || mount.read_only) continue;
      const std::string path(model::WithoutTrailingSlash(mount.target));
      by_image_and_path[{IdentityOfImage(*spec), path}].emplace(mount.source, name);
    }
  }
  std::map<std::string, std::set<std::string>> peers;
  for (const auto& [kind, writers] : by_image_and_path) {
    std::set<std::string> members;
    for (const auto& [source, name] : writers) {
      // An anonymous volume has no source, and is never shared.
      if (source.empty() || writers.count(source) == 1) members.insert(name);
    }
    if (members.size() < kSmallestQuorum) continue;
    for (const std::string& name : members) peers[name].insert(members.begin(), members.end());
  }
  for (auto& [name, others] : peers) others.erase(name);
  return peers;
}

}  // namespace keelson::schedule
