#include "server/kvd/client_port.h"

#include <sched.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "server/kvd/process_stats.h"
#include "server/log/rate_limit.h"

namespace keelson::server {
namespace {

constexpr uint64_t kLinesPerSecond = 2;

std::chrono::milliseconds Millis(KvdFlags::Time time) {
  return std::chrono::ceil<std::chrono::milliseconds>(time);
}

}  // namespace

size_t ClientThreadsOf(const KvdFlags& flags) {
  // The first cores serve the loop, the log and RocksDB. Both limits are estimates.
  constexpr int kLeastCores = 8, kMostThreads = 4;
  if (flags.client_threads >= 0) return flags.client_threads;
  cpu_set_t allowed;
  if (HasCpuQuota() || ::sched_getaffinity(0, sizeof allowed, &allowed) != 0) return 0;
  const int cores = CPU_COUNT(&allowed);
  return cores < kLeastCores ? 0 : std::min(cores / 4, kMostThreads);
}

FrontEndOptions ClientPortOptions(const KvdFlags& flags, const Logger& logger) {
  FrontEndOptions options;
  options.wall_clock = [] { return std::chrono::system_clock::now(); };
  options.on_trouble = [&logger, limit = std::make_shared<RateLimit>(kLinesPerSecond)](
                           std::string_view peer, std::string_view reason) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    if (!limit->Allow(std::chrono::nanoseconds(now).count())) return;
    logger.Warn("server/kvd", "refused, ended or slowed down a client's connection",
                {{"remote-addr", peer}, {"reason", reason}, {"not-told", limit->TakeHeldBack()}});
  };
  options.max_receive_message_bytes = flags.max_request_bytes + (512 << 10);
  options.max_http_body_bytes = 2 * options.max_receive_message_bytes;
  options.max_concurrent_streams =
      static_cast<uint32_t>(std::min<int64_t>(flags.max_concurrent_streams, UINT32_MAX));
  options.keepalive_min_time = Millis(flags.grpc_keepalive_min_time);
  // As in etcd, either of them turns it off with 0.
  if (flags.grpc_keepalive_interval.count() > 0 && flags.grpc_keepalive_timeout.count() > 0) {
    options.keepalive_interval = Millis(flags.grpc_keepalive_interval);
    options.keepalive_timeout = Millis(flags.grpc_keepalive_timeout);
  } else {
    options.keepalive_interval = std::chrono::hours(24 * 365 * 100);
  }
  return options;
}

absl::StatusOr<std::vector<ClientAddress>> ClientAddressesOf(const KvdFlags& flags) {
  std::vector<ClientAddress> addresses;
  for (const auto& [flag, urls] :
       {std::pair("listen-client-urls", flags.listen_client_urls),
        std::pair("listen-client-http-urls", flags.listen_client_http_urls)}) {
    for (const std::string& url : SplitUrls(urls)) {
      const auto endpoint = ListenEndpointOf(flag, url);
      if (!endpoint.ok()) return endpoint.status();
      auto at = std::find_if(addresses.begin(), addresses.end(),
                             [&](const ClientAddress& one) { return one.endpoint == *endpoint; });
      if (at == addresses.end()) {
        at = addresses.insert(at, {.flag = flag, .endpoint = *endpoint});
      }
      (IsTlsUrl(url) ? at->tls : at->plain) = true;
    }
  }
  return addresses;
}

}  // namespace keelson::server
