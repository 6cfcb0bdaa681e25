#include "cluster/agent/tasks/names.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"
#include "cluster/model/spec_hash.h"
#include "cluster/model/volume.h"

namespace keelson::agent {
namespace {

// Compose numbers containers from 1, so the one container of a global service is number 1.
int64_t ContainerNumberOf(const model::Allocation& allocation) {
  return allocation.slot.is_global() ? 1 : allocation.slot.number;
}

std::string DefaultNameOf(const model::Allocation& allocation) {
  const char* const separator = NameSeparatorOf(*allocation.spec);
  return absl::StrCat(allocation.app().str(), separator, allocation.service(), separator,
                      ContainerNumberOf(allocation));
}

}  // namespace

std::string ContainerNameOf(const model::Allocation& allocation) {
  const std::string& chosen = allocation.spec->container_name;
  return chosen.empty() ? DefaultNameOf(allocation) : chosen;
}

std::vector<std::string> DnsNamesOf(const model::Allocation& allocation,
                                    const model::NetworkAttachment& attachment) {
  const model::ServiceSpec& spec = *allocation.spec;
  std::vector<std::string> names = {allocation.service(), DefaultNameOf(allocation)};
  if (!spec.container_name.empty()) names.push_back(spec.container_name);
  // A job must not answer for the service whose `hostname` it has.
  if (!spec.hostname.empty() && !allocation.is_job()) names.push_back(spec.hostname);
  names.insert(names.end(), attachment.aliases.begin(), attachment.aliases.end());
  return names;
}

engine::Labels LabelsOf(const model::Allocation& allocation) {
  engine::Labels labels = {{engine::kAllocationLabel, allocation.id.str()},
                           {engine::kSlotLabel, allocation.slot.ToString()},
                           {engine::kHashLabel, allocation.document_hash},
                           {engine::kProjectLabel, allocation.app().str()},
                           {engine::kServiceLabel, allocation.service()},
                           {engine::kNumberLabel, absl::StrCat(ContainerNumberOf(allocation))}};
  labels[engine::kOneOffLabel] = allocation.is_job() ? "True" : "False";
  // Docker Compose acts on the containers with this label. Its `down --volumes` on this host could
  // delete data past the trash, unless a container that it ignores keeps the volume in use.
  if (model::DataOf(allocation).empty()) {
    labels[engine::kConfigHashLabel] = model::ConfigHash(
        *allocation.spec, {.networks = allocation.networks, .volumes = allocation.volumes});
  }
  // As in Docker Compose, a job belongs to the service that it was made from, and is no replica.
  if (allocation.is_job()) {
    labels[engine::kServiceLabel] =
        allocation.service().substr(0, allocation.service().rfind("-run-"));
    labels.erase(engine::kNumberLabel);
  }
  if (!allocation.spec->pre_stop.empty()) {
    labels[engine::kPreStopLabel] = model::EncodeText(allocation.spec->pre_stop);
  }
  return labels;
}

std::vector<model::Hook> PreStopHooksOf(const engine::Container& container) {
  using Hooks = std::vector<model::Hook>;
  return model::DecodeText<Hooks>(container.Label(engine::kPreStopLabel)).value_or(Hooks());
}

std::vector<model::MountSpec> MountsOf(const model::Allocation& allocation,
                                       const std::vector<std::string>& image_volumes) {
  std::vector<model::MountSpec> mounts = allocation.spec->mounts;
  for (const std::string& path : image_volumes) {
    if (model::ImageVolumeOf(allocation.slot, *allocation.spec, path))
      mounts.push_back({.target = path});
  }
  for (model::MountSpec& mount : mounts) {
    if (model::LocalDataOf(mount) != model::DataKind::kAnonymousVolume) continue;
    mount.source = model::AnonymousVolumeName(allocation.slot, mount);
  }
  return mounts;
}

}  // namespace keelson::agent
