// Connects the volumes of this host's containers with its mirrors.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/agent/volumes/trash.h"
#include "cluster/mirror/aliases.h"
#include "cluster/mirror/outdated_copies.h"

namespace keelson::mirror {

// Loop thread only. It lives as long as the loop runs anything.
class MirroredVolumes {
 public:
  // Both outlive it. Installs the hooks of the host's volumes.
  MirroredVolumes(const Context& context, const Replicas& replicas);

  void Start() { scope_.Spawn(KeepAliases()); }

  // The applications whose containers wait for a mirror for a new volume.
  std::set<model::AppId> wanted() const { return {wanted_.begin(), wanted_.end()}; }
  Aliases& aliases() { return aliases_; }
  // Null unless containers may use the mirror's file system.
  Replica* Mounted(const std::string& mirror) const { return FindMounted(replicas_, mirror); }
  // Deletes the volume from the mirror, once `take` has copied it. An entry of the trash inside the
  // image would keep the whole image on two hosts.
  Future<Done> RemoveFrom(std::string mirror, std::string volume, agent::Trash::Taker take);

 private:
  Future<Done> Prepare(const model::Allocation& allocation, const model::DataMount& mount);
  Future<Done> PrepareExisting(const model::Allocation& allocation, const model::DataMount& mount,
                               std::string mirror);
  Future<Done> PrepareNew(const model::Allocation& allocation, const model::DataMount& mount);
  // Waits for `mirror`, or else for one that takes the application's new volumes.
  Future<std::string> AwaitMount(const model::Allocation& allocation, std::string volume,
                                 std::optional<std::string> mirror);
  // Copies all volumes of an image that a user is about to discard.
  Future<Done> CopyToTrash(std::string mirror);
  Future<Done> Remove(std::string volume, agent::Trash::Taker take);

  Background KeepAliases();
  void RememberOwnVolumes();
  Future<Done> ReconcileAliases();
  // Yields whether it has made one. REQUIRES: the mirror holds the volume.
  Future<bool> MakeIdleAlias(std::string volume, std::string mirror);
  bool Holds(const std::string& mirror, const std::string& volume) const {
    return MirrorHolds(replicas_, mirror, volume);
  }
  bool IsObsolete(const std::string& volume, const std::string& mirror) const;

  const Context& context_;
  const Replicas& replicas_;
  Aliases aliases_;
  OutdatedCopies outdated_;
  std::multiset<model::AppId> wanted_;
  std::optional<std::string> sweeping_;  // The volume whose alias KeepAliases is changing.
  agent::Scope scope_;
};

}  // namespace keelson::mirror
