// Takes volumes off this host, and keeps their data for a while (TRASH.md).
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/agent/volumes/undeletions.h"

namespace keelson::agent {

// Loop thread only, after its construction. It lives as long as the loop runs anything.
class Trash {
 public:
  using Cause = model::DeletedVolume::Cause;
  enum class Mode { kKeep, kPurge };

  // One copy of a volume that is about to be deleted.
  struct Source {
    model::DeletedVolume volume = {};  // Its name, `is_directory`, labels and options.
    VolumeFiles files = {};
    TrashFiles::Transfer transfer = TrashFiles::Transfer::kRename;
  };
  // Takes the files. The caller may delete what is left of them if it succeeds.
  using Taker = std::function<client::Future<Done>(Source)>;
  // Deletes the volume from this host's mirrors.
  using MirrorRemover = std::function<client::Future<Done>(std::string name, Taker take)>;

  // `host` outlives it, and has not started yet.
  Trash(TrashContext context, Host& host);

  void Start();
  void SetMirrorRemover(MirrorRemover remove) { remove_mirrored_ = std::move(remove); }
  TrashBins& bins() { return bins_; }

  // Removes this host's copy for a user, and notes that in the ledger. It only forgets a host path.
  // Yields whether the trash has received data. These errors have had no effect: AlreadyExists if a
  // container has the volume, Unimplemented if the trash lacks the space or the means to keep it,
  // and InvalidArgument for any other refusal.
  client::Future<bool> Remove(std::string name, Mode mode);
  // Removes a copy that another one has replaced, and the cluster's exited containers that have it.
  // `stored_as` is its present name. It is safe to repeat.
  client::Future<Done> Discard(std::string name, Cause cause, std::string stored_as);
  // The same for the copies in this host's mirrors, once a plain volume has replaced them.
  client::Future<Done> DiscardFromMirrors(std::string name, Cause cause);
  // Removes the outdated plain copy of a volume whose valid copy is in a mirror of this host.
  client::Future<Done> DiscardPlain(std::string name);
  // A Taker for files that no longer have the name of their volume.
  client::Future<Done> Take(Source source, Cause cause);

  // As Undeletions::Run.
  client::Future<Done> Undelete(std::string id);

  // Waits while the volume is on its way into or out of the trash. Fails after some seconds.
  client::Future<Done> AwaitUsable(std::string name);
  // Yields whether `error` is a DiskShortage that the trash has now made up for.
  client::Future<bool> MakeRoomFor(absl::Status error);

 private:
  struct Removal {
    std::string name = {};
    std::string stored_as = {};
    Cause cause = Cause::kRemoved;
    Mode mode = Mode::kKeep;
    bool spares_mirrors = false;
    std::optional<std::string> entry = {};  // The directory of the last one that it has made.

    bool is_users() const {
      return !spares_mirrors && (cause == Cause::kRemoved || cause == Cause::kOutdated);
    }
  };

  absl::Status CheckUsable(const std::string& name) const;
  std::optional<model::Volume> RecordOf(const std::string& name) const;
  client::Future<Done> Keep(Removal* removal, Source source);
  client::Future<Done> Run(Removal* removal);
  client::Future<Done> RemoveEverywhere(Removal* removal);
  client::Future<Done> RemoveDirectory(Removal* removal);
  client::Future<Done> RemoveFromEngine(Removal* removal);
  client::Future<Done> ReleaseContainers(const Removal& removal);

  const TrashContext context_;
  Host& host_;
  TrashBins bins_{context_};
  Undeletions undeletions_{context_, host_, bins_};
  MirrorRemover remove_mirrored_;
  std::set<std::string> removing_;
};

}  // namespace keelson::agent
