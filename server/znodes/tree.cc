#include "server/znodes/tree.h"

#include <utility>

#include "absl/strings/str_format.h"
#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/path.h"

namespace keelson::server::zookeeper {
namespace {

namespace keys = zookeeper_keys;

// Enough of a path to find its parent.
bool HasOutline(std::string_view path) {
  return path.find('/') != path.npos && path.find('\0') == path.npos;
}

bool IsSequential(CreateMode mode) {
  return mode == CreateMode::kSequential || mode == CreateMode::kEphemeralSequential ||
         mode == CreateMode::kSequentialTtl;
}

bool HasValidMode(const Operation& create) {
  if (!IsKnown(create.mode)) return false;
  return HasTtl(create.mode) ? create.ttl_ms > 0 && create.ttl_ms <= kMaxTtlMs : create.ttl_ms < 0;
}

// A version wraps around, as Java's int does.
int32_t NextVersion(int32_t version) {
  return static_cast<int32_t>(static_cast<uint32_t>(version) + 1);
}

void NoteData(const Operation& operation, int64_t zxid, int64_t time_ms, v1::Znode* node) {
  node->set_mzxid(zxid);
  node->set_mtime(time_ms);
  node->set_data_length(static_cast<int32_t>(operation.data.value_or("").size()));
  node->set_null_data(!operation.data);
}

v1::Znode NewZnode(const Operation& create, const Tree::Writer& writer, int64_t zxid) {
  v1::Znode node;
  node.set_czxid(zxid);
  node.set_pzxid(zxid);
  node.set_ctime(writer.time_ms);
  NoteData(create, zxid, writer.time_ms, &node);
  if (create.opcode == OpCode::kCreateContainer) {
    node.set_container(true);
  } else if (HasTtl(create.mode)) {
    node.set_ttl_ms(create.ttl_ms);
  } else if (create.mode == CreateMode::kEphemeral ||
             create.mode == CreateMode::kEphemeralSequential) {
    node.set_ephemeral_owner(writer.session);
  }
  return node;
}

int32_t PermissionFor(OpCode opcode) {
  if (opcode == OpCode::kSetData) return kMayWrite;
  return opcode == OpCode::kSetAcl ? kMayAdmin : kMayRead;
}

}  // namespace

absl::StatusOr<MaybeZnode> Tree::Find(std::string_view path) {
  return DecodeZnode(batch_.Get(keys::StatKey(path)));
}

absl::Status Tree::Save(std::string_view path, const v1::Znode& node) {
  return batch_.Put(keys::StatKey(path), node.SerializeAsString(), LeaseOf(node)).status();
}

absl::Status Tree::Insert(std::string_view path, const v1::Znode& node, std::string_view data) {
  KEELSON_TRY(batch_.Put(keys::DataKey(path), data, 0).status());
  if (IsExpiring(node)) KEELSON_TRY(batch_.Put(keys::ExpiringKey(path), "", 0).status());
  return Save(path, node);
}

absl::Status Tree::CreateFixedNodes() {
  for (const std::string_view path : kFixedPaths) KEELSON_TRY(Insert(path, FixedZnode(path), ""));
  return absl::OkStatus();
}

absl::StatusOr<Error> Tree::Run(const Operation& operation, const Writer& writer,
                                std::string* out) {
  if (IsCreate(operation.opcode)) return Create(operation, writer, out);
  if (operation.opcode == OpCode::kDelete) return Delete(operation, writer);
  return Update(operation, writer, out);
}

// Clients see the order of these checks.
absl::StatusOr<Error> Tree::Create(const Operation& create, const Writer& writer,
                                   std::string* out) {
  if (!HasValidMode(create) || !HasOutline(create.path)) return Error::kBadArguments;
  std::optional<Acl> acl = ResolveAcl(create.acl, writer.ids);
  if (!acl) return Error::kInvalidAcl;
  const std::string_view parent_path = ParentOf(create.path);
  KEELSON_TRY_VALUE(parent, Find(parent_path));
  if (!parent) return Error::kNoNode;
  if (!IsAllowed(parent->acl(), kMayCreate, writer.ids)) return Error::kNoAuth;
  std::string path(create.path);
  if (IsSequential(create.mode)) absl::StrAppendFormat(&path, "%010d", parent->children_created());
  if (!IsValidPath(path)) return Error::kBadArguments;
  KEELSON_TRY_VALUE(existing, batch_.Get(keys::StatKey(path)));
  if (existing != nullptr) return Error::kNodeExists;
  if (parent->has_ephemeral_owner()) return Error::kEphemeralParent;
  if (parent_path == kQuotaPath) return Error::kUnimplemented;

  v1::Znode node = NewZnode(create, writer, zxid_);
  *node.mutable_acl() = *std::move(acl);
  KEELSON_TRY(Insert(path, node, create.data.value_or("")));
  parent->set_children_created(parent->children_created() + 1);
  parent->set_children(parent->children() + 1);
  parent->set_pzxid(zxid_);
  KEELSON_TRY(Save(parent_path, *parent));
  if (out == nullptr) return Error::kOk;
  JuteWriter body(out);
  body.String(path);
  if (create.opcode != OpCode::kCreate) WriteStat(node, body);
  return Error::kOk;
}

absl::StatusOr<Error> Tree::Delete(const Operation& operation, const Writer& writer) {
  if (!HasOutline(operation.path) || IsFixedPath(operation.path)) return Error::kBadArguments;
  const std::string_view parent_path = ParentOf(operation.path);
  KEELSON_TRY_VALUE(parent, Find(parent_path));
  if (!parent) return Error::kNoNode;
  if (!IsAllowed(parent->acl(), kMayDelete, writer.ids)) return Error::kNoAuth;
  KEELSON_TRY_VALUE(node, Find(operation.path));
  if (!node) return Error::kNoNode;
  if (operation.version != kAnyVersion && operation.version != node->version()) {
    return Error::kBadVersion;
  }
  if (node->children() > 0) return Error::kNotEmpty;
  KEELSON_TRY(Remove(operation.path, *node));
  return Error::kOk;
}

absl::Status Tree::Remove(std::string_view path, const v1::Znode& node) {
  KEELSON_TRY(batch_.Delete(keys::DataKey(path)).status());
  if (IsExpiring(node)) KEELSON_TRY(batch_.Delete(keys::ExpiringKey(path)).status());
  KEELSON_TRY(batch_.Delete(keys::StatKey(path)).status());
  KEELSON_TRY_VALUE(parent, Find(ParentOf(path)));
  if (!parent) return absl::DataLossError("a znode has no parent");
  parent->set_children(parent->children() - 1);
  parent->set_pzxid(zxid_);
  return Save(ParentOf(path), *parent);
}

// Runs a setData, a setACL or a check.
absl::StatusOr<Error> Tree::Update(const Operation& operation, const Writer& writer,
                                   std::string* out) {
  if (!IsValidPath(operation.path)) return Error::kBadArguments;
  const bool sets_acl = operation.opcode == OpCode::kSetAcl;
  std::optional<Acl> acl = sets_acl ? ResolveAcl(operation.acl, writer.ids) : std::nullopt;
  if (sets_acl && !acl) return Error::kInvalidAcl;
  KEELSON_TRY_VALUE(node, Find(operation.path));
  if (!node) return Error::kNoNode;
  if (!IsAllowed(node->acl(), PermissionFor(operation.opcode), writer.ids)) return Error::kNoAuth;
  const int32_t version = sets_acl ? node->aversion() : node->version();
  if (operation.version != kAnyVersion && operation.version != version) return Error::kBadVersion;
  if (operation.opcode == OpCode::kCheck) return Error::kOk;
  if (sets_acl) {
    node->set_aversion(NextVersion(version));
    *node->mutable_acl() = *std::move(acl);
  } else {
    node->set_version(NextVersion(version));
    NoteData(operation, zxid_, writer.time_ms, &*node);
    KEELSON_TRY(batch_.Put(keys::DataKey(operation.path), operation.data.value_or(""), 0).status());
  }
  KEELSON_TRY(Save(operation.path, *node));
  if (out == nullptr) return Error::kOk;
  JuteWriter body(out);
  WriteStat(*node, body);
  return Error::kOk;
}

}  // namespace keelson::server::zookeeper
