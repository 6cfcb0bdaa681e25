#include "server/zookeeper/clients.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/zookeeper/request.h"

namespace keelson::server::zookeeper {
namespace {

std::string WithoutPort(const std::string& peer) { return peer.substr(0, peer.rfind(':')); }

std::string SessionText(const ClientInfo& client) {
  constexpr std::chrono::milliseconds kMilli(1);
  const Stats& stats = client.stats;
  const auto responses = static_cast<int64_t>(std::max<uint64_t>(stats.responses, 1));
  return absl::StrCat(
      ",sid=0x", absl::Hex(client.session),
      ",lop=", stats.responses == 0 ? "SESS" : ToAbsl(ShortNameOf(client.opcode)),
      ",est=", client.established_ms, ",to=", client.timeout_ms, ",lcxid=0x", absl::Hex(client.xid),
      ",lzxid=0x", absl::Hex(client.zxid), ",lresp=", (client.responded - Instant()) / kMilli,
      ",llat=", client.latency / kMilli, ",minlat=", stats.min_latency / kMilli,
      ",avglat=", stats.total_latency / responses / kMilli, ",maxlat=", stats.max_latency / kMilli);
}

}  // namespace

ClientInfo& Clients::Add(ConnectionId id, const std::string& peer, int64_t now_ms) {
  ++counts_[WithoutPort(peer)];
  return clients_[id] = {.peer = peer, .established_ms = now_ms};
}

void Clients::Remove(ConnectionId id) {
  const std::string address = WithoutPort(clients_.at(id).peer);
  if (--counts_[address] == 0) counts_.erase(address);
  clients_.erase(id);
}

size_t Clients::CountAt(const std::string& peer) const {
  const auto found = counts_.find(WithoutPort(peer));
  return found == counts_.end() ? 0 : found->second;
}

std::string Clients::Text(Detail detail) const {
  std::string text;
  for (const auto& [id, client] : clients_) {
    const bool has_session = client.session != 0;
    absl::StrAppend(&text, " /", client.peer, has_session ? "[1]" : "[0]",
                    "(queued=", client.stats.outstanding, ",recved=", client.stats.received,
                    ",sent=", client.stats.sent,
                    has_session && detail == Detail::kSessions ? SessionText(client) : "", ")\n");
  }
  return text;
}

}  // namespace keelson::server::zookeeper
