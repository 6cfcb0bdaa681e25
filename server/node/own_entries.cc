#include "server/node/own_entries.h"

#include <algorithm>
#include <utility>

#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/zookeeper_prefix.h"

namespace keelson::server {

OwnEntries::OwnEntries(const NodeOptions& options, Environment environment)
    : options_(options),
      env_(std::move(environment)),
      compactor_(options.auto_compaction, env_.loop->Now()) {}

void OwnEntries::Say(Subject subject, WriteKind kind, const std::string& request, Done done) {
  if (!on_their_way_.insert(subject).second) return;
  env_.write(kind, request, [this, subject, done = std::move(done)](const ApplyResult& result) {
    on_their_way_.erase(subject);
    if (done) done(result);
  });
  env_.loop->Post([] {});  // the turn's proposals may have gone already
}

void OwnEntries::SayAlarm(Subject subject, bool active, uint64_t member, AlarmKind kind) {
  v1::AlarmChange change;
  change.set_active(active);
  change.set_member(member);
  change.set_alarm(static_cast<etcdserverpb::AlarmType>(kind));
  Say(subject, WriteKind::kAlarm, change.SerializeAsString());
}

void OwnEntries::Tick(Instant now, bool caught_up) {
  if (env_.core->IsLeader()) ClearAlarmsThatPassed();
  if (caught_up) Publish();
  TellVersion();
  if (env_.core->IsLeader()) RaiseVersion();
  CompactIfDue(now);
}

void OwnEntries::Publish() {
  if (published_ || on_their_way_.contains(Subject::kSelf) || env_.core->leader().IsNone()) return;
  // Told at every start: who waits for a member waits for this line.
  const auto tell = [this] {
    published_ = true;
    env_.logger->Info(kNodeCaller, "published local member to cluster through raft",
                      {{"name", options_.name}});
  };
  const MemberFacts* const known = facts().FindMember(self());
  if (known != nullptr && known->name == options_.name &&
      known->client_urls == options_.client_urls && known->version == options_.entry_version) {
    return tell();
  }
  v1::MemberAttributes said;
  said.set_member(self());
  said.set_name(options_.name);
  for (const std::string& url : options_.client_urls) said.add_client_urls(url);
  said.set_version(options_.entry_version);
  Say(Subject::kSelf, WriteKind::kMemberAttributes, said.SerializeAsString(),
      [tell](const ApplyResult& result) {
        if (result.status.ok()) tell();
      });
}

// At every start and whenever it rises: some tools wait for this line.
void OwnEntries::TellVersion() {
  const uint32_t version = facts().version();
  if (version == told_version_) return;
  told_version_ = version;
  env_.logger->Info(kNodeCaller, "enabled capabilities for version",
                    {{"cluster-version", ClusterApiVersion(version)}});
}

// The leader raises it to what all members read. Who has said nothing yet reads the first version.
void OwnEntries::RaiseVersion() {
  uint32_t lowest = options_.entry_version;
  for (const auto& [id, info] : env_.core->configuration().members) {
    const MemberFacts* const known = facts().FindMember(id.value());
    lowest = std::min(lowest, known == nullptr ? kFirstEntryVersion : known->version);
  }
  // A new cluster leaves the first version when its last member starts. Any other cluster has been
  // upgraded, and keeps the way back until its user finalizes the upgrade.
  if (facts().version() > kFirstEntryVersion) lowest = std::min(lowest, kLastAutomaticVersion);
  if (lowest <= facts().version()) return;
  v1::ClusterVersion version;
  version.set_version(lowest);
  Say(Subject::kVersion, WriteKind::kClusterVersion, version.SerializeAsString(),
      [this](const ApplyResult& result) {
        if (!result.status.ok()) return;
        env_.logger->Info(kNodeCaller, "updated cluster version",
                          {{"entry-version", uint64_t{facts().version()}},
                           {"cluster-version", ClusterApiVersion(facts().version())}});
      });
}

void OwnEntries::RaiseQuotaAlarm() {
  if (on_their_way_.contains(Subject::kAlarms)) return;
  SayAlarm(Subject::kAlarms, true, self(), AlarmKind::kNoSpace);
  env_.logger->Warn(kNodeCaller,
                    "the database space quota is exceeded; writes that grow it "
                    "are refused until keys are deleted and history compacted",
                    {{"quota-bytes", options_.quota_bytes}, {"db-size", env_.machine().db_size()}});
}

void OwnEntries::TellIfDiskIsFull(bool full) {
  if (env_.core->leader().IsNone() || facts().HasAlarm(self(), AlarmKind::kDiskFull) == full)
    return;
  SayAlarm(Subject::kOwnDisk, full, self(), AlarmKind::kDiskFull);
}

void OwnEntries::RaiseCorrupt(raft::NodeId member) {
  if (facts().HasAlarm(member.value(), AlarmKind::kCorrupt)) return;
  SayAlarm(Subject::kCorrupt, true, member.value(), AlarmKind::kCorrupt);
}

// The leader clears what nobody else will: the quota's alarms, and those of members that have left.
void OwnEntries::ClearAlarmsThatPassed() {
  const int64_t quota = options_.quota_bytes;
  // Well below the quota, so that the alarm doesn't come and go with every write; a small one is
  // used up by a single request.
  const auto request = static_cast<int64_t>(options_.max_request_bytes);
  const int64_t room = std::max(quota / 10, std::min(quota / 2, request));
  const bool below_quota = quota >= 0 && env_.machine().db_size() < quota - room;
  const raft::Configuration& members = env_.core->configuration();
  for (const auto& [member, kind] : facts().alarms()) {
    const raft::NodeId id(member);
    const bool passed = kind == AlarmKind::kNoSpace
                            ? below_quota
                            : (kind == AlarmKind::kDiskFull && !members.IsMember(id)) ||
                                  (kind == AlarmKind::kCorrupt && members.removed.contains(id));
    if (passed) return SayAlarm(Subject::kAlarms, false, member, kind);
  }
}

void OwnEntries::CompactIfDue(Instant now) {
  if (!facts().follow().is_primary()) return;  // A follower repeats the compactions of its source.
  const storage::MvccStore& store = env_.machine().store();
  auto due = compactor_.Tick(now, store.revision(), env_.core->IsLeader());
  if (due && options_.auto_compaction.yields_to_quota &&
      HasKeysOfEtcdClients(*env_.machine().store().View())) {
    env_.logger->Warn(kNodeCaller,
                      "the store has other keys than ZooKeeper's, so its history is kept until the "
                      "quota is nearly reached; set --auto-compaction-retention");
    compactor_.Done(now, /*compacted=*/true);  // the next check is due after a whole interval
    due.reset();
  }
  const int64_t quota = std::min(options_.quota_bytes, options_.auto_compaction.disk_share_bytes);
  if (!due && env_.core->IsLeader() && quota >= 0 && env_.machine().db_size() > quota / 4 * 3) {
    due = compactor_.MakeRoom(now, store.revision(), store.compact_revision());
  }
  if (!due) return;
  env_.logger->Info(kNodeCaller, "starting auto compaction", {{"revision", *due}});
  etcdserverpb::CompactionRequest request;
  request.set_revision(*due);
  // The compactor knows by itself that one is on its way.
  env_.write(WriteKind::kCompact, request.SerializeAsString(),
             [this, due](const ApplyResult& result) {
               // Somebody else has compacted further: as good.
               const bool compacted = result.status.ok() || result.status == errors::Compacted();
               compactor_.Done(env_.loop->Now(), compacted);
               if (compacted) {
                 env_.logger->Info(kNodeCaller, "completed auto compaction", {{"revision", *due}});
               } else {
                 env_.logger->Warn(kNodeCaller, "failed auto compaction",
                                   {{"revision", *due}, {"error", ToStd(result.status.message())}});
               }
             });
  env_.loop->Post([] {});  // as in Say
}

}  // namespace keelson::server
