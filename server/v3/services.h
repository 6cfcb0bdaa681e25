// All RPCs of a member, wired to each other. kvd and the simulator both run this one wiring.
#pragma once

#include <functional>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace keelson::server {

struct CallContext;
enum class Right;
class Loop;
class Methods;
class Node;
class Passwords;

// Loop thread only.
class Services {
 public:
  // Looks at each call before all others; an error ends it.
  using Admit = std::function<absl::Status(const CallContext&, Right)>;

  // `node` and `loop` must outlive this. `admit` may be unset. `bcrypt_cost`: of new passwords.
  Services(Node& node, Loop& loop, Admit admit = nullptr, int bcrypt_cost = 10);
  ~Services();
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;

  Methods& methods();
  // The v2 API shares its queue and its back-off after wrong passwords.
  Passwords& passwords();

  // As KvService::GuardAuthorityKeys.
  void GuardAuthorityKeys();
  // As MaintenanceService::SendArchivesByDefault.
  void SendArchivesByDefault();

  // Ends a turn of the loop. `flush_calls` writes out the queued answers to clients. Messages to
  // peers that no client waits for leave after them (ARCHITECTURE.md has the measurement).
  void EndTurn(absl::FunctionRef<void()> flush_calls);

  // Reports to clients that watch the health service that the member stops.
  void Shutdown();

 private:
  struct Parts;
  Node& node_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace keelson::server
