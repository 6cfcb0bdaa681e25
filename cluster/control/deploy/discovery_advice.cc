#include "cluster/control/deploy/discovery_advice.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::control {
namespace {

// "prometheus" for "quay.io/prometheus/prometheus:v2".
std::string ImageBaseName(const model::ServiceSpec& spec) {
  const std::string repository = engine::ReadImageName(spec.image).repository;
  return repository.substr(repository.rfind('/') + 1);
}

bool Mentions(const model::ServiceSpec& spec, const char* word) {
  const model::StringList none;
  return absl::StrContains(
      absl::StrCat(ImageBaseName(spec), " ",
                   absl::StrJoin(spec.process.entrypoint.value_or(none), " "), " ",
                   absl::StrJoin(spec.process.command.value_or(none), " ")),
      word);
}

bool IsScraper(const model::ServiceSpec& spec) {
  const std::string image = ImageBaseName(spec);
  return image == "prometheus" || image == "vmagent" || image == "victoria-metrics";
}

bool HasSeveralContainers(const model::ServiceSpec& spec) {
  return IsGlobal(spec) || ReplicasOf(spec) > 1;
}

bool IsRedisFamily(const model::ServiceSpec& spec) {
  return (Mentions(spec, "redis") || Mentions(spec, "valkey")) && !Mentions(spec, "exporter");
}

bool IsSentinel(const model::ServiceSpec& spec) {
  return IsRedisFamily(spec) && Mentions(spec, "sentinel");
}

bool IsRedisServer(const model::ServiceSpec& spec) {
  return IsRedisFamily(spec) && !IsSentinel(spec);
}

struct DiscoveringProgram {
  bool (*is_client)(const model::ServiceSpec& spec);
  bool (*is_concerned)(const model::ServiceSpec& spec);
  const char* reason;
};

constexpr DiscoveringProgram kDiscoveringPrograms[] = {
    {IsScraper, HasSeveralContainers,
     "finds each replica by DNS only under the name tasks.SERVICE, or with"},
    {IsSentinel, IsRedisServer,
     "identifies Redis servers by their containers' addresses, and therefore needs"},
};

// The engine resolves the names in a network with a subnet.
bool SeesServiceAddress(const model::ServiceSpec& client, const model::ServiceSpec& service,
                        const model::ApplicationSpec& application) {
  if (service.deploy.endpoint_mode) return false;
  return absl::c_any_of(service.networks, [&](const auto& attachment) {
    const auto network = application.networks.find(attachment.first);
    return client.networks.contains(attachment.first) &&
           (network == application.networks.end() || !HasSubnet(network->second));
  });
}

}  // namespace

std::vector<DiscoveryAdvice> DiscoveryAdviceFor(const model::ApplicationSpec& application) {
  std::vector<DiscoveryAdvice> all;
  for (const auto& [client, spec] : application.services) {
    for (const DiscoveringProgram& program : kDiscoveringPrograms) {
      if (!program.is_client(*spec)) continue;
      DiscoveryAdvice advice{client, program.reason};
      for (const auto& [name, other] : application.services) {
        if (program.is_concerned(*other) && SeesServiceAddress(*spec, *other, application))
          advice.services.push_back(name);
      }
      if (!advice.services.empty()) all.push_back(std::move(advice));
    }
  }
  return all;
}

}  // namespace keelson::control
