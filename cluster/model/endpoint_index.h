// The endpoint index of a large cluster: a copy of each task's endpoint and status, filed by
// network, so that a host can watch only its own networks. cluster/discovery/README.md has the
// protocol.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// The scheduler leader derives these keys from other records. No view contains them.
inline constexpr char kDerivedKeys[] = "/keelson/places/_derived/";
inline constexpr char kIndexKeys[] = "/keelson/places/_derived/index/";
// A list of the ids of the needed images that no registry has.
inline constexpr char kIndexedImages[] = "/keelson/places/_derived/index/_images";

// The leader keeps the index while this record exists.
struct IndexState {
  static constexpr char kKeys[] = "/keelson/places/_/index/state";

  // The id of the store in which the index was completed. A restored store has another id.
  std::optional<std::string> cluster = {};
};
void Describe(Fields<IndexState>& field);

// Whether the index is complete, and the scheduler leader is of a version that keeps it.
bool HasUsableIndex(const ClusterView& view, uint64_t cluster);

// Whether the service has clients outside its networks: by a published port, a route, or a name
// that it has chosen in the registry.
bool ConcernsAllHosts(const ServiceSpec& spec);

// Prefixes below kIndexKeys: one for each network, and one for the tasks that concern all hosts.
using IndexGroups = std::set<std::string>;
IndexGroups GroupsOfTask(const Task& task);
IndexGroups GroupsOfHost(const ClusterView& view, const std::string& host);

std::string IndexKey(const std::string& group, const TaskId& task);
std::optional<TaskId> TaskOfIndexKey(const std::string& key);

// The stored texts of the two records.
struct IndexEntry {
  std::optional<std::string> endpoint = {};
  std::optional<std::string> status = {};
};
void Describe(Fields<IndexEntry>& field);
IndexEntry IndexEntryOf(const Task& task);

}  // namespace keelson::model
