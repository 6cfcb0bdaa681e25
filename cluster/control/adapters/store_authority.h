// Seals secrets and revokes certificates through the store's members.
#pragma once

#include <string>

#include "client/keelson/client.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// Thread-safe. `client` must outlive it.
class StoreAuthority final : public Authority {
 public:
  explicit StoreAuthority(const client::Client& client) : client_(client) {}

  Future<client::SealedSecret> SealSecret(std::string content) override;
  Future<Done> RevokeCertificate(std::string name) override;

 private:
  const client::Client& client_;
};

}  // namespace keelson::control
