// Finds out whether clients can still reach a source. A fenced etcd serves reads and renews leases,
// so a client that stays there would believe that it holds its lock.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kvctl/follow/side.h"

namespace keelson::kvctl::follow {

// Returns whether a member of the source responds. It is an error if something accepts connections
// at an endpoint and ends them, because a healthy member does so to a client with wrong TLS flags.
absl::StatusOr<bool> SourceResponds(Side& source);

// Returns the endpoints that clients may use. `given` are the user's, each of which must lead to
// the source now. Without any, they are the source's own endpoints and the advertised ones.
absl::StatusOr<std::vector<std::string>> FindClientEndpoints(Side& source,
                                                             const std::vector<std::string>& given);

// Stands in for the clients. It keeps a stream at each of their endpoints, because a server that
// drains refuses new calls, but goes on serving its streams.
class ClientProbe {
 public:
  ClientProbe(Side& source, std::vector<std::string> client_endpoints);

  // Returns Unavailable while the source responds at one of the endpoints, and DataLoss if it
  // responds anywhere with a revision above `final_revision`.
  absl::Status CheckCutOff(int64_t final_revision);

 private:
  void AskStreams();
  // Returns the endpoints whose streams have responded, and forgets the streams that have ended.
  std::vector<std::string> AwaitStreams(absl::Duration deadline);

  Side& source_;
  const std::vector<std::string> endpoints_;
  std::map<std::string, std::unique_ptr<Stream>> streams_;
};

}  // namespace keelson::kvctl::follow
