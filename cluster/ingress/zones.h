// The DNS zones that admins have added, with their credentials. The functions block.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/keelson/kv.h"
#include "cluster/drivers/dns/zone.h"
#include "cluster/model/cluster_view.h"
#include "cluster/model/ingress_records.h"

namespace keelson::ingress {

// Empty if there is no such secret.
absl::StatusOr<std::string> OpenSecret(const client::Kv& kv,
                                       const std::optional<model::Issuer>& secret);
std::optional<model::Issuer> SecretOf(const model::ClusterView& view, const std::string& name);

// A copy of the records, for another thread.
class Zones {
 public:
  Zones() = default;
  explicit Zones(const model::ClusterView& view);

  bool empty() const { return zones_.empty(); }
  bool Has(const std::string& name) const;
  // The zone that has `name`. FailedPrecondition if there is none.
  absl::StatusOr<std::unique_ptr<dns::Zone>> Open(const client::Kv& kv,
                                                  const std::string& name) const;

 private:
  model::RecordTables::Table<model::DnsZone> zones_;
  std::map<std::string, std::optional<model::Issuer>> secrets_;
};

}  // namespace keelson::ingress
