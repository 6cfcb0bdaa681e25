#include "cluster/kvagent/host_discovery.h"

#include <chrono>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/try.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/discovery/dns_state.h"
#include "cluster/discovery/guests.h"
#include "cluster/discovery/network_plugin.h"
#include "cluster/model/compose_feature.h"
#include "cluster/model/confinement.h"
#include "cluster/net/dns/dns_redirect.h"
#include "cluster/net/links/interfaces.h"
#include "cluster/net/ports/tcp_connect.h"
#include "cluster/registry/layouts.h"
#include "cluster/web/http.h"

namespace keelson::agent {
namespace {

absl::Status RunHealthCheck(const model::Registration& instance) {
  const absl::Duration timeout = absl::Seconds(instance.check->timeout);
  if (!instance.check->http)
    return net::ConnectTcp(absl::StrCat(instance.address, ":", instance.port), timeout).status();
  KEELSON_TRY_VALUE(
      response,
      web::Fetch({.url = CheckedUrlOf(instance), .address = instance.address, .timeout = timeout}));
  if (response.status / 100 == 2) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the status is ", response.status));
}

std::string ErrorResponse(const char* code, const absl::Status& error) {
  return JsonResponse(code, JsonObject().Text("error", std::string(error.message())).Done());
}

}  // namespace

std::string PluginSocketOf(const AgentFlags& flags) {
  return flags.engine.substr(0, flags.engine.rfind('/') + 1) + "docker/plugins/keelson.sock";
}

HostDiscovery::HostDiscovery(const AgentFlags& flags, const Host::Parts& parts, Host& host,
                             const Host::Events& events, const engine::Docker& docker,
                             const NetLink& network)
    : flags_(flags),
      loop_(parts.client),
      host_(host),
      events_(events),
      docker_(docker),
      network_(network),
      checkers_(loop_, /*max_threads=*/64),
      foreign_(
          {loop_, parts.link, host, flags.name, flags.range, ProbeOnWorkers(), events.changed}),
      templates_({parts.client, docker, host, flags.data_directory, events.log}),
      index_(host.leader_context()),
      registry_(host.leader_context(), ProbeOnWorkers()) {}

template <typename T>
absl::StatusOr<T> HostDiscovery::OnLoop(std::function<absl::StatusOr<T>()> work) {
  const client::Promise<T> result(loop_);
  loop_.Post([work = std::move(work), result] { result.Set(work()); });
  return result.GetFuture().Get();
}

discovery::Probe HostDiscovery::ProbeOnWorkers() {
  return [this](const model::Registration& instance) {
    return checkers_.Run([instance] { return RunHealthCheck(instance); });
  };
}

void HostDiscovery::Start() {
  host_.SetFeature(model::kRegistryFeature, absl::OkStatus());
  host_.SetFeature(model::kConfinementFeature, absl::OkStatus());
  host_.SetFeature(model::kImageMountsFeature, absl::OkStatus());
  host_.SetFeature(model::kComposeLifecycleFeature, absl::OkStatus());
  if (const absl::Status served = ServePlugin(); !served.ok())
    events_.log.Warn("can't serve Docker's network driver", served);
  foreign_.Start();
  index_.Start();
  scope_.Spawn(Tick());
  std::thread([this] {
    const auto forward = [this](const std::string& id) {
      loop_.Post([this, id] { foreign_.OnEngineEvent(id); });
    };
    while (true) {
      engine::WatchForeignContainers(docker_, forward).IgnoreError();
      absl::SleepFor(absl::Seconds(1));
      loop_.Post([this] { foreign_.Resync(); });
    }
  }).detach();
}

// A leadership can begin or end without a change of the view.
Background HostDiscovery::Tick() {
  while (true) {
    KEELSON_AWAIT(loop_.Sleep(absl::Seconds(1)));
    registry_.Reconcile();
  }
}

void HostDiscovery::OnViewChanged() {
  index_.OnViewChanged();
  registry_.Reconcile();
  foreign_.OnViewChanged();
  templates_.Reconcile();
}

void HostDiscovery::AddTo(net::NetworkState& state) const {
  if (const auto at = net::SocketAddress::WithPort(flags_.registry_dns, 53))
    state.registry_dns = {*at->ipv4(), at->port()};
  foreign_.AddDnsSettings(state);
  discovery::AddRegistry(host_.cache().view(), state);
}

absl::Status HostDiscovery::ServePlugin() {
  using Bridge = discovery::NetworkPlugin::Bridge;
  const auto bridge = [this] {
    return OnLoop<Bridge>([this] {
      return Bridge{foreign_.subnet().value_or(net::Subnet()).gateway().Text(),
                    MtuBetweenContainers(events_.mtu())};
    });
  };
  const auto reserve = [this](const auto& endpoint, const auto& network) {
    return OnLoop<std::string>([&] {
      // An engine that is killed never deletes the endpoint.
      scope_.Spawn(ReleaseLater(endpoint, absl::Minutes(2)));
      return foreign_.Reserve(endpoint, network);
    });
  };
  const auto release = [this](const std::string& endpoint) {
    loop_.Post([this, endpoint] { foreign_.Release(endpoint); });
  };
  const auto await_dns = [this](const std::string& endpoint) {
    if (const absl::Status ready = AwaitDns(endpoint); !ready.ok())
      loop_.Post([this, ready] { events_.log.Warn("a container starts before its DNS", ready); });
  };
  const discovery::NetworkPlugin plugin{docker_, commands_, bridge, reserve, release, await_dns};
  return ServeUnixSocket(PluginSocketOf(flags_), [plugin](const HttpCall& call) {
    const auto json = plugin.Respond(call.target, call.body);
    return JsonResponse(json ? "200 OK" : "404 Not Found", json.value_or("{}"));
  });
}

absl::Status HostDiscovery::AwaitDns(const std::string& endpoint) {
  struct Awaited {
    std::optional<net::Ipv4> address;
    std::optional<net::Subnet> subnet;
    int64_t state;
  };
  const auto read = [&] {
    return Awaited{foreign_.MemberAddressOf(endpoint), foreign_.subnet(),
                   network_.desired_number()};
  };
  KEELSON_TRY_VALUE(awaited, OnLoop<Awaited>(read));
  if (!awaited.address || !awaited.subnet) return absl::OkStatus();
  net::ContainerNamespaces spaces;
  KEELSON_TRY(net::UpdateContainerNamespaces(net::Interfaces().bridge, *awaited.subnet, spaces));
  // Before version 28, the engine creates the namespace after its last call of the driver.
  const auto space = spaces.find(*awaited.address);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (std::chrono::steady_clock::now() < deadline) {
    KEELSON_TRY_VALUE(applied, OnLoop<int64_t>([this] { return network_.applied_number(); }));
    if (applied >= awaited.state &&
        (space == spaces.end() || !net::LacksDnsRedirect(commands_, space->second)))
      return absl::OkStatus();
    absl::SleepFor(absl::Milliseconds(10));
  }
  return absl::DeadlineExceededError(
      absl::StrCat("`kvagent net` has not set up ", awaited.address->Text(), " within 5 s"));
}

// A registration must not open a path to this host's loopback ports, or into any application.
absl::StatusOr<registry::Instance> HostDiscovery::FindInstance(const std::string& service,
                                                               const std::string& id) const {
  const auto has_id = [&id](const model::Allocation& one) { return one.id.str() == id; };
  registry::Catalog catalog = registry::CatalogOf(host_.cache().view(), has_id);
  for (const registry::Instance& instance : catalog[service]) {
    if (instance.id != id) continue;
    const auto range = net::Subnet::Parse(flags_.range);
    const auto ip = net::Ipv4::Parse(instance.address.ip);
    const bool is_inside =
        instance.address.ip.starts_with("127.") || (range && ip && range->Contains(*ip));
    if (instance.source != registry::Source::kProgram || !is_inside) return instance;
    return absl::PermissionDeniedError(
        "an ambassador does not lead to a program that has registered a loopback address, or the "
        "address of a container");
  }
  return absl::NotFoundError(absl::StrCat(flags_.name, " does not know the instance ", id));
}

absl::Status HostDiscovery::ChangeGuest(api::GuestAction action, model::Guest guest) {
  KEELSON_TRY_VALUE(subnet,
                    OnLoop<std::optional<net::Subnet>>([this] { return foreign_.subnet(); }));
  if (!subnet) return absl::FailedPreconditionError(flags_.name + " has no subnet yet");
  if (action == api::GuestAction::kDetach) return discovery::DetachGuest(docker_, *subnet, guest);
  const std::string reservation = absl::StrCat(guest.container, "@", absl::GetCurrentTimeNanos());
  KEELSON_TRY_VALUE(address,
                    OnLoop<std::string>([&] { return foreign_.Reserve(reservation, {}); }));
  guest.address = address;
  absl::Status attached = discovery::AttachGuest(docker_, *subnet, guest);
  loop_.Post([this, reservation] { scope_.Spawn(ReleaseLater(reservation, absl::Seconds(15))); });
  return attached;
}

// By then, an inspection of the container has shown the address.
Background HostDiscovery::ReleaseLater(std::string reservation, absl::Duration delay) {
  KEELSON_AWAIT(loop_.Sleep(delay));
  foreign_.Release(reservation);
}

api::DiscoveryHandler HostDiscovery::Handler() {
  const auto find = [this](const std::string& service, const std::string& id) {
    return OnLoop<registry::Instance>([&] { return FindInstance(service, id); });
  };
  return {find, std::bind_front(&HostDiscovery::ChangeGuest, this, api::GuestAction::kAttach),
          std::bind_front(&HostDiscovery::ChangeGuest, this, api::GuestAction::kDetach)};
}

std::optional<std::string> HostDiscovery::Respond(const HttpCall& call) {
  const std::vector<std::string> parts = absl::StrSplit(call.target, '/', absl::SkipEmpty());
  if (call.method != "GET" || parts.empty() || parts.size() > 2 ||
      (parts[0] != "services" && parts[0] != "targets"))
    return std::nullopt;
  std::optional<registry::Selector> selector;
  if (parts.size() == 2) {
    const auto parsed = registry::Selector::Parse(parts[1]);
    if (!parsed.ok()) return ErrorResponse("400 Bad Request", parsed.status());
    selector = *parsed;
  }
  // Prometheus keeps its targets after an error, and would drop them after a partial list.
  const auto catalog = OnLoop<registry::Catalog>([this]() -> absl::StatusOr<registry::Catalog> {
    if (host_.cache().is_narrow())
      return absl::UnavailableError(
          "this host knows only its own networks; ask a manager, or a host with --registry-dns");
    if (!host_.cache().is_complete() || host_.is_settling())
      return absl::UnavailableError("the agent has not read the store yet");
    return registry::CatalogOf(host_.cache().view());
  });
  if (!catalog.ok()) return ErrorResponse("503 Service Unavailable", catalog.status());
  return JsonResponse("200 OK", parts[0] == "targets" ? PrometheusTargets(*catalog, selector)
                                                      : InstancesJson(*catalog, selector));
}

}  // namespace keelson::agent
