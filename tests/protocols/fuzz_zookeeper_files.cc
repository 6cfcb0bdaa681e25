// Any bytes as a snapshot or a log of ZooKeeper. A checksum is added, so that the parsers go on.
#include "server/zookeeper/files.h"

namespace keelson::server::zookeeper {
namespace {

void ReadAsSnapshot(std::string bytes) {
  for (const char* name : {"snapshot.1.gz", "snapshot.1.snappy"})
    DecompressSnapshot(name, bytes).IgnoreError();
  JuteWriter(&bytes).Long(Adler32(bytes)).String("/");
  if (auto tree = ParseSnapshot(bytes, 1); tree.ok()) tree->Finish().IgnoreError();
}

void ReadAsLog(std::string_view bytes) {
  ImportedTree tree;
  tree.Add("/", {});
  ReplayLog(bytes, &tree).IgnoreError();
  for (JuteReader in(bytes); !in.rest().empty();) {
    const auto opcode = static_cast<OpCode>(static_cast<int8_t>(in.Bytes(1)[0]));
    tree.Replay({1, tree.zxid + 1, 0}, opcode, in);
  }
  tree.Finish().IgnoreError();
}

}  // namespace
}  // namespace keelson::server::zookeeper

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  keelson::server::zookeeper::ReadAsSnapshot(bytes);
  keelson::server::zookeeper::ReadAsLog(bytes);
  return 0;
}
