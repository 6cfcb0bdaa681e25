// Keeps an outdated copy of a volume from taking the name that the valid copy needs on this host.
// The scheduler cannot prevent that, because a fail-over brings a whole image to a host.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/mirror/aliases.h"
#include "cluster/mirror/replica.h"

namespace keelson::mirror {

// Null unless containers may use the mirror's file system.
Replica* FindMounted(const Replicas& replicas, const std::string& mirror);
bool MirrorHolds(const Replicas& replicas, const std::string& mirror, const std::string& volume);
// Whether a container of `app`, or else of any application, is being created.
bool IsPreparing(const Context& context, const std::optional<model::AppId>& app);

// Loop thread only. It lives as long as the loop runs anything.
class OutdatedCopies {
 public:
  // All outlive it.
  OutdatedCopies(const Context& context, const Replicas& replicas, Aliases& aliases)
      : context_(context), replicas_(replicas), aliases_(aliases) {}

  // Whether the valid copy is in a mounted mirror, but its name may belong to a plain copy.
  bool MayBeCovered(const std::string& volume) const;
  // Moves such a plain copy to the trash.
  Future<Done> Uncover(std::string volume, model::DataKind kind);

  // Returns the record that makes the copy of `volume` in `mirror` an outdated one.
  std::optional<model::Volume> SupersedingRecord(const std::string& volume,
                                                 const std::string& mirror) const;
  // Whether such a copy has an alias, but no entry in the ledger, as after a crash.
  bool LacksMark(const std::string& volume, const std::string& mirror) const;
  // Renames such a copy, unless it may be the beginning of a new volume: if it is empty, or if it
  // has an alias that the ledger does not mark as outdated.
  Future<Done> SetAsideIfSuperseded(std::string volume, std::string mirror);
  // Renames each such copy of which this host also has the valid one.
  void SetHiddenAside();

 private:
  bool IsMarked(const std::string& volume) const;

  const Context& context_;
  const Replicas& replicas_;
  Aliases& aliases_;
  // A second caller could take away the volume that the first one makes afterwards.
  std::set<std::string> locked_;
};

}  // namespace keelson::mirror
