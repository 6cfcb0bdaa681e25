// Tests whether a name leads to the cluster, as the CA will for the challenge http-01.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"
#include "cluster/web/http.h"

namespace keelson::ingress {

struct ProbedHosts {
  bool some_are_lost = false;
  // The addresses of live hosts, by their public ones.
  std::map<std::string, std::string> private_addresses = {};
};
ProbedHosts ProbedHostsOf(const model::ClusterView& view);

struct ProbeNetwork {
  std::function<absl::StatusOr<std::vector<std::string>>(const std::string&)> resolve =
      web::Resolve;
  std::function<bool(const std::string&)> has_route_to = web::HasRouteTo;
  web::Fetcher fetch = web::Fetch;
};

struct TestChallenge {
  std::string name = {};
  std::string token = {};
  std::string thumbprint = {};
};

// Blocks. The error says what is wrong with the name's records.
absl::Status ProbeName(const TestChallenge& challenge, const ProbedHosts& hosts,
                       const ProbeNetwork& network = {});

}  // namespace keelson::ingress
