#include "server/zookeeper/export_plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/lease_book.h"
#include "server/znodes/path.h"
#include "server/znodes/records.h"
#include "server/zookeeper/files.h"

namespace keelson::server::zookeeper {
namespace {

using Fate = ExportedSession::Fate;
using storage::KeyRange;
using storage::KeyValuePtr;
using storage::ReadView;

absl::Status ForEachPair(const ReadView& view, KeyRange range,
                         absl::FunctionRef<absl::Status(const KeyValuePtr&)> visit) {
  KEELSON_TRY_VALUE(cursor, view.Range(std::move(range)));
  while (!cursor->done()) {
    std::vector<KeyValuePtr> pairs;
    KEELSON_TRY(cursor->Next({}, &pairs));
    for (const KeyValuePtr& pair : pairs) KEELSON_TRY(visit(pair));
  }
  return absl::OkStatus();
}

absl::Status DamagedTree(std::string_view name, const char* problem) {
  return absl::DataLossError(
      absl::StrCat("the backup's tree is damaged: ", absl::CHexEscape(ToAbsl(name)), " ", problem,
                   "; use another backup"));
}

// Returns the number of keys outside the tree, if they may be left out.
absl::StatusOr<int64_t> CountDroppedKeys(const ReadView& view, const ExportOptions& options) {
  KEELSON_TRY_VALUE(all, view.Count(KeyRange::All()));
  KEELSON_TRY_VALUE(inside, view.Count(KeyRange::Prefix(zookeeper_keys::kRoot)));
  if (options.drop_other_keys) return all - inside;
  const auto refuse = [count = all - inside](const KeyValuePtr& first) {
    return absl::FailedPreconditionError(
        absl::StrCat("ZooKeeper cannot hold the keys outside /zookeeper/, and the backup has ",
                     count, ", such as \"", absl::CHexEscape(ToAbsl(first->key)),
                     "\"; add --drop-other-keys to leave them out"));
  };
  KEELSON_TRY(ForEachPair(view, {"", std::string(zookeeper_keys::kRoot)}, refuse));
  KEELSON_TRY(ForEachPair(view, KeyRange::From(zookeeper_keys::kRootEnd), refuse));
  return 0;
}

// A restore has erased the password of a session that it locked out. Its client may still know it.
Fate FateOf(int64_t id, const v1::ZooKeeperSession& record, const ExportOptions& options) {
  if (record.password_hash().empty()) return Fate::kExpiresUnderNewId;
  if (record.password_hash() != HashOfDerivedPassword(id)) return Fate::kExpires;
  return options.keep_sessions ? Fate::kResumable : Fate::kExpiresUnderNewId;
}

absl::Status PlanSessions(storage::MvccStore& store, const ExportOptions& options,
                          ExportPlan* plan) {
  const auto add = [&](const KeyValuePtr& pair) {
    v1::ZooKeeperSession record;
    if (pair->key != zookeeper_keys::SessionKey(pair->lease) ||
        !record.ParseFromString(std::string(pair->value)))
      return DamagedTree(pair->key, "is not a session");
    const int64_t id = pair->lease;
    plan->sessions[id] = {FateOf(id, record, options), id, record.timeout_ms()};
    return absl::OkStatus();
  };
  KEELSON_TRY(ForEachPair(*store.View(), KeyRange::Prefix(zookeeper_keys::kSessions), add));

  // The ids of ZooKeeper's server 127 would get here after 34 years of its monotonic clock.
  int64_t new_id = int64_t{0x7ffe} << 48;
  for (auto& [id, session] : plan->sessions) {
    if (session.fate != Fate::kExpiresUnderNewId) continue;
    while (plan->sessions.contains(new_id)) ++new_id;
    session.id = new_id++;
  }

  // Of a session that a restore has locked out, only the lease still has the timeout.
  return store.ForEachLease([plan](int64_t id, std::string_view record) {
    const auto found = plan->sessions.find(id);
    if (found == plan->sessions.end() || found->second.timeout_ms > 0) return;
    const int64_t seconds = std::clamp<int64_t>(LeaseRecordTtl(record), 1, INT32_MAX / 1000);
    found->second.timeout_ms = static_cast<int32_t>(seconds * 1000);
  });
}

bool HasOverflowedCounter(const v1::Znode& node) { return node.children_created() > INT32_MAX; }

// Checks the nodes in the order of ForEachZnode, and counts them in the plan.
class TreeSurvey {
 public:
  TreeSurvey(const ReadView& view, ExportPlan* plan) : view_(view), plan_(*plan) {}

  absl::Status Add(const std::string& path, const v1::Znode& node) {
    KEELSON_TRY(LoadParentOf(path));
    if (!parent_) return DamagedTree(path, "has no parent");
    if (node.has_ephemeral_owner()) KEELSON_TRY(AddEphemeral(path, node));
    ++plan_.nodes;
    if (node.has_ttl_ms()) ++plan_.ttl_nodes;
    plan_.max_data_bytes = std::max(plan_.max_data_bytes, node.data_length());
    if (HasOverflowedCounter(node) && ++plan_.overflowed_counters == 1)
      plan_.first_overflowed_path = path;
    return absl::OkStatus();
  }

 private:
  // Siblings follow each other, so each parent is read once.
  absl::Status LoadParentOf(const std::string& path) {
    if (parent_path_ == ParentOf(path)) return absl::OkStatus();
    parent_path_ = ParentOf(path);
    KEELSON_TRY_VALUE(parent, DecodeZnode(view_.Get(zookeeper_keys::StatKey(*parent_path_))));
    parent_ = std::move(parent);
    return absl::OkStatus();
  }

