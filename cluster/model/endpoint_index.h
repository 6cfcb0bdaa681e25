// The endpoint index of a large cluster: copies of the tasks' endpoints and statuses and of the
// services' addresses, filed by network, so that a host can watch only its own networks. It also
// has a summary of each host. cluster/discovery/README.md has the protocol.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <variant>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// The scheduler leader derives these keys from other records. No view contains them.
inline constexpr char kDerivedKeys[] = "/keelson/places/_derived/";
inline constexpr char kIndexKeys[] = "/keelson/places/_derived/index/";
inline constexpr char kIndexedHosts[] = "/keelson/places/_derived/index/_hosts/";
// A list of the ids of the needed images that no registry has.
inline constexpr char kIndexedImages[] = "/keelson/places/_derived/index/_images";

// The leader keeps the index while this record exists.
struct IndexState {
  static constexpr char kKeys[] = "/keelson/places/_/index/state";

  // The id of the store in which the index was completed. A restored store has another id.
  std::optional<std::string> cluster = {};
  // The revision of the scheduler's key during the last leadership that has completed the index.
  std::optional<int64_t> fence = {};

  friend bool operator==(const IndexState&, const IndexState&) = default;
};
void Describe(Fields<IndexState>& field);

enum class IndexHealth {
  kUnusable,    // The store has no complete index.
  kLeaderless,  // There is no scheduler leader.
  kBehind,      // The leader has not completed it yet, or is of a version that never will.
  kCurrent,
};
IndexHealth IndexHealthOf(const ClusterView& view, uint64_t cluster);

// The fields that other hosts need. They change rarely. REQUIRES: `host.info` is set.
HostInfo SummaryOf(const HostView& host);

// Whether the service has clients outside its networks: by a published port, a route, or a name
// that it has chosen in the registry.
bool ConcernsAllHosts(const ServiceSpec& spec);

// Prefixes below kIndexKeys: one for each network, and one for the tasks that concern all hosts.
using IndexGroups = std::set<std::string>;
IndexGroups GroupsOfTask(const Task& task);
IndexGroups GroupsOfAddress(const ServiceAddress& address);
IndexGroups GroupsOfHost(const ClusterView& view, const std::string& host);

// The entry of a task is an IndexEntry, and that of an address is a ServiceAddress.
using IndexSubject = std::variant<TaskId, AddressNumber>;
std::string IndexKey(const std::string& group, const IndexSubject& subject);
std::optional<IndexSubject> SubjectOfIndexKey(const std::string& key);

// The stored texts of the two records.
struct IndexEntry {
  std::optional<std::string> endpoint = {};
  std::optional<std::string> status = {};
};
void Describe(Fields<IndexEntry>& field);
IndexEntry IndexEntryOf(const Task& task);

}  // namespace keelson::model
