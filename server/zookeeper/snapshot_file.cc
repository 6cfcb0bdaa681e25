#include <snappy.h>
#include <zlib.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/sha256.h"
#include "base/try.h"
#include "server/znodes/acl.h"
#include "server/zookeeper/files.h"

namespace keelson::server::zookeeper {
namespace {

absl::StatusOr<std::string> Gunzip(std::string_view bytes) {
  constexpr int kWithGzipHeader = 15 + 16;
  constexpr size_t kStep = 1 << 20;
  z_stream stream{};
  if (inflateInit2(&stream, kWithGzipHeader) != Z_OK)
    return absl::DataLossError("zlib does not start");
  std::string text;
  int status = Z_OK;
  while (status == Z_OK) {
    const size_t offered = std::min(bytes.size(), kStep);
    stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
    stream.avail_in = static_cast<uInt>(offered);
    text.resize(text.size() + kStep);
    stream.next_out = reinterpret_cast<Bytef*>(text.data() + text.size() - kStep);
    stream.avail_out = kStep;
    status = inflate(&stream, Z_NO_FLUSH);
    bytes.remove_prefix(offered - stream.avail_in);
    text.resize(text.size() - stream.avail_out);
  }
  inflateEnd(&stream);
  if (status != Z_STREAM_END) return absl::DataLossError("its gzip data is damaged");
  return text;
}

// The framing of snappy-java: a header, and then blocks behind their lengths.
absl::StatusOr<std::string> Unsnappy(std::string_view bytes) {
  constexpr size_t kHeaderBytes = 16;
  JuteReader in(bytes);
  if (!in.Bytes(kHeaderBytes).starts_with("\x82SNAPPY")) in.Fail();
  std::string text;
  std::string block;
  while (!in.rest().empty()) {
    const std::string_view packed = in.String();
    if (!snappy::IsValidCompressedBuffer(packed.data(), packed.size()) ||
        !snappy::Uncompress(packed.data(), packed.size(), &block)) {
      in.Fail();
    }
    text += block;
  }
  if (!in.ok()) return absl::DataLossError("its snappy data is damaged");
  return text;
}

void SetOwner(int64_t owner, const ImportedTree& tree, v1::Znode* node) {
  if (owner == kContainerOwner) {
    node->set_container(true);
  } else if (static_cast<uint64_t>(owner) >> 40 == kTtlOwnerMark &&
             !tree.sessions.contains(owner)) {
    node->set_ttl_ms(owner & kMaxTtlMs);
  } else if (owner != 0) {
    node->set_ephemeral_owner(owner);
  }
}

void ReadStoredStat(JuteReader& in, const ImportedTree& tree, v1::Znode* node) {
  node->set_czxid(in.Long());
  node->set_mzxid(in.Long());
  node->set_ctime(in.Long());
  node->set_mtime(in.Long());
  node->set_version(in.Int());
  node->set_children_created(static_cast<uint32_t>(in.Int()));
  node->set_aversion(in.Int());
  SetOwner(in.Long(), tree, node);
  node->set_pzxid(in.Long());
}

// A snapshot can lack an ACL that was first used while it was written. The log then sets it.
void ReadNodes(JuteReader& in, ImportedTree* tree) {
  std::map<int64_t, Acl> acls = {{kOpenAclNumber, Acl()}};
  for (size_t left = in.Count(12); left > 0; --left) {
    const int64_t number = in.Long();
    acls[number] = ToAcl(ReadAcl(in));
  }
  const Acl unknown = ToAcl({{0, "world", "anyone"}});
  for (std::string_view path = in.Path(); in.ok() && path != "/"; path = in.Path()) {
    ImportedNode node;
    node.SetData(in.NullableString());
    const auto acl = acls.find(in.Long());
    *node.znode.mutable_acl() = acl != acls.end() ? acl->second : unknown;
    ReadStoredStat(in, *tree, &node.znode);
    tree->Add(path.empty() ? "/" : path, std::move(node));
  }
}

}  // namespace

uint32_t Adler32(std::string_view bytes) {
  return static_cast<uint32_t>(
      adler32_z(1, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

// ZooKeeper derives a password from the session's id with java.util.Random and this constant.
std::string HashOfDerivedPassword(int64_t session) {
  constexpr uint64_t kSecret = 0xB3415C00;
  constexpr uint64_t kMultiplier = 0x5DEECE66D;
  uint64_t state = static_cast<uint64_t>(session) ^ kSecret ^ kMultiplier;
  std::string password;
  while (password.size() < 16) {
    state = state * kMultiplier + 0xB;
    AppendLittle(static_cast<uint32_t>(state >> 16), &password);
  }
  Sha256 hash;
  hash.Add(password);
  return hash.Finish();
}

absl::StatusOr<std::string> DecompressSnapshot(std::string_view name, std::string bytes) {
  if (name.ends_with(".gz")) return Gunzip(bytes);
  if (name.ends_with(".snappy")) return Unsnappy(bytes);
  return bytes;
}

absl::StatusOr<ImportedTree> ParseSnapshot(std::string_view bytes, int64_t zxid) {
  JuteReader in(bytes);
  if (in.Bytes(4) != "ZKSN" || in.Int() != 2)
    return absl::DataLossError("it is not a snapshot of format 2");
  in.Long();
  ImportedTree tree;
  tree.zxid = zxid;
  for (size_t left = in.Count(12); left > 0; --left) {
    const int64_t session = in.Long();
    tree.sessions[session] = in.Int();
  }
  ReadNodes(in, &tree);
  const std::string_view sealed = bytes.substr(0, bytes.size() - in.rest().size());
  const int64_t checksum = in.Long();
  if (!in.ok()) return absl::DataLossError("it is incomplete");
  if (checksum != Adler32(sealed)) return absl::DataLossError("its checksum is wrong");
  return tree;
}

}  // namespace keelson::server::zookeeper
