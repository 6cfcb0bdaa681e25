// Lists, undeletes and purges the volumes in the trash of the hosts.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/volumes/trash_seam.h"

namespace keelson::control {

struct TrashedCopy : model::DeletedVolume {
  api::HostAddress host = {};
};

struct TrashListing {
  std::vector<TrashedCopy> entries = {};  // By name; of one name, the newest data comes last.
  std::map<std::string, absl::Status> unreachable = {};  // By host.
};

// Asks `host`, or else all hosts.
Future<TrashListing> ListTrash(const Context& context, std::optional<std::string> host);

// Returns the entries that `word`, which is the name of a volume or an id, stands for. Fails if
// there is none, or if a host that may have another one is unreachable.
Future<std::vector<TrashedCopy>> FindInTrash(const Context& context, std::string word,
                                             std::optional<std::string> host);

// Reports DataNotice, with the id of the entry, for each volume that `application` is about to
// create while the trash has its former data. It skips hosts that cannot be asked.
Future<Done> ReportTrashedData(const Context& context, const model::ClusterView& view,
                               const model::ApplicationSpec& application);

struct Undeleted {
  std::vector<TrashedCopy> entries = {};  // A global service has one for each host.
  size_t others = 0;                      // Entries of that name that stay in the trash.
};

// Makes the newest data of a name, or the entry with an id, the valid copy. Only with an id does it
// replace a volume that exists, which then goes to the trash; so a repeated call changes nothing.
Future<Undeleted> UndeleteVolume(const Context& context, std::string word,
                                 std::optional<std::string> host);

// Deletes the entries for good. Reports VolumeRemoval for each.
Future<Done> PurgeFromTrash(const Context& context, std::vector<TrashedCopy> entries);

}  // namespace keelson::control
