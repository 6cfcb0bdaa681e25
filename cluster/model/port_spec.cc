#include "cluster/model/port_spec.h"

#include "cluster/model/codec.h"

namespace keelson::model {

template <>
struct Codec<PublishedPort> {
  static bool Read(Reading& reading, const JsonValue& json, PublishedPort* out) {
    if (!json.is_text()) return ReadInteger(reading, json, &out->number.emplace());
    out->range = json.text;
    return true;
  }
  static JsonValue Write(const PublishedPort& port, Style) {
    return port.number ? JsonValue::Int(*port.number) : JsonValue::Text(port.range);
  }
};

std::span<const std::string_view> NamesOf(PortMode) {
  static constexpr std::string_view kNames[] = {"ingress", "host"};
  return kNames;
}

std::string PublishedPort::ToString() const { return number ? std::to_string(*number) : range; }

void Describe(Fields<PortSpec>& field) {
  field("target", &PortSpec::target, kAlways);
  field("published", &PortSpec::published);
  field("host_ip", &PortSpec::host_ip);
  field("protocol", &PortSpec::protocol);
  field("mode", &PortSpec::mode);
  field("assigned", &PortSpec::assigned);
  field("beside_dns", &PortSpec::beside_dns);
}

PortScope ScopeOf(const PortSpec& port) {
  if (port.host_ip.starts_with("127.") || port.host_ip == "::1") return PortScope::kLoopback;
  return port.mode == PortMode::kHost ? PortScope::kHost : PortScope::kCluster;
}

std::optional<PortId> PublishedOf(const PortSpec& port) {
  if (port.assigned) return PortId{*port.assigned, port.protocol};
  if (!port.published || port.published->number.value_or(0) <= 0) return std::nullopt;
  return PortId{*port.published->number, port.protocol};
}

}  // namespace keelson::model
