// Lists a program in the cluster's service registry.
//
//   auto listed = Registration::Start(*client, {.service = "api", .address = "192.0.2.7", .port = 80});
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/client.h"

namespace keelson::client::recipes {

// The scheduler leader runs the check against the instance's address and port.
struct ServiceCheck {
  std::optional<std::string> http = {};  // A path that must respond with 2xx; else TCP is checked.
  int64_t interval = 5;                  // In seconds, as is the timeout.
  int64_t timeout = 2;
};

struct ServiceInstance {
  std::string service = {};
  std::optional<std::string> id = {};  // The default is ADDRESS:PORT.
  std::string address = {};            // IPv4.
  int64_t port = 0;
  std::string protocol = "tcp";
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> meta = {};
  std::optional<ServiceCheck> check = {};
};

// Adds or updates an instance. Without a lease it stays until it is deregistered. InvalidArgument
// names the field that is wrong.
absl::Status RegisterService(const Kv& kv, const ServiceInstance& instance,
                             std::optional<int64_t> lease = {});
// NotFound if there is no such instance.
absl::Status DeregisterService(const Kv& kv, const std::string& service, const std::string& id);

// Keeps an instance registered for as long as the object lives. If the program dies, the instance
// disappears after the TTL. If its lease or its key is lost, a thread registers it again.
//
// Thread-safe. The client must outlive it. Start and the destructor block.
class Registration {
 public:
  // `ttl` is in seconds.
  static absl::StatusOr<std::unique_ptr<Registration>> Start(const Client& client,
                                                             ServiceInstance instance,
                                                             int64_t ttl = 10);
  ~Registration();
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

  // OK if the instance was registered at the last check, which runs three times in each TTL.
  // AlreadyExists while another program has registered the same id.
  absl::Status status() const;

 private:
  class Keeper;
  explicit Registration(std::unique_ptr<Keeper> keeper);

  const std::unique_ptr<Keeper> keeper_;
};

}  // namespace keelson::client::recipes
