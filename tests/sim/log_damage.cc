#include "tests/sim/log_damage.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "base/check.h"
#include "raft/quorum.h"
#include "server/node/log_directory.h"
#include "storage/wal/set_aside.h"
#include "storage/wal/wal_format.h"

namespace keelson::sim {
namespace {

// Returns the entry that the member waits for, if it may be a configuration.
std::optional<raft::EntryId> DamagedConfigurationOf(SimMember& member) {
  auto aside = storage::ReadSetAside(member.disk(), server::LogDirectory(member.options()),
                                     {member.node().status().cluster_id, member.id().value()});
  if (!aside.ok() || !aside->has_value()) return std::nullopt;
  const storage::SalvagedEntry* const next = (*aside)->Find(member.node().core().last().index + 1);
  if (next == nullptr || next->intact) return std::nullopt;
  if (next->has_head && next->entry.type != raft::EntryType::kConfig) return std::nullopt;
  return next->entry.id();
}

bool LostOnlyDiskRecord(SimMember& member, const std::vector<SimMember*>& members) {
  const auto damaged = DamagedConfigurationOf(member);
  if (!damaged) return false;
  for (SimMember* const other : members) {
    const raft::EntryId last = other->node().core().last();
    if (last.term >= damaged->term && last.index >= damaged->index) return false;
  }
  const raft::Configuration known = member.node().core().View().configuration;
  const auto is_peer = [&](raft::NodeId id) { return id != member.id(); };
  const auto is_recorded = [&](raft::NodeId id) {
    return is_peer(id) && known.IncarnationOf(id) != 0;
  };
  return raft::HasQuorum(known, is_peer) && !raft::HasQuorum(known, is_recorded);
}

}  // namespace

bool StoppedForDamagedDiskRecord(SimCluster& cluster) {
  const std::vector<SimMember*> members = cluster.Current();
  const auto has_lost = [&](SimMember* member) { return LostOnlyDiskRecord(*member, members); };
  return cluster.Leader() == nullptr &&
         std::all_of(members.begin(), members.end(), std::mem_fn(&SimMember::up)) &&
         std::any_of(members.begin(), members.end(), has_lost);
}

bool SomeLogIsUnderRepair(SimCluster& cluster) {
  return std::any_of(cluster.members().begin(), cluster.members().end(), [](const auto& member) {
    const std::string set_aside =
        storage::JoinPath(server::LogDirectory(member->options()), "0000000000000000.wal");
    return !member->retired() && member->disk().Exists(set_aside).value_or(true);
  });
}

bool SomeLogHasLostItsEnd(SimCluster& cluster) {
  if (!SomeLogIsUnderRepair(cluster)) cluster.has_truncated_log = false;
  return cluster.has_truncated_log;
}

bool HasLastIntactCopy(SimCluster& cluster, SimMember& victim) {
  SimMember* const damaged = cluster.damaged_member;
  if (damaged == nullptr || damaged == &victim) return false;
  const std::vector<SimMember*> members = cluster.Current();
  return std::none_of(members.begin(), members.end(), [&](SimMember* other) {
    if (other == &victim || other == damaged) return false;
    if (!damaged->up()) return cluster.ledger().HoldsAllCommitted(other->id());
    return other->up() && other->node().core().View().durable >= damaged->node().core().commit();
  });
}

bool StoreHasLastIntactCopy(SimCluster& cluster, SimMember& member) {
  const raft::Index base = member.node().core().View().base.index;
  const std::vector<SimMember*> members = cluster.Current();
  const auto has_copy = [&](SimMember* other) {
    if (other == &member || !other->up()) return false;
    // A member with a truncated log needs a leader before it can help.
    if (cluster.has_truncated_log && other->node().repair_status().log_damaged) return false;
    return other->node().core().View().durable >= base;
  };
  return std::none_of(members.begin(), members.end(), has_copy) && SomeLogIsUnderRepair(cluster);
}

bool LogDamage::MayStrike(SimMember& victim) {
  constexpr uint64_t kRoomToRebuild = 32 << 20;
  const auto is_wiped = [](const auto& member) { return member->wiped() && !member->retired(); };
  return victim.up() && !HasLastIntactCopy(cluster_, victim) &&
         victim.disk().FreeBytes("/").value_or(0) > kRoomToRebuild &&
         std::none_of(cluster_.members().begin(), cluster_.members().end(), is_wiped) &&
         cluster_.ledger().Decide([&victim](raft::NodeId id) { return id != victim.id(); });
}

// The offsets are those of a frame in storage/wal/README.md.
std::vector<LogDamage::Group> LogDamage::GroupsOf(SimMember& member) {
  const std::string dir = server::LogDirectory(member.options());
  const std::vector<std::string> names = member.disk().List(dir).value();
  std::vector<Group> groups;
  for (const std::string& name : names) {
    if (!name.ends_with(".wal")) continue;
    const std::string path = storage::JoinPath(dir, name);
    const std::string file = storage::ReadFile(member.disk(), path, 64 << 20).value();
    for (size_t at = storage::kAreaOffset; at + storage::kFrameBytes <= file.size();
         at += storage::kWalSectorBytes) {
      const char* const frame = file.data() + at;
      const auto entries = GetLittle<uint32_t>(frame + 12);
      if (GetLittle<uint32_t>(frame + 4) != storage::kFrameTag || entries == 0) continue;
      const auto prev = GetLittle<uint64_t>(frame + 72);
      const uint64_t bytes = std::min<uint64_t>(GetLittle<uint32_t>(frame + 8), file.size() - at);
      groups.push_back({path, at, bytes, GetLittle<uint64_t>(frame + 16), prev, prev + entries});
    }
  }
  std::stable_sort(groups.begin(), groups.end(),
                   [](const Group& a, const Group& b) { return a.number > b.number; });
  return groups;
}

void LogDamage::Strike(const std::vector<SimMember*>& victims) {
  const auto may_strike = [this](SimMember* victim) { return MayStrike(*victim); };
  if (SomeLogIsUnderRepair(cluster_) || !std::all_of(victims.begin(), victims.end(), may_strike)) {
    return;
  }
  Dice& dice = cluster_.dice();
  std::vector<Group> damaged;
  for (SimMember* const victim : victims) {
    // A write that is not synced may be torn as well as damaged, which no repair could tell apart.
    victim->PowerLoss();
    victim->disk().Repair();
    std::vector<Group> groups = GroupsOf(*victim);
    std::erase_if(groups, [&damaged](const Group& group) {
      return std::any_of(damaged.begin(), damaged.end(), [&group](const Group& other) {
        return group.prev < other.last && other.prev < group.last;
      });
    });
    if (groups.empty()) {
      cluster_.StartLater(*victim, std::chrono::milliseconds(5));
      continue;
    }
    // The newest entries are in no store yet.
    const size_t among = dice.OneIn(4) ? groups.size() : std::min<size_t>(groups.size(), 4);
    damaged.push_back(groups[dice.Below(among)]);
    // A lost frame takes entries of earlier groups with it.
    const bool burst = victims.size() == 1 && dice.OneIn(3);
    FlipAndStart(*victim, damaged.back(), burst ? 2 + dice.Below(20) : 1);
  }
}

void LogDamage::Truncate(SimMember& victim) {
  const raft::Configuration& membership = cluster_.ledger().membership();
  const std::vector<SimMember*> members = cluster_.Current();
  const auto agrees = [&](SimMember* member) {
    return member->up() && member->node().configuration() == membership &&
           membership.IncarnationOf(member->id()) != 0;
  };
  if (SomeLogIsUnderRepair(cluster_) || !MayStrike(victim) || membership.IsJoint() ||
      !membership.IsMember(victim.id()) || !std::all_of(members.begin(), members.end(), agrees)) {
    return;
  }
  victim.PowerLoss();
  victim.disk().Repair();
  cluster_.StartLater(victim, std::chrono::milliseconds(50));
  const std::vector<Group> groups = GroupsOf(victim);
  if (groups.empty()) return;
  Dice& dice = cluster_.dice();
  const Group& group = groups[dice.OneIn(2) ? 0 : dice.Below(groups.size())];
  const std::string whole = storage::ReadFile(victim.disk(), group.path, 64 << 20).value();
  const uint64_t size = dice.OneIn(3) ? group.offset : dice.Below(whole.size());
  const auto replace = [&](const std::string& bytes) {
    KEELSON_CHECK(storage::WriteFileDurably(victim.disk(), group.path, bytes).ok(),
                  "there is room");
  };
  cluster_.world().Tell(absl::StrCat(victim.name(), ": ", group.path, " is truncated to ", size));
  replace(whole.substr(0, size));
  const absl::Status started = victim.Start();
  if (absl::IsDataLoss(started)) {
    cluster_.Count("starts refused for a truncated log");
    return replace(whole);
  }
  if (!started.ok()) cluster_.truth().Violated(victim.name() + ": " + started.ToString());
  cluster_.NoteStart(victim);
  cluster_.has_truncated_log = victim.node().repair_status().log_damaged;
  cluster_.Count(cluster_.has_truncated_log ? "truncated logs that needed a peer"
                                            : "truncated logs rebuilt without a peer");
}

void LogDamage::FlipAndStart(SimMember& member, const Group& group, uint64_t flips) {
  std::vector<uint64_t> bits(flips);
  for (uint64_t& bit : bits) bit = 8 * group.offset + cluster_.dice().Below(8 * group.bytes);
  const auto flip = [&] {
    for (const uint64_t bit : bits) {
      KEELSON_CHECK(member.disk().FlipBit(group.path, bit).ok(), "the segment is there");
    }
  };
  const auto segment = [&] { return storage::ReadFile(member.disk(), group.path, 64 << 20); };
  cluster_.world().Tell(absl::StrCat(member.name(), ": ", flips, " bits flip in entries ",
                                     group.prev + 1, " to ", group.last));
  flip();
  const std::string damaged = segment().value().substr(group.offset, group.bytes);
  const absl::Status started = member.Start();
  // The old content of a recycled segment is no part of the log until the log's end reaches it.
  const auto now = segment();
  if (now.ok() && now->find(damaged, group.offset) == group.offset) flip();
  if (started.ok()) {
    cluster_.NoteStart(member);
    const server::RepairStatus repair = member.node().repair_status();
    if (repair.log_damages == 0) return;
    return cluster_.Count(repair.log_damaged ? "damaged logs that needed a peer"
                                             : "damaged logs rebuilt without a peer");
  }
  // A damaged last group can look like a torn write. The identity file then shows that it is lost.
  const bool misses_group =
      absl::StrContains(started.message(), absl::StrCat("knows group ", group.number, ";"));
  if (!absl::IsDataLoss(started) && !misses_group) {
    cluster_.truth().Violated(absl::StrCat(member.name(), " does not start: ", started.ToString()));
  }
  cluster_.Count("starts refused for a damaged log");
  cluster_.StartLater(member, std::chrono::milliseconds(50));
}

}  // namespace keelson::sim
