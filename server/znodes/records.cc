#include "server/znodes/records.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/acl.h"
#include "server/znodes/path.h"
#include "server/znodes/protocol.h"

namespace keelson::server::zookeeper {

absl::StatusOr<MaybeZnode> DecodeZnode(const absl::StatusOr<storage::KeyValuePtr>& pair) {
  if (!pair.ok()) return pair.status();
  absl::StatusOr<MaybeZnode> node = MaybeZnode();
  if (*pair == nullptr) return node;
  const std::string_view record = (*pair)->value;
  if (node->emplace().ParseFromArray(record.data(), static_cast<int>(record.size()))) return node;
  return absl::DataLossError(
      absl::StrCat("the record of a znode is damaged: ", absl::CHexEscape(ToAbsl((*pair)->key))));
}

v1::Znode FixedZnode(std::string_view path) {
  v1::Znode node;
  for (const std::string_view other : kFixedPaths) {
    if (other != "/" && ParentOf(other) == path) node.set_children(node.children() + 1);
  }
  if (path == kConfigPath) {
    node.set_aversion(-1);
    *node.mutable_acl() = ToAcl({{kMayRead, "world", "anyone"}});
  }
  return node;
}

bool IsDue(const v1::Znode& node, int64_t time_ms) {
  if (node.children() > 0) return false;
  if (node.container()) return node.children_created() > 0;
  return node.has_ttl_ms() && time_ms - node.ttl_ms() > node.mtime();
}

void WriteStat(const v1::Znode& node, JuteWriter& out) {
  out.Long(node.czxid()).Long(node.mzxid()).Long(node.ctime()).Long(node.mtime());
  out.Int(node.version()).Int(zookeeper_keys::CversionOf(node)).Int(node.aversion());
  out.Long(node.ephemeral_owner()).Int(node.data_length()).Int(node.children()).Long(node.pzxid());
}

}  // namespace keelson::server::zookeeper
