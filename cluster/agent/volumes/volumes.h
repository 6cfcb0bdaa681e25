// The volumes of this host's containers. Whoever wrote the allocation, a container starts only on
// the valid copy of its data, or on an empty one that the scheduler has allowed.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/agent/files/files.h"
#include "cluster/agent/volumes/volume_ledger.h"
#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/link.h"

namespace keelson::agent {

class Trash;

// The volumes of a container whose image declares `targets`, or of an existing container. The
// anonymous volumes and host paths of a job are not among them.
std::vector<model::DataMount> DataOf(const model::Allocation& allocation,
                                     const std::vector<std::string>& targets);
std::vector<model::DataMount> DataOf(const model::Allocation& allocation,
                                     const engine::Container& container);

// Loop thread only. It lives as long as the loop runs anything. The references that its coroutines
// take must outlive their futures.
class Volumes {
 public:
  struct Parts {  // all outlive it
    engine::Link& link;
    engine::Workers& workers;
    Disk& disk;
    Files& files;
    VolumeLedger& ledger;
    // Yields once no move keeps containers off this host's copy of the volume. Optional.
    std::function<client::Future<Done>(const std::string& name)> await_moves = {};
  };
  using Data = std::vector<model::DataMount>;
  enum class Purpose { kCreate, kStart };

  explicit Volumes(Parts parts) : parts_(std::move(parts)) {}

  // For the volumes that lie in mirrored images (cluster/mirror).
  struct MirrorHooks {
    // Runs before each check. Waits for the image, and makes the volume exist on this host.
    std::function<client::Future<Done>(const model::Allocation&, const model::DataMount&)> prepare =
        {};
  };
  void SetMirrorHooks(MirrorHooks hooks) { mirror_hooks_ = std::move(hooks); }
  bool IsMirrored(const std::string& name) const {
    const std::optional<model::Volume> known = parts_.ledger.Known(name);
    return known && known->mirror;
  }

  // Null only in tests that have no files in their volumes.
  Trash* trash() const { return trash_; }
  void SetTrash(Trash* trash) { trash_ = trash; }

  // FailedPrecondition if this host has lost one of `data`, has an outdated copy, or lacks an
  // external volume, and if a restored store cannot know yet that a volume is new.
  // Deletes the outdated copy of an ephemeral volume.
  client::Future<Done> Check(const model::Allocation& allocation, const Data& data,
                             Purpose purpose);
  // Creates missing host paths if the allocation allows that. FailedPrecondition if it does not.
  client::Future<Done> PrepareHostPaths(const model::Allocation& allocation);
  // Creates the engine's volumes, and enters `data` into the ledger. Yields once the records name
  // this host, so that no container writes to data that the cluster does not know, and no two hosts
  // begin the same volume.
  client::Future<Done> Create(const model::Allocation& allocation, const Data& data);

  // Returns the host name for a new container, unless the service or the engine chooses it.
  std::optional<std::string> HostnameOf(const model::Allocation& allocation,
                                        const Data& data) const;

  // Enters the data of an existing container, which an earlier version may have created.
  void Adopt(const model::Allocation& allocation, const engine::Container& container);
  // Makes `mount`, which exists on this host, a volume of `owner` before any container uses it.
  // Fails as Check and Create do.
  client::Future<Done> Record(model::SlotId owner, model::DataMount mount, model::Millis now);
  // Yields once the store knows whether this host has a copy of `name`.
  client::Future<Done> Report(std::string name);
  // Returns the path of the host path `name`, if containers have written to it on this host.
  std::optional<std::string> FindHostPath(const std::string& name) const;
  // Reads which volumes the host has.
  client::Future<Done> List();

 private:
  client::Future<bool> TryList();
  // Yields the names of those of `paths` that exist, on the disk on which they were before.
  client::Future<std::vector<std::string>> FindHostPaths(std::map<std::string, std::string> paths);
  client::Future<bool> Exists(const model::DataMount& mount);
  // FailedPrecondition if `driver_opts` bind the volume to a directory whose disk is not mounted.
  client::Future<Done> CheckBoundDirectory(const model::Allocation& allocation, std::string name);
  // FailedPrecondition if a new generation would begin with the data of an earlier one.
  client::Future<Done> CheckNotOutdated(const model::Allocation& allocation,
                                        const model::DataMount& mount);
  absl::Status MayBegin(const std::string& name);
  client::Future<Done> CheckOne(const model::Allocation& allocation, const model::DataMount& mount,
                                Purpose purpose);
  client::Future<Done> Delete(const model::DataMount& mount);
  client::Future<Done> CreateInEngine(const model::Allocation& allocation, const Data& data);

  const Parts parts_;
  MirrorHooks mirror_hooks_;
  Trash* trash_ = nullptr;
};

}  // namespace keelson::agent
