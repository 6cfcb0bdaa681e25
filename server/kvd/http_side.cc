#include "server/kvd/http_side.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/kvd/log_caller.h"

namespace keelson::server {
namespace {

constexpr char kMetricsFlag[] = "listen-metrics-urls";

GatewayOptions GatewayOptionsOf(const HttpSide::World& world, const Lifetime& owner) {
  GatewayOptions options{.loop = world.loop,
                         .run_beside = [&runner = world.runner, &owner](
                                           std::function<void()> work, std::function<void()> done) {
                           RunBeside(runner, Runner::Lane::kJson, owner, std::move(work),
                                     std::move(done));
                         }};
  options.max_request_bytes = world.max_message_bytes;
  options.call_times = world.call_times;
  return options;
}

HttpPortOptions PortOptionsOf(const KvdFlags& flags) {
  return {.cors = SplitUrls(flags.cors), .host_whitelist = SplitUrls(flags.host_whitelist)};
}

}  // namespace

HttpSide::HttpSide(const KvdFlags& flags, const World& world, NodeEndpoints::Pages pages)
    : flags_(flags),
      world_(world),
      pages_(world.node, std::move(pages)),
      guarded_(pages_, world.admit),
      gateway_(world.methods, GatewayOptionsOf(world, lifetime_)),
      registry_(world.methods, world.loop, guarded_),
      client_port_(PortOptionsOf(flags), flags.enable_grpc_gateway ? &gateway_ : nullptr,
                   flags.enable_grpc_gateway ? static_cast<HttpEndpoints&>(registry_) : guarded_,
                   world.v2) {}

absl::Status HttpSide::StartMonitor() {
  if (flags_.listen_metrics_urls.empty()) return absl::OkStatus();
  monitor_ = std::make_unique<Monitor>(world_.loop, guarded_);
  for (const std::string& url : SplitUrls(flags_.listen_metrics_urls)) {
    const auto endpoint = ListenEndpointOf(kMetricsFlag, url);
    if (!endpoint.ok()) return endpoint.status();
    if (const auto status = monitor_->Listen(*endpoint, IsTlsUrl(url) ? world_.tls : nullptr);
        !status.ok()) {
      return absl::Status(status.code(), absl::StrCat("--", kMetricsFlag, ": ", status.message()));
    }
  }
  for (const std::string& address : monitor_->addresses()) {
    world_.logger.Info(kKvdCaller, "serving metrics and health", {{"address", address}});
  }
  monitor_->Start();
  return absl::OkStatus();
}

}  // namespace keelson::server
