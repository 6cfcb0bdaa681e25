// Two ends of a connection whose bytes come in pieces, and at times changed: either side hears what
// the other has said, or that the connection is broken, and nothing else.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "tests/tls/test_files.h"
#include "tests/tls/tls_pair.h"

namespace keelson::server {
namespace {

constexpr size_t kLongestRecord = 17 * 1024;

struct World {
  World() {
    files.Issue("m", {"localhost"});
    context = files.Open(files.Of("m"));
  }
  TestFiles files;
  std::shared_ptr<TlsContext> context;
};

// Brings what `from` has to say to `to`, cut and changed as the input says; what is heard.
std::string Carry(TlsSession& from, TlsSession& to, std::string_view* input) {
  std::string heard;
  std::string bytes = from.TakeOutput();
  while (!bytes.empty() && to.error().ok()) {
    const uint8_t how = input->empty() ? 255 : static_cast<uint8_t>(input->front());
    if (!input->empty()) input->remove_prefix(1);
    std::string piece = bytes.substr(0, how < 250 ? how + 1 : bytes.size());
    bytes.erase(0, piece.size());
    if (how % 16 == 15 && how < 250) piece[how % piece.size()] ^= 1;
    if (to.open()) {
      to.Decrypt(piece, &heard);
    } else {
      to.Greet(piece);
    }
  }
  return heard;
}

}  // namespace
}  // namespace keelson::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // NOLINTNEXTLINE(google-build-using-namespace): libFuzzer's entry point must be global
  using namespace keelson::server;
  static auto* const world = new World();
  std::string_view input(reinterpret_cast<const char*>(data), size);
  TlsPair pair(world->context, world->context);
  pair.client.Greet({});
  for (int round = 0; round < 4; ++round) {
    Carry(pair.client, pair.server, &input);
    Carry(pair.server, pair.client, &input);
  }
  if (!pair.client.open() || !pair.server.open()) return 0;
  // A changed length keeps the reader waiting for bytes, so more are said than a record can hold.
  const std::string said = std::string(input) + std::string(kLongestRecord, 'x');
  pair.client.Encrypt(said);
  const std::string heard = Carry(pair.client, pair.server, &input);
  KEELSON_CHECK(said.compare(0, heard.size(), heard) == 0, "what is heard was said");
  KEELSON_CHECK(heard.size() == said.size() || !pair.server.error().ok() || pair.server.ended(),
                "all of it is heard, or that it was changed");
  return 0;
}
