// The one table of the keys below /keelson/, with their readers and writers. kvd derives the
// permissions of hosts from it, and kvctl those of an application's users. cluster/model/README.md
// describes the values.
#pragma once

#include <cstdint>
#include <string_view>

namespace keelson::cluster_keys {

inline constexpr char kRoot[] = "/keelson/";

// The cluster's certificate authority. Only the members write these keys.
inline constexpr char kAuthority[] = "/keelson/authority";
inline constexpr char kSecretKeys[] = "/keelson/authority/secrets";
inline constexpr char kIdentities[] = "/keelson/identities/";
inline constexpr char kRevoked[] = "/keelson/revoked/";

inline constexpr char kHosts[] = "/keelson/hosts/";
inline constexpr char kSettings[] = "/keelson/settings/";
inline constexpr char kSubnets[] = "/keelson/subnets/";
inline constexpr char kAllocations[] = "/keelson/allocations/";
inline constexpr char kPlaces[] = "/keelson/places/";
// The records of volumes, ports and service addresses lie below kPlaces, and have its permissions.
inline constexpr char kResources[] = "/keelson/places/_/";
inline constexpr char kVolumes[] = "/keelson/places/_/volumes/";
inline constexpr char kPorts[] = "/keelson/places/_/ports/";
inline constexpr char kAddresses[] = "/keelson/places/_/addresses/";
inline constexpr char kApps[] = "/keelson/apps/";
inline constexpr char kFiles[] = "/keelson/files/";
inline constexpr char kExclusive[] = "/keelson/exclusive/";
inline constexpr char kScheduler[] = "/keelson/scheduler";
inline constexpr char kMachines[] = "/keelson/machines/";
// Nothing is stored here. The permission to write exec/APP allows commands in APP's containers.
inline constexpr char kExec[] = "/keelson/exec/";

// The members open the sealed values `for_hosts` and `for_managers` of these records.
inline constexpr char kRoutes[] = "/keelson/places/_/routes/";
inline constexpr char kCertificates[] = "/keelson/places/_/certificates/";
inline constexpr char kIssuers[] = "/keelson/places/_/issuers/";
inline constexpr char kWebhooks[] = "/keelson/settings/_/webhooks/";

// Released versions keep these below kFiles. A new record whose permissions fit no row gets a row
// of its own, with `since`.
inline constexpr char kEvents[] = "/keelson/files/_/events/";
inline constexpr char kEventCursor[] = "/keelson/files/_/event-cursor";
inline constexpr char kAlerts[] = "/keelson/files/_/alerts/";
inline constexpr char kOutbox[] = "/keelson/files/_/outbox/";

// Which hosts may read the keys. A manager reads all keys below kRoot.
enum class HostReaders {
  kManagers,
  kOwnHost,  // Each host, below its own name.
  kAllHosts,
};

// Which hosts may write the keys.
enum class HostWriters {
  kNone,
  kOwnHost,          // Each host, below its own name.
  kOwnOutputs,       // Each host, below APP/outputs/ and its own name.
  kSchedulerLeader,  // The manager that holds kScheduler.
  kHostClaim,        // Any host may take a free key under its own name, and release it.
  kManagerClaim,     // The same for one key, and for managers only.
};

// What the users with a permission for some application may do with the keys.
enum class AppUsers {
  kNo,
  kRead,
  kAddFiles,  // Their permission to write only adds shipped files, and changes or deletes nothing.
};

// For decisions that are not replicated, such as those about reads.
inline constexpr uint32_t kAnyVersion = UINT32_MAX;

struct Row {
  std::string_view prefix;
  HostReaders readers;
  HostWriters writers;
  AppUsers users;
  // The cluster version from which the row counts. All members must judge a log entry alike, so a
  // released row never changes: a row with the next version adds to it.
  uint32_t since = 0;
};

inline constexpr Row kTable[] = {
    {kAuthority, HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo},
    {kIdentities, HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo},
    {kRevoked, HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo},
    {kScheduler, HostReaders::kAllHosts, HostWriters::kManagerClaim, AppUsers::kRead},
    {kHosts, HostReaders::kAllHosts, HostWriters::kOwnHost, AppUsers::kRead},
    {kSettings, HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kRead},
    {kSubnets, HostReaders::kAllHosts, HostWriters::kHostClaim, AppUsers::kRead},
    {kPlaces, HostReaders::kAllHosts, HostWriters::kSchedulerLeader, AppUsers::kRead},
    {kExclusive, HostReaders::kAllHosts, HostWriters::kHostClaim, AppUsers::kNo},
    {kAllocations, HostReaders::kOwnHost, HostWriters::kSchedulerLeader, AppUsers::kNo},
    {kApps, HostReaders::kManagers, HostWriters::kSchedulerLeader, AppUsers::kNo},
    {kApps, HostReaders::kManagers, HostWriters::kOwnOutputs, AppUsers::kNo, 7},
    // Any host may also read one file whose digest it knows.
    {kFiles, HostReaders::kManagers, HostWriters::kSchedulerLeader, AppUsers::kNo},
    {kFiles, HostReaders::kManagers, HostWriters::kSchedulerLeader, AppUsers::kAddFiles, 7},
    {kExec, HostReaders::kManagers, HostWriters::kNone, AppUsers::kNo},
    {kMachines, HostReaders::kManagers, HostWriters::kNone, AppUsers::kNo},
};

}  // namespace keelson::cluster_keys
