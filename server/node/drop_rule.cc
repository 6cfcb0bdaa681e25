#include "server/node/drop_rule.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/config_codec.h"
#include "raft/quorum.h"

namespace keelson::server {
namespace {

// The configurations under which a leader may have committed the damaged entry.
struct Configurations {
  std::vector<raft::Configuration> readable;
  bool complete = true;

  // Returns 0 if no configuration records the member's disk.
  uint64_t IncarnationOf(raft::NodeId id) const {
    for (const raft::Configuration& configuration : readable) {
      if (configuration.IncarnationOf(id) != 0) return configuration.IncarnationOf(id);
    }
    return 0;
  }
};

Configurations FindConfigurations(const IntactLog& log, const storage::SetAside& aside) {
  Configurations found{.readable = {log.latest}};
  for (const storage::SalvagedEntry& kept : aside.entries) {
    if (kept.entry.index <= log.last.index) continue;
    if (kept.has_head && kept.entry.type != raft::EntryType::kConfig) continue;
    auto decoded = raft::DecodeConfiguration(kept.entry.bytes());
    if (kept.intact && decoded.ok()) {
      found.readable.push_back(*std::move(decoded));
    } else {
      found.complete = false;
    }
  }
  return found;
}

// The peers' responses are about one index and term, which must stand for the whole promise.
bool IsIdentified(const IntactLog& log, const storage::SetAside& aside) {
  const auto before = std::find_if(aside.entries.begin(), aside.entries.end(),
                                   [&](const auto& kept) { return kept.entry.id() == log.last; });
  return aside.entries.end() - before >= 2 && !(before + 1)->entry.term.IsNone() &&
         aside.entries.back().entry.id() == aside.promised;
}

}  // namespace

bool MayDropDamagedEnd(const IntactLog& log, const storage::SetAside& aside,
                       const Incarnations& lacking) {
  if (log.last.index < aside.commit || log.latest.voters.empty() || !IsIdentified(log, aside)) {
    return false;
  }
  const Configurations configurations = FindConfigurations(log, aside);
  const auto lacks = [&](raft::NodeId id) {
    const uint64_t recorded = configurations.IncarnationOf(id);
    return lacking.contains(id) && (recorded == 0 || recorded == lacking.at(id));
  };
  // A leader records its own disk directly after its first entry.
  const bool leaders_are_recorded =
      configurations.complete && aside.entries.back().entry.type != raft::EntryType::kNoop;
  for (const raft::Configuration* configuration : {&log.committed, &log.latest}) {
    for (const auto& [id, info] : configuration->members) {
      const bool may_lead =
          !leaders_are_recorded || info.incarnation != 0 || configurations.IncarnationOf(id) != 0;
      if (id != log.member && may_lead && !lacks(id)) return false;
    }
  }
  // An unreadable configuration may record a disk that held the entry and was wiped since.
  const auto never_had = [&](raft::NodeId id) {
    return lacks(id) && (configurations.complete || configurations.IncarnationOf(id) != 0);
  };
  if (raft::HasQuorum(log.latest, never_had)) return true;
  const auto may_have_committed = [&](const raft::Configuration& configuration) {
    return raft::HasQuorum(configuration, [&](raft::NodeId id) { return !lacks(id); });
  };
  return configurations.complete && std::none_of(configurations.readable.begin(),
                                                 configurations.readable.end(), may_have_committed);
}

}  // namespace keelson::server
