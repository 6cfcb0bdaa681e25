// The service registry: the instances of applications, of other containers and of outside programs.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::registry {

struct Address {
  std::string ip = {};
  std::optional<int64_t> port = {};

  std::string ToString() const;
  friend bool operator==(const Address&, const Address&) = default;
};

enum class Source { kApplication, kContainer, kProgram };
const char* SourceName(Source source);

struct Instance {
  std::string service = {};
  std::string id = {};
  Source source = Source::kProgram;
  std::optional<model::ServiceId> owner = {};  // Of kApplication.
  std::optional<std::string> host = {};
  Address address = {};
  std::optional<Address> published = {};  // The same port at the host's address.
  std::string protocol = "tcp";
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> meta = {};
  std::optional<std::string> problem = {};  // Why the instance gets no clients.
  int64_t order = 0;
  bool leader = false;

  // The address for clients that are not in the container's network.
  const Address& outside() const { return published ? *published : address; }
  friend bool operator==(const Instance&, const Instance&) = default;
};
std::string ToJson(const Instance& instance);

// By service, each with its oldest instance first.
using Catalog = std::map<std::string, std::vector<Instance>>;

// `includes` selects among the containers of applications.
Catalog CatalogOf(const model::ClusterView& view,
                  const std::function<bool(const model::Allocation&)>& includes = nullptr);

// SERVICE, TAG.SERVICE or leader.SERVICE, with or without the domain, in any case.
struct Selector {
  std::string service = {};
  std::optional<std::string> tag = {};

  static absl::StatusOr<Selector> Parse(std::string text);
  bool Matches(const Instance& instance) const;
};
std::vector<Instance> HealthyInstances(const Catalog& catalog, const Selector& selector);

}  // namespace keelson::registry
