// Reads the store's files at a limited rate, to find damage that no request meets.
#pragma once

#include <memory>

#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/store_health.h"
#include "server/seams/beside.h"

namespace keelson::server {

// Loop thread only.
class FileVerifier {
 public:
  struct Parts {  // They outlive it.
    const std::unique_ptr<Machine>& machine;
    StoreHealth& health;
  };
  FileVerifier(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  void VerifyFiles(Instant now);

 private:
  NodeContext& context_;
  const Parts parts_;
  bool verifying_ = false;
  uint64_t verify_next_ = 0;
  Instant verify_due_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
