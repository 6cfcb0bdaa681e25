#include "cluster/net/links/bridge_ports.h"

#include "absl/strings/str_cat.h"
#include "base/json_value.h"

namespace keelson::net {

BridgePorts ReadBridgePorts(std::string_view links, const Interfaces& interfaces) {
  BridgePorts bridge;
  const JsonValue list = ParseJson(links).value_or(JsonValue::Array());
  for (const JsonValue& link : list.items) {
    const std::string name = link.TextOf("ifname");
    if (name == interfaces.bridge) bridge.mac = link.TextOf("address");
    const JsonValue* const info = link.Find("linkinfo");
    const JsonValue* const port = info != nullptr ? info->Find("info_slave_data") : nullptr;
    if (link.TextOf("master") != interfaces.bridge || port == nullptr || port->BoolOf("hairpin"))
      continue;
    absl::StrAppend(&bridge.enable_hairpin, "link set dev ", name,
                    " type bridge_slave hairpin on\n");
  }
  return bridge;
}

}  // namespace keelson::net
