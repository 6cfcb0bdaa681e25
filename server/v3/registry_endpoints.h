// Registration of services over HTTP (docs/network/registry.md):
//
//   PUT /registry/SERVICE/ID {"address": "192.0.2.7", "port": 5432, "ttl": 30}
//   GET and DELETE of the same path
//
// Each request becomes calls of the v3 API in the caller's name, so its permissions apply.
#pragma once

#include <memory>

#include "server/call/http.h"
#include "server/v3/local_client.h"

namespace keelson::server {

// Loop thread only.
class RegistryEndpoints final : public HttpEndpoints {
 public:
  // `rest` gets all other paths. The arguments outlive it.
  RegistryEndpoints(const MethodTable& methods, Loop& loop, HttpEndpoints& rest)
      : client_(methods, loop), rest_(rest) {}

  void Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) override;

 private:
  LocalClient client_;
  HttpEndpoints& rest_;
};

}  // namespace keelson::server
