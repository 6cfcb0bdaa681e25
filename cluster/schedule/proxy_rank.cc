#include "cluster/schedule/proxy_rank.h"

#include "cluster/schedule/socket_readers.h"

namespace keelson::schedule {

ProxyRank ProxyRankOf(const model::ServiceSpec& reader) {
  const auto is_web = [](int64_t port) { return port == 80 || port == 443; };
  for (const model::PortSpec& port : reader.ports) {
    const std::optional<model::PortId> published = PublishedOf(port);
    if (is_web(port.target) || (published && is_web(published->number)))
      return ProxyRank::kServesWeb;
  }
  return reader.ports.empty() && !AsksForProxy(reader) ? ProxyRank::kPossible
                                                       : ProxyRank::kUnlikely;
}

}  // namespace keelson::schedule
