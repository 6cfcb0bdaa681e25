// The identities that one connection has proven.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/seams/seams.h"
#include "server/znodes/acl.h"
#include "server/zookeeper/options.h"

namespace keelson::server::zookeeper {

class Credentials {
 public:
  // The limit for all ids together, because every log entry carries them.
  static constexpr size_t kMaxBytes = 4 << 10;

  // `options` outlive it. `peer` is "ADDRESS:PORT". `certificate` may be null.
  Credentials(const Options& options, std::string_view peer, const CallerCertificate* certificate);

  // Returns false if the scheme is unknown or proves nothing. A digest proves whatever id it has.
  bool Authenticate(std::string_view scheme, std::string_view secret);

  // One step of SASL. Returns the server's token, or nothing if the authentication has failed.
  std::optional<std::string> ContinueSasl(std::string_view token, const Random& random);

  bool Has(std::string_view scheme) const;
  const Ids& ids() const { return ids_; }

 private:
  bool Add(std::string_view scheme, std::string_view id);

  const Options& options_;
  Ids ids_;
  size_t bytes_ = 0;
  std::optional<std::string> nonce_;  // of the open challenge
};

}  // namespace keelson::server::zookeeper
