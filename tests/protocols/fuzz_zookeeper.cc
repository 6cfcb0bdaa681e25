// Any bytes as the requests of a ZooKeeper session, from the frame to the store.
#include <fuzzer/FuzzedDataProvider.h>

#include "base/check.h"
#include "server/znodes/protocol.h"
#include "server/zookeeper/jaas.h"
#include "server/zookeeper/sasl.h"
#include "tests/protocols/fuzzed_member.h"

namespace keelson::server::zookeeper {
namespace {

// Most fields are drawn by their type, so that the requests get past the parser.
std::string DrawRequest(FuzzedDataProvider& bytes) {
  constexpr const char* kTexts[] = {"/", "/a", "/a/b", "/b", "/a/", "world", "anyone", "digest"};
  std::string request;
  JuteWriter out(&request);
  out.Int(1).Int(bytes.ConsumeIntegralInRange(-11, 107));
  for (int kind = 0; (kind = bytes.ConsumeIntegralInRange(0, 6)) != 0;) {
    if (kind == 1) out.String(bytes.PickValueInArray(kTexts));
    if (kind == 2) out.Int(bytes.ConsumeIntegralInRange(-1, 31));
    if (kind == 3) out.Bool(bytes.ConsumeBool());
    if (kind == 4) out.Count(1).Int(kMayAll).String("world").String("anyone");
    if (kind == 5) out.String(bytes.ConsumeRandomLengthString(40));
    if (kind == 6) out.Bytes(bytes.ConsumeRandomLengthString(12));
  }
  return request;
}

void RunSession(FuzzedDataProvider& bytes) {
  testing::NodeCluster& cluster = testing::FuzzedMember();
  const auto connection = cluster.member(0).ConnectToZooKeeperPort({[](auto&) {}, [] {}});
  std::string stream;
  if (bytes.ConsumeBool()) {
    stream = bytes.ConsumeRemainingBytesAsString();
  } else {
    JuteWriter(&stream).Count(28).Int(0).Long(0).Int(4000).Long(0).String("");
  }
  while (bytes.remaining_bytes() > 0) JuteWriter(&stream).String(DrawRequest(bytes));
  connection->Send(stream.substr(0, stream.size() / 2));
  connection->Send(stream.substr(stream.size() / 2));
  cluster.RunFor(std::chrono::milliseconds(100));
  connection->Close();
  cluster.RunFor(std::chrono::milliseconds(10));
  KEELSON_CHECK(cluster.fatals().empty(), "no request stops a member");
}

}  // namespace
}  // namespace keelson::server::zookeeper

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace zookeeper = keelson::server::zookeeper;
  const std::string text(reinterpret_cast<const char*>(data), size);
  zookeeper::ParseJaasFile(text).IgnoreError();
  KEELSON_CHECK(!zookeeper::CheckSaslResponse(text, "nonce", {{"ann", "secret"}}),
                "nobody guesses a digest");
  FuzzedDataProvider bytes(data, size);
  zookeeper::RunSession(bytes);
  return 0;
}
