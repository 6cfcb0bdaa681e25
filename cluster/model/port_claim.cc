#include "cluster/model/port_claim.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::model {

bool ClusterPort::Overlaps(const ClusterPort& other) const {
  return id == other.id &&
         (address == other.address || address == kAnyAddress || other.address == kAnyAddress);
}

std::string ClusterPort::ToString() const { return absl::StrCat(id.ToString(), "/", address); }

std::optional<ClusterPort> ClusterPort::Parse(std::string_view text) {
  const size_t slash = text.rfind('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const std::optional<PortId> id = PortId::Parse(text.substr(0, slash));
  if (!id) return std::nullopt;
  return ClusterPort{*id, std::string(text.substr(slash + 1))};
}

std::optional<ClusterPort> ClusterPortOf(const PortSpec& port) {
  const std::optional<PortId> id = PublishedOf(port);
  if (!id || IsHostPort(port)) return std::nullopt;
  const bool any = port.host_ip.empty() || port.host_ip == "::";
  return ClusterPort{*id, any ? ClusterPort::kAnyAddress : port.host_ip};
}

void Describe(Fields<PortClaim>& field) {
  field("app", &PortClaim::app, kRequired);
  field("service", &PortClaim::service, kRequired);
}

std::string ToJson(const PortClaim& claim) { return EncodeText(claim); }

absl::StatusOr<PortClaim> ReadPortClaim(std::string_view json) {
  return DecodeText<PortClaim>(json, KeepOrigin::kIfUnknown);
}

}  // namespace keelson::model
