// Changes the records of one DNS zone, whichever provider has it.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "cluster/model/dns_records.h"

namespace keelson::dns {

// Every function blocks, and may be repeated. Names have no final dot. One thread at a time.
class Zone {
 public:
  virtual ~Zone() = default;

  // Both leave the name's other TXT records alone. REQUIRES: `text` is in base64url.
  virtual absl::Status AddText(const std::string& name, const std::string& text) = 0;
  virtual absl::Status RemoveText(const std::string& name, const std::string& text) = 0;
  // Replaces the name's A records, and never leaves it without one. REQUIRES: not empty.
  virtual absl::Status SetAddresses(const std::string& name,
                                    const std::set<std::string>& addresses) = 0;
};

std::unique_ptr<Zone> OpenZone(const std::string& name, const model::DnsZone& record,
                               const std::string& secret);

}  // namespace keelson::dns
