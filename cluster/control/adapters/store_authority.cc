#include "cluster/control/adapters/store_authority.h"

#include <utility>

#include "cluster/control/adapters/offload.h"

namespace keelson::control {

Future<client::SealedSecret> StoreAuthority::SealSecret(std::string content) {
  return Offload(client_, [this, content = std::move(content)] {
    return client::Secrets(client_.kv().core()).Seal(content);
  });
}

Future<Done> StoreAuthority::RevokeCertificate(std::string name) {
  return Offload(client_, [this, name] { return DoneIfOk(client_.authority().Revoke(name)); });
}

}  // namespace keelson::control
