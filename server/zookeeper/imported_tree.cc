#include "server/zookeeper/imported_tree.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/znodes/operation.h"
#include "server/znodes/path.h"
#include "server/znodes/records.h"

namespace keelson::server::zookeeper {
namespace {

ImportedNode* FindNode(ImportedTree& tree, std::string_view path) {
  const auto found = tree.nodes.find(path);
  return found == tree.nodes.end() ? nullptr : &found->second;
}

v1::Znode* FindParent(ImportedTree& tree, std::string_view path) {
  ImportedNode* const parent = path.starts_with('/') ? FindNode(tree, ParentOf(path)) : nullptr;
  return parent == nullptr ? nullptr : &parent->znode;
}

void ReplayCreate(ImportedTree& tree, const LogHeader& header, OpCode opcode, JuteReader& in) {
  const std::string_view path = in.Path();
  ImportedNode node;
  node.SetData(in.NullableString());
  v1::Znode& znode = node.znode;
  *znode.mutable_acl() = ToAcl(ReadAcl(in));
  if (opcode == OpCode::kCreateContainer) znode.set_container(true);
  if ((opcode == OpCode::kCreate || opcode == OpCode::kCreate2) && in.Bool()) {
    znode.set_ephemeral_owner(header.session);
  }
  int64_t children_created = in.Int();
  if (opcode == OpCode::kCreateTtl) znode.set_ttl_ms(in.Long() & kMaxTtlMs);
  v1::Znode* const parent = FindParent(tree, path);
  if (parent == nullptr || !in.ok()) return;
  if (children_created == -1) children_created = parent->children_created() + 1;
  children_created &= UINT32_MAX;  // ZooKeeper's counter turns negative after 2^31
  if (children_created > parent->children_created()) {
    parent->set_children_created(children_created);
    parent->set_pzxid(header.zxid);
  }
  if (ImportedNode* const existing = FindNode(tree, path)) {
    *existing->znode.mutable_acl() = znode.acl();
    return;
  }
  znode.set_czxid(header.zxid);
  znode.set_mzxid(header.zxid);
  znode.set_pzxid(header.zxid);
  znode.set_ctime(header.time_ms);
  znode.set_mtime(header.time_ms);
  tree.Add(path, std::move(node));
}

void ReplayDelete(ImportedTree& tree, std::string_view path, int64_t zxid) {
  if (v1::Znode* const parent = FindParent(tree, path))
    parent->set_pzxid(std::max(parent->pzxid(), zxid));
  if (const auto found = tree.nodes.find(path); found != tree.nodes.end()) tree.nodes.erase(found);
}

void ReplayUpdate(ImportedTree& tree, const LogHeader& header, OpCode opcode, JuteReader& in) {
  ImportedNode unused;
  ImportedNode* const found = FindNode(tree, in.Path());
  ImportedNode& node = found != nullptr ? *found : unused;
  if (opcode == OpCode::kSetAcl) {
    *node.znode.mutable_acl() = ToAcl(ReadAcl(in));
    return node.znode.set_aversion(in.Int());
  }
  node.SetData(in.NullableString());
  node.znode.set_version(in.Int());
  node.znode.set_mzxid(header.zxid);
  node.znode.set_mtime(header.time_ms);
}

void DropEphemerals(ImportedTree& tree, int64_t session, int64_t zxid) {
  for (const std::string& path : std::exchange(tree.ephemerals[session], {})) {
    const ImportedNode* const node = FindNode(tree, path);
    if (node != nullptr && node->znode.ephemeral_owner() == session) ReplayDelete(tree, path, zxid);
  }
}

// Logs before 3.6 do not list the session's nodes.
void ReplayClose(ImportedTree& tree, const LogHeader& header, JuteReader& in) {
  JuteReader list(in.rest());
  std::vector<std::string_view> paths(list.Count(sizeof(int32_t)));
  for (std::string_view& path : paths) path = list.Path();
  for (size_t i = 0; list.ok() && i < paths.size(); ++i) ReplayDelete(tree, paths[i], header.zxid);
  DropEphemerals(tree, header.session, header.zxid);
  tree.ephemerals.erase(header.session);
  tree.sessions.erase(header.session);
}

void ReplayMulti(ImportedTree& tree, const LogHeader& header, JuteReader& in) {
  std::vector<std::pair<OpCode, std::string_view>> changes(in.Count(2 * sizeof(int32_t)));
  for (auto& [opcode, bytes] : changes) {
    opcode = static_cast<OpCode>(in.Int());
    bytes = in.String();
    if (opcode == OpCode::kMulti) in.Fail();
    if (opcode == OpCode::kError || !in.ok()) return;
  }
  for (const auto& [opcode, bytes] : changes) {
    JuteReader change(bytes);
    tree.Replay(header, opcode, change);
    if (!change.ok()) in.Fail();
  }
}

}  // namespace

void ImportedNode::SetData(std::optional<std::string_view> bytes) {
  data = bytes.value_or("");
  znode.set_null_data(!bytes);
  znode.set_data_length(static_cast<int32_t>(data.size()));
}

void ImportedTree::Add(std::string_view path, ImportedNode node) {
  if (node.znode.has_ephemeral_owner()) ephemerals[node.znode.ephemeral_owner()].emplace(path);
  nodes.insert_or_assign(std::string(path), std::move(node));
}

void ImportedTree::Replay(const LogHeader& header, OpCode opcode, JuteReader& in) {
  if (IsCreate(opcode)) return ReplayCreate(*this, header, opcode, in);
  switch (opcode) {
    case OpCode::kDelete:
    case OpCode::kDeleteContainer:
      return ReplayDelete(*this, in.Path(), header.zxid);
    case OpCode::kSetData:
    case OpCode::kReconfig:
    case OpCode::kSetAcl:
      return ReplayUpdate(*this, header, opcode, in);
    case OpCode::kOpen:
      sessions[header.session] = in.Int();
      return;
    case OpCode::kClose:
      return ReplayClose(*this, header, in);
    case OpCode::kMulti:
      return ReplayMulti(*this, header, in);
    case OpCode::kCheck:
    case OpCode::kError:
      return;
    default:
      return in.Fail();
  }
}

absl::Status ImportedTree::Finish() {
  for (const auto& [session, paths] : ephemerals) {
    if (!sessions.contains(session)) DropEphemerals(*this, session, zxid);
  }
  for (const std::string_view path : kFixedPaths)
    nodes.emplace(path, ImportedNode{FixedZnode(path)});
  // Curator would connect to the old servers that this node lists.
  nodes.find(kConfigPath)->second.SetData("");
  for (auto& [path, node] : nodes) {
    v1::Znode& znode = node.znode;
    znode.set_children(0);  // the map has parents before their children
    zxid = std::max({zxid, znode.czxid(), znode.mzxid(), znode.pzxid()});
    if (path == "/") continue;
    v1::Znode* const parent = FindParent(*this, path);
    if (parent == nullptr || parent->has_ephemeral_owner() || path.ends_with('/') ||
        path.starts_with("//") || path.find('\0') != path.npos) {
      return absl::DataLossError(
          absl::StrCat("the node ", absl::CHexEscape(path), " has no valid parent or path"));
    }
    parent->set_children(parent->children() + 1);
  }
  return absl::OkStatus();
}

}  // namespace keelson::server::zookeeper