  absl::Status AddEphemeral(const std::string& path, const v1::Znode& node) {
    if (!plan_.sessions.contains(node.ephemeral_owner()))
      return DamagedTree(path, "belongs to no session");
    ++plan_.ephemeral_nodes;
    if (!HasOverflowedCounter(*parent_)) return absl::OkStatus();
    // The next contender would get a lower number than the holder, and so hold the lock, too.
    return absl::FailedPreconditionError(absl::StrCat(
        "the sequence counter of ", *parent_path_, " is ", parent_->children_created(),
        ", which overflows in ZooKeeper, so a lock there could get two holders; stop the clients "
        "that have ephemeral nodes below it, and save a new backup when those nodes are gone"));
  }

  const ReadView& view_;
  ExportPlan& plan_;
  std::optional<std::string> parent_path_;
  MaybeZnode parent_;
};

void DescribeSessions(const ExportPlan& plan, std::vector<std::string>* report) {
  std::map<Fate, int64_t> counts;
  int32_t max_timeout_ms = 0;
  for (const auto& [id, session] : plan.sessions) {
    ++counts[session.fate];
    if (session.fate != Fate::kResumable)
      max_timeout_ms = std::max(max_timeout_ms, session.timeout_ms);
  }
  const int64_t renamed = counts[Fate::kExpiresUnderNewId];
  const int64_t expiring = counts[Fate::kExpires] + renamed;
  report->push_back(absl::StrCat("sessions: ", counts[Fate::kResumable], " can be resumed, and ",
                                 expiring,
                                 " will expire; ephemeral nodes: ", plan.ephemeral_nodes));
  if (expiring > 0) {
    report->push_back(absl::StrCat(
        "ZooKeeper deletes the nodes of the expiring sessions after their timeouts, which are at "
        "most ",
        (int64_t{max_timeout_ms} + 999) / 1000, " s"));
  }
  if (renamed > 0) {
    report->push_back(absl::StrCat(
        renamed,
        " of the expiring sessions got a new id, so that no client resumes them; restart a client "
        "that fails because its old ephemeral node still exists, as a Kafka broker does"));
  }
}

void DescribeLimits(const ExportPlan& plan, std::vector<std::string>* report) {
  constexpr int32_t kDefaultMaxBuffer = 0xfffff;
  constexpr int64_t kResponseOverhead = 1024;
  if (plan.ttl_nodes > 0) {
    report->push_back(
        absl::StrCat("set extendedTypesEnabled=true in zoo.cfg, or ZooKeeper deletes "
                     "the TTL nodes when it starts; the tree has ",
                     plan.ttl_nodes));
  }
  if (plan.max_data_bytes > kDefaultMaxBuffer) {
    report->push_back(absl::StrCat("start ZooKeeper and its Java clients with -Djute.maxbuffer=",
                                   plan.max_data_bytes + kResponseOverhead,
                                   " or more, because a znode has ", plan.max_data_bytes,
                                   " bytes"));
  }
  if (plan.first_overflowed_path) {
    report->push_back(
        absl::StrCat("sequence counters above 2147483647 overflow in ZooKeeper; the tree has ",
                     plan.overflowed_counters, ", such as that of ", *plan.first_overflowed_path,
                     "; create such a znode again if it has sequential children"));
  }
}

}  // namespace

absl::Status ForEachZnode(const ReadView& view, ZnodeVisitor visit) {
  const auto decode = [visit](const KeyValuePtr& pair) -> absl::Status {
    const std::string_view key = pair->key;
    const std::string path = key.find('\0') == key.npos ? "" : zookeeper_keys::PathOfStatKey(key);
    if (!path.starts_with('/')) return DamagedTree(key, "is not a znode");
    KEELSON_TRY_VALUE(node, DecodeZnode(pair));
    return visit(path, *node);
  };
  // The zero byte in a key sorts before the slash in the keys of the node's children.
  return ForEachPair(view, KeyRange::Prefix(zookeeper_keys::kStat), decode);
}

absl::StatusOr<ExportPlan> PlanExport(storage::MvccStore& store, const ExportOptions& options) {
  const storage::ReadViewPtr view = store.View();
  KEELSON_TRY_VALUE(root, view->Get(zookeeper_keys::kRootStat));
  if (root == nullptr) {
    return absl::FailedPreconditionError(
        "the backup has no znodes; save one of the cluster that has served ZooKeeper's clients");
  }
  ExportPlan plan;
  plan.revision = view->revision();
  // The very next epoch could begin only a few writes after the backup.
  const int64_t epoch = (plan.revision >> 32) + 2;
  if (epoch > INT32_MAX) return absl::OutOfRangeError("the backup's revision leaves no zxids");
  plan.zxid = epoch << 32;

  KEELSON_TRY_VALUE(dropped_keys, CountDroppedKeys(*view, options));
  plan.dropped_keys = dropped_keys;
  KEELSON_TRY(PlanSessions(store, options, &plan));
  TreeSurvey survey(*view, &plan);
  KEELSON_TRY(ForEachZnode(*view, [&survey](const std::string& path, const v1::Znode& node) {
    return survey.Add(path, node);
  }));
  return plan;
}

std::vector<std::string> DescribeExport(const ExportPlan& plan, const std::string& directory) {
  std::vector<std::string> report = {
      absl::StrCat("wrote ", plan.nodes, " znodes of revision ", plan.revision, " into ", directory,
                   "; ZooKeeper goes on from zxid 0x", absl::Hex(plan.zxid)),
      absl::StrCat("left out: the history, Keelson's users and roles, and ", plan.dropped_keys,
                   " keys outside /zookeeper/")};
  DescribeSessions(plan, &report);
  DescribeLimits(plan, &report);
  return report;
}

}  // namespace keelson::server::zookeeper
