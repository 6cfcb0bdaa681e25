// One simulation of the whole container layer, from one seed.
#pragma once

#include <cstdint>

#include "tests/sim/run_seed.h"

namespace keelson::sim {

// Applications come, change and go on four hosts while everything fails now and then. Then all
// works again, and what runs has to be what people want. A broken rule ends the process with the
// seed.
SeedResult RunHosts(uint64_t seed);

// What a campaign of CI's size must have met.
inline constexpr const char* kHostsMustMeet[] = {
    "applications that came to be failed",
    "applications that came to be ready",
    "applications that came to be stopped",
    "applications that came to be undone",
    "broken programs that ended",
    "containers that a store had forgotten",
    "containers that ended by themselves",
    "containers that found their data",
    "events of engines that were lost",
    "stray processes that were killed",
    "fault: agent killed",
    "fault: agent paused",
    "fault: container ends",
    "fault: disk full",
    "fault: engine hangs",
    "fault: engine stopped",
    "fault: engine without its disk",
    "fault: host cut off from the store",
    "fault: host without power",
    "fault: leader killed",
    "fault: member killed",
    "fault: member paused",
    "fault: no majority",
    "fault: overlay cut",
    "fault: store restored from a backup",
    "fault: all hosts without power",
    "fault: link between copies cut",
    "fault: store with mirrors restored",
    "fence handlers that refused",
    "fences without an agent",
    "mirrored volumes that changed their host",
    "orders stored: move of a mirror",
    "writes acknowledged without the copy",
    "healed clusters without a problem",
    "hosts taken for lost",
    "hosts whose full disk refused a write",
    "lasting fault: all links cut",
    "lasting fault: disk full",
    "lasting fault: engine stopped",
    "lasting fault: engine stopped with live-restore",
    "lasting fault: host isolated",
    "lasting fault: one link cut",
    "orders stored: down",
    "orders stored: roll back",
    "orders stored: scale",
    "incomplete copies removed",
    "moves that switched",
    "trashed: converted",
    "trashed: moved",
    "trashed: removed",
    "trashed: restored",
    "volumes undeleted",
    "containers that found restored data",
    "fault: crash between two changes of a volume",
    "writes that were purged",
    "writes whose time in the trash was over",
    "stores restored to the moment before a switch",
    "ports claimed",
    "service addresses written",
    "services that did not serve for a minute",
    "schedulers elected",
    "views with indexed tasks",
    "views without other networks",
    "volumes that started empty on request",
};

}  // namespace keelson::sim
