// Serves /v2/keys.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "server/v2/exchange.h"
#include "server/v2/keys_request.h"
#include "server/v2/watchers.h"

namespace keelson::server::v2 {

// Loop thread only.
class KeysHandler {
 public:
  // `node` outlives it.
  explicit KeysHandler(Node& node) : node_(node), watchers_(node) {}

  void Handle(KeysRequest request, const ExchangePtr& exchange);
  void Refuse(const Exchange& exchange, const v1::V2Error& error, int64_t index = 0);

  // The body of /v2/stats/store: the requests that this member has served since its start.
  std::string StatsJson() const;

 private:
  struct LongListing;

  void Write(KeysRequest request, const ExchangePtr& exchange);
  void Wait(const KeysRequest& request, const ExchangePtr& exchange);
  void GetInTurn(const KeysRequest& request, const ExchangePtr& exchange);
  // These two are a Budget::ReadAttempt, unless they return an error.
  absl::StatusOr<bool> Get(const KeysRequest& request, const ExchangePtr& exchange,
                           size_t max_bytes);
  absl::StatusOr<bool> List(const v1::V2Node& directory, bool recursive,
                            const ExchangePtr& exchange, size_t max_bytes);
  void ContinueListing(const std::shared_ptr<LongListing>& state);
  void RespondToGet(const Exchange& exchange, std::string_view path, int64_t index,
                    std::string body);

  Node& node_;
  Watchers watchers_;
  std::map<std::string, uint64_t> counts_;  // by their names in the statistics
  Lifetime lifetime_;
};

}  // namespace keelson::server::v2
