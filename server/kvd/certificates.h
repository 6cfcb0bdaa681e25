// The certificates of a process, as its flags say.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "base/logger.h"
#include "server/kvd/flags.h"
#include "server/tls/cluster_authority.h"
#include "server/tls/tls_context.h"

namespace keelson::server {

// Of a certificate, in seconds.
struct CertificateTime {
  int64_t left = 0;   // negative: it has ended
  int64_t whole = 0;  // from its begin to its end
};

// Null where the flags name none.
struct Certificates {
  std::shared_ptr<TlsContext> client;           // of the client port
  std::shared_ptr<TlsContext> metrics;          // of that of metrics
  std::shared_ptr<TlsContext> peer;             // between members
  std::shared_ptr<ClusterAuthority> authority;  // the cluster's own

  // Of the certificate that ends first, if somebody has to renew it.
  std::optional<CertificateTime> ClientTime() const;
  std::optional<CertificateTime> PeerTime() const;
};

// The error names the file. `logger` outlives them: it hears of files that change and are wrong.
absl::StatusOr<Certificates> OpenCertificates(const KvdFlags& flags, const Logger& logger);

}  // namespace keelson::server
