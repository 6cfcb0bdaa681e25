#include "cluster/discovery/network_plugin.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/drivers/engine/network_api.h"
#include "cluster/net/ipv4.h"
#include "cluster/net/links/interfaces.h"
#include "proto/keelson/registration.h"

namespace keelson::discovery {
namespace {

using PluginResult = absl::StatusOr<std::string>;

std::string HostDeviceOf(const std::string& endpoint) { return "vethk" + endpoint.substr(0, 10); }
std::string GuestDeviceOf(const std::string& endpoint) { return "vethg" + endpoint.substr(0, 10); }

// A driver may choose the address only if Docker has not, and each host has its own subnet.
PluginResult CreatePluginNetwork(const JsonValue& request) {
  for (const JsonValue& pool : request.ItemsOf("IPv4Data")) {
    if (pool.TextOf("Pool") == "0.0.0.0/0") continue;
    return absl::InvalidArgumentError(
        "Keelson assigns the addresses, so run: docker network create -d keelson --ipam-driver "
        "null NETWORK");
  }
  const JsonValue& options = engine::Field(request, "Options");
  if (!options.MembersOf("com.docker.network.generic").empty() ||
      options.BoolOf("com.docker.network.internal") ||
      options.BoolOf("com.docker.network.enable_ipv6"))
    return absl::InvalidArgumentError(
        "the driver keelson takes neither --opt, --internal nor --ipv6");
  return "{}";
}

PluginResult CreatePluginEndpoint(const NetworkPlugin& plugin, const JsonValue& request) {
  // The engine does not respond while it restarts its containers. The name then follows later.
  auto inspect = engine::InspectNetwork(request.TextOf("NetworkID"));
  inspect.request.timeout = absl::Seconds(1);
  const auto network = plugin.docker.Run(inspect);
  KEELSON_TRY_VALUE(address,
                    plugin.reserve(request.TextOf("EndpointID"),
                                   network.ok() ? std::optional(network->name) : std::nullopt));
  JsonObject interface;
  interface.Text("Address", address + "/24");
  if (engine::Field(request, "Interface").TextOf("MacAddress").empty()) {
    // As on the engine's bridges, so that a neighbour entry stays valid if the address is reused.
    std::string mac = "02:42";
    for (const char byte : BytesOfIpAddress(address).value_or(""))
      absl::StrAppendFormat(&mac, ":%02x", static_cast<uint8_t>(byte));
    interface.Text("MacAddress", mac);
  }
  return JsonObject().Raw("Interface", interface.Done()).Done();
}

PluginResult JoinPluginEndpoint(const NetworkPlugin& plugin, const std::string& endpoint) {
  KEELSON_TRY_VALUE(bridge, plugin.bridge());
  const std::string batch = absl::StrFormat(
      "link add %1$s mtu %3$d type veth peer name %2$s mtu %3$d\nlink set %1$s master %4$s up\n",
      HostDeviceOf(endpoint), GuestDeviceOf(endpoint), bridge.mtu, net::Interfaces().bridge);
  KEELSON_TRY(plugin.commands.Run({"ip", "-batch", "-"}, batch).status());
  const JsonObject device =
      JsonObject().Text("SrcName", GuestDeviceOf(endpoint)).Text("DstPrefix", "eth");
  return JsonObject().Raw("InterfaceName", device.Done()).Text("Gateway", bridge.gateway).Done();
}

// The engine calls this after Join, and before the container's program runs.
PluginResult CompletePluginEndpoint(const NetworkPlugin& plugin, const JsonValue& request) {
  if (!engine::Field(request, "Options").ItemsOf("com.docker.network.portmap").empty())
    return absl::InvalidArgumentError(
        "the driver keelson publishes no ports; start the container in Docker's bridge network, "
        "and run `kvctl network attach`");
  plugin.await_dns(request.TextOf("EndpointID"));
  return "{}";
}

PluginResult CallPlugin(const NetworkPlugin& plugin, const std::string& method,
                        const JsonValue& request) {
  const std::set<std::string> without_effect = {"DeleteNetwork",    "Leave",
                                                "DiscoverNew",      "DiscoverDelete",
                                                "EndpointOperInfo", "RevokeExternalConnectivity"};
  if (method == "/Plugin.Activate") return R"({"Implements":["NetworkDriver"]})";
  if (method == "GetCapabilities") return R"({"Scope":"local","ConnectivityScope":"global"})";
  if (method == "CreateNetwork") return CreatePluginNetwork(request);
  if (without_effect.contains(method)) return "{}";
  if (method == "ProgramExternalConnectivity") return CompletePluginEndpoint(plugin, request);
  const std::string endpoint = request.TextOf("EndpointID");
  if (!registration::IsWord(endpoint, 64, "")) return absl::UnimplementedError(method);
  if (method == "CreateEndpoint") return CreatePluginEndpoint(plugin, request);
  if (method == "Join") return JoinPluginEndpoint(plugin, endpoint);
  if (method != "DeleteEndpoint") return absl::UnimplementedError(method);
  // The pair may have vanished with the container's namespace.
  plugin.commands.Run({"ip", "link", "del", HostDeviceOf(endpoint)}, "").IgnoreError();
  plugin.release(endpoint);
  return "{}";
}

}  // namespace

std::optional<std::string> NetworkPlugin::Respond(const std::string& path,
                                                  const std::string& body) const {
  const std::string method(absl::StripPrefix(path, "/NetworkDriver."));
  const PluginResult result = CallPlugin(*this, method, ParseJson(body).value_or(JsonValue()));
  if (absl::IsUnimplemented(result.status())) return std::nullopt;
  return result.ok() ? *result
                     : JsonObject().Text("Err", std::string(result.status().message())).Done();
}

}  // namespace keelson::discovery
