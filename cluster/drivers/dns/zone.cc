#include "cluster/drivers/dns/zone.h"

#include "cluster/drivers/dns/cloudflare.h"
#include "cluster/drivers/dns/programs.h"

namespace keelson::dns {

std::unique_ptr<Zone> OpenZone(const std::string& name, const model::DnsZone& record,
                               const std::string& secret) {
  switch (record.provider) {
    case model::DnsZone::Provider::kCloudflare:
      return CloudflareZone(name, record.server, secret, web::Fetch);
    case model::DnsZone::Provider::kCommand:
      return CommandZone(name, record.command, secret);
    case model::DnsZone::Provider::kRfc2136:
      break;
  }
  return Rfc2136Zone(name, record, secret);
}

}  // namespace keelson::dns
