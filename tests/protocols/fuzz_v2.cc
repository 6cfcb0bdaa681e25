// Any bytes as requests for /v2/keys. A line has a byte for the method, and then PATH?QUERY.
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "server/v2/keys_request.h"
#include "server/v2/listing.h"
#include "server/v2store/lookup.h"
#include "tests/protocols/fuzzed_member.h"

namespace keelson::server::v2 {
namespace {

void RunLine(const std::string& line, testing::NodeCluster& cluster) {
  constexpr const char* kMethods[] = {"GET", "PUT", "POST", "DELETE"};
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(line.substr(1), absl::MaxSplits('?', 1));
  const std::string path = std::string(kKeysPath) + CleanPath(parts.first);
  HttpRequest request;
  request.method = kMethods[static_cast<uint8_t>(line[0]) % 4];
  request.path = path;
  request.query = parts.second;
  auto parsed = ParseKeysRequest(request);
  auto* const keys = std::get_if<KeysRequest>(&parsed);
  if (keys == nullptr || !keys->is_write) return;
  Node& node = cluster.node(0);
  keys->write.set_lease(node.store().revision());
  cluster.member(0).Receive([&node, bytes = keys->write.SerializeAsString()] {
    node.Write(WriteKind::kV2Write, bytes, [](const ApplyResult&) {});
  });
  cluster.RunFor(std::chrono::milliseconds(50));
}

}  // namespace
}  // namespace keelson::server::v2

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace v2 = keelson::server::v2;
  keelson::testing::NodeCluster& cluster = keelson::testing::FuzzedMember();
  const std::string text(reinterpret_cast<const char*>(data), size);
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty()))
    v2::RunLine(std::string(line), cluster);
  KEELSON_CHECK(cluster.fatals().empty(), "no request stops a member");
  v2::Listing listing(cluster.node(0).View(), v2::ImpliedDirectory("/", {}), {true, 0});
  absl::StatusOr<bool> is_complete = false;
  while (is_complete.ok() && !*is_complete) is_complete = listing.Step();
  KEELSON_CHECK(is_complete.ok(), "the whole tree can be listed");
  return 0;
}
