// Arbitrary bytes as a question: whatever is answered is a well-formed answer to just that.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "cluster/net/dns/dns_desk.h"
#include "tests/cluster_net/dns_packets.h"

namespace keelson::net {
namespace {

std::shared_ptr<const DnsNames> SomeNames() {
  NetworkState state;
  state.range = *Subnet::Parse("10.0.0.0/8");
  state.subnet = *Subnet::Parse("10.0.0.0/24");
  Network& network = state.networks["n"];
  for (uint32_t i = 2; i < 60; ++i) {
    network.members.push_back({.address = {state.subnet.base.bits + i},
                               .names = {"a", "a" + std::to_string(i)},
                               .service = "a",
                               .ready = true,
                               .ports = {{"", 80, Protocol::kTcp}}});
  }
  return std::make_shared<DnsNames>(std::move(state));
}

void Try(std::string_view packet) {
  static const std::shared_ptr<const DnsNames> names = SomeNames();
  static DnsDesk desk(1);
  desk.Use(names);
  std::string answer;
  const Ipv4 asker{names->state().subnet.base.bits + 2};
  if (desk.Judge(packet, asker, DnsDesk::Transport::kUdp, answer) != DnsDesk::Verdict::kAnswer) {
    return;
  }
  const DnsFacts facts = FactsOf(answer);
  KEELSON_CHECK(facts.bytes <= 1232, "an answer fits into a datagram");
  KEELSON_CHECK(facts.code == 1 || facts.code == 4 || AnswersQuery(answer, packet),
                "an answer is one to its question");
}

}  // namespace
}  // namespace keelson::net

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  keelson::net::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
