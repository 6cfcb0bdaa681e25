#include "server/zookeeper/snapshot_writer.h"

#include <zlib.h>

#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/acl.h"
#include "server/zookeeper/files.h"

namespace keelson::server::zookeeper {
namespace {

// Gives numbers to ACLs. The same sequence of ACLs always gets the same numbers. Every node may
// have its own ACL, so a full table is forgotten; ZooKeeper accepts an ACL under several numbers.
class AclNumbering {
 public:
  // Returns the ACL's number. If the number is new, appends it and the ACL to `table`, if given.
  int64_t NumberOf(const Acl& acl, JuteWriter* table) {
    constexpr size_t kMaxBytes = 8 << 20;
    constexpr size_t kBytesPerEntry = 96;
    if (acl.empty()) return kOpenAclNumber;
    std::string encoded;
    JuteWriter out(&encoded);
    WriteAcl(acl, out);
    if (const auto known = numbers_.find(encoded); known != numbers_.end()) return known->second;

    ++count_;
    if (table != nullptr) table->Long(count_).Bytes(encoded);
    if (bytes_ > kMaxBytes) {
      numbers_.clear();
      bytes_ = 0;
    }
    bytes_ += encoded.size() + kBytesPerEntry;
    numbers_.emplace(std::move(encoded), count_);
    return count_;
  }

  int32_t count() const { return count_; }

 private:
  std::map<std::string, int32_t> numbers_;
  size_t bytes_ = 0;
  int32_t count_ = 0;
};

// The head of a snapshot ends with the number of ACLs, which is known only after they are written.
// So the body is written first, behind a gap for the head.
class SnapshotOutput {
 public:
  SnapshotOutput(storage::File& file, size_t head_bytes) : file_(file), head_bytes_(head_bytes) {}

  JuteWriter& body() { return body_; }

  absl::Status FlushIfFull() { return buffer_.size() < (1 << 20) ? absl::OkStatus() : Flush(); }

  // The digest and the last zxid, which ZooKeeper appends, are left out. It reads them only with
  // certain settings, and accepts their absence with all.
  absl::Status Seal(std::string_view head) {
    KEELSON_TRY(Flush());
    const uLong checksum =
        adler32_combine(Adler32(head), checksum_, static_cast<z_off_t>(body_bytes_));
    body_.Long(static_cast<int64_t>(checksum)).String("/");
    KEELSON_TRY(Flush());
    KEELSON_TRY(file_.WriteAt(0, head));
    return file_.Sync();
  }

 private:
  absl::Status Flush() {
    KEELSON_TRY(file_.WriteAt(head_bytes_ + body_bytes_, buffer_));
    checksum_ = adler32_combine(checksum_, Adler32(buffer_), static_cast<z_off_t>(buffer_.size()));
    body_bytes_ += buffer_.size();
    buffer_.clear();
    return absl::OkStatus();
  }

  storage::File& file_;
  const size_t head_bytes_;
  std::string buffer_;
  JuteWriter body_{&buffer_};
  uint64_t body_bytes_ = 0;
  uLong checksum_ = Adler32("");
};

std::string SnapshotHead(const ExportPlan& plan, int32_t acl_count) {
  std::string head;
  JuteWriter out(&head);
  out.Bytes("ZKSN").Int(2).Long(-1).Count(plan.sessions.size());
  for (const auto& [id, session] : plan.sessions) out.Long(session.id).Int(session.timeout_ms);
  out.Int(acl_count);
  return head;
}

int64_t OwnerFieldOf(const v1::Znode& node, const ExportPlan& plan) {
  if (node.container()) return kContainerOwner;
  if (node.has_ttl_ms()) return static_cast<int64_t>(kTtlOwnerMark << 40) | node.ttl_ms();
  return node.has_ephemeral_owner() ? plan.sessions.at(node.ephemeral_owner()).id : 0;
}

// In a file, the cversion is the number of the next sequential child.
void WriteStoredStat(const v1::Znode& node, const ExportPlan& plan, JuteWriter& out) {
  out.Long(node.czxid()).Long(node.mzxid()).Long(node.ctime()).Long(node.mtime());
  out.Int(node.version()).Int(static_cast<int32_t>(node.children_created())).Int(node.aversion());
  out.Long(OwnerFieldOf(node, plan)).Long(node.pzxid());
}

// Returns the number of ACLs.
absl::StatusOr<int32_t> WriteAclTable(const storage::ReadView& view, SnapshotOutput& output) {
  AclNumbering acls;
  KEELSON_TRY(ForEachZnode(view, [&](const std::string&, const v1::Znode& node) {
    acls.NumberOf(node.acl(), &output.body());
    return output.FlushIfFull();
  }));
  return acls.count();
}

absl::Status WriteNodes(const storage::ReadView& view, const ExportPlan& plan,
                        SnapshotOutput& output, const Backup::Progress& progress) {
  AclNumbering acls;
  JuteWriter& out = output.body();
  uint64_t done = 0;
  const auto write_node = [&](const std::string& path, const v1::Znode& node) -> absl::Status {
    KEELSON_TRY_VALUE(data, view.Get(zookeeper_keys::DataKey(path)));
    if (data == nullptr) {
      return absl::DataLossError(
          absl::StrCat("the backup lacks the data of the znode ", path, "; use another backup"));
    }
    out.String(path == "/" ? "" : path);
    node.null_data() ? out.Null() : out.String(data->value);
    out.Long(acls.NumberOf(node.acl(), nullptr));
    WriteStoredStat(node, plan, out);
    progress(++done, static_cast<uint64_t>(plan.nodes));
    return output.FlushIfFull();
  };
  KEELSON_TRY(ForEachZnode(view, write_node));
  out.String("/");
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteSnapshot(const storage::ReadView& view, const ExportPlan& plan,
                           storage::File& file, const Backup::Progress& progress) {
  SnapshotOutput output(file, SnapshotHead(plan, 0).size());
  KEELSON_TRY_VALUE(acl_count, WriteAclTable(view, output));
  KEELSON_TRY(WriteNodes(view, plan, output, progress));
  return output.Seal(SnapshotHead(plan, acl_count));
}

}  // namespace keelson::server::zookeeper
