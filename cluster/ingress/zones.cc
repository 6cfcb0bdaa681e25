#include "cluster/ingress/zones.h"

#include "base/try.h"
#include "cluster/model/entry_health.h"
#include "cluster/targets/definition.h"

namespace keelson::ingress {

absl::StatusOr<std::string> OpenSecret(const client::Kv& kv,
                                       const std::optional<model::Issuer>& secret) {
  std::string text;
  if (secret) KEELSON_TRY(targets::OpenValue(kv, secret->for_managers, &text));
  return text;
}

std::optional<model::Issuer> SecretOf(const model::ClusterView& view, const std::string& name) {
  const auto* const secret = view.records().Find<model::Issuer>({name});
  return secret != nullptr ? std::optional(*secret) : std::nullopt;
}

Zones::Zones(const model::ClusterView& view) : zones_(view.records().Of<model::DnsZone>()) {
  for (const auto& [key, zone] : zones_)
    secrets_[key.name] = SecretOf(view, model::Issuer::kDnsPrefix + key.name);
}

bool Zones::Has(const std::string& name) const { return model::ZoneOf(zones_, name).has_value(); }

absl::StatusOr<std::unique_ptr<dns::Zone>> Zones::Open(const client::Kv& kv,
                                                       const std::string& name) const {
  const std::optional<std::string> zone = model::ZoneOf(zones_, name);
  if (!zone) {
    return absl::FailedPreconditionError("the cluster cannot change the DNS records of " + name +
                                         "; add its zone with `kvctl dns add`");
  }
  KEELSON_TRY_VALUE(secret, OpenSecret(kv, secrets_.at(*zone)));
  return dns::OpenZone(*zone, zones_.at({*zone}), secret);
}

}  // namespace keelson::ingress
