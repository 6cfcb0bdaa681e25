#include "cluster/control/deploy_view.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/app_ranges.h"
#include "cluster/control/data/project_data.h"
#include "cluster/control/deploy/port_assignment.h"
#include "cluster/ingress/labels.h"
#include "cluster/ingress/routes.h"
#include "cluster/model/ownership.h"
#include "cluster/model/route_health.h"
#include "cluster/schedule/service.h"
#include "cluster/schedule/socket_readers.h"
#include "cluster/schedule/together.h"

namespace keelson::control {
namespace {

using client::KeyRange;

const model::ServiceSpec* DesiredService(const model::ClusterView& view, const ServiceId& id) {
  const model::Release* const release = DesiredRelease(view, id.app);
  if (release == nullptr || !release->application.services.contains(id.name)) return nullptr;
  return &*release->application.services.at(id.name);
}

// Only the tasks of all applications show which numbers are free.
bool NeedsFreePort(const model::ClusterView& view, const model::ApplicationSpec& application) {
  return absl::c_any_of(application.services, [&](const auto& service) {
    const model::ServiceSpec* const stored =
        DesiredService(view, {application.name, service.first});
    if (absl::c_none_of(service.second->ports, NeedsNumber)) return false;
    if (stored == nullptr || absl::c_any_of(stored->ports, NeedsNumber)) return true;
    auto before = stored->ports;
    for (model::PortSpec& port : before) port.assigned.reset();
    return before != service.second->ports;
  });
}

// After a wrong forecast, the right host fetches the image while the old container still serves.
// That is not enough for a service that stops first, or for the first copy of a project's data.
bool NeedsExactForecast(const model::ClusterView& view, const model::ApplicationSpec& application) {
  const auto ties_to_host = [&view](const model::DataMount& mount) {
    return !mount.ephemeral && ValidRecordOf(view, mount.name).has_value();
  };
  const auto is_uploaded = [](const model::DataMount& mount) {
    return mount.kind == model::DataKind::kProjectDirectory;
  };
  for (const auto& [name, spec] : application.services) {
    const ServiceId id{application.name, name};
    const std::vector<model::DataMount> data = model::DataOf({id, 1}, *spec, application.volumes);
    if (IsGlobal(*spec) || absl::c_any_of(data, ties_to_host)) continue;
    if (absl::c_any_of(data, is_uploaded)) return true;
    if (DesiredService(view, id) != nullptr && schedule::ServiceOf(name, spec).stop_first)
      return true;
  }
  return false;
}

// The warnings of placement_advice.h need the containers of other applications. They are worth the
// download when a service is new or gets another placement.
bool NeedsOthersForAdvice(const model::ClusterView& view,
                          const model::ApplicationSpec& application) {
  for (const auto& [name, spec] : application.services) {
    const model::ServiceSpec* const stored = DesiredService(view, {application.name, name});
    if (stored != nullptr && stored->deploy.placement == spec->deploy.placement) continue;
    if (!spec->gpus.empty() || !spec->deploy.resources.reservations.devices.empty() ||
        schedule::IsSocketAnchor(*spec))
      return true;
    const auto is_external = [](const auto& network) { return network.second.external; };
    if (schedule::AsksForProxy(*spec) &&
        absl::c_any_of(NetworksOf(*spec, application), is_external))
      return true;
  }
  return false;
}

// The resources that the application has not been granted, and the volumes of its new mounts.
model::ResourceIds NewUsesOf(const model::ClusterView& view,
                             const model::ApplicationSpec& application) {
  const AppId& app = application.name;
  model::ResourceIds uses = ResourcesOf(app, application);
  // An `up` of some services keeps the others.
  if (const model::Release* const current = DesiredRelease(view, app))
    uses.merge(ResourcesOf(app, current->application));
  std::erase_if(uses, [&](const auto& id) { return IsGranted(view.records(), app, id); });
  for (const auto& [name, spec] : application.services) {
    const model::ServiceSpec* const stored = DesiredService(view, {app, name});
    for (const model::MountSpec& mount : spec->mounts) {
      if (LocalDataOf(mount) != model::DataKind::kNamedVolume) continue;
      if (stored == nullptr || !absl::c_linear_search(stored->mounts, mount))
        uses.insert({model::ResourceId::Kind::kVolume, mount.source});
    }
  }
  return uses;
}

// If not, the scheduler admits only one application to the volume.
bool MayHaveOtherUsers(const model::ClusterView& view, const AppId& app,
                       const model::ResourceId& volume) {
  const auto record = view.resources().volumes().find(volume.name);
  if (record != view.resources().volumes().end() && record->second.owner.app() != app) return true;
  const auto claims = [&](const auto& one) {
    return one.second.app != app && one.second.Has(volume);
  };
  const auto shares = [&](const auto& one) { return one.second.resource == volume; };
  return absl::c_any_of(view.records().Of<model::Claims>(), claims) ||
         absl::c_any_of(view.records().Of<model::Share>(), shares);
}

// Whether nothing suggests that another application has claimed the resource.
bool SeemsUnclaimed(const model::ClusterView& view, const AppId& app, const model::ResourceId& id) {
  using Kind = model::ResourceId::Kind;
  const auto has_volume = [&id](const auto& host) {
    return host.second.info && host.second.info->HasVolume(id.name);
  };
  const auto has_domain = [&id](const auto& route) {
    const std::string& host = route.second.spec.host;
    return host == id.name || host == model::WildcardOver(id.name);
  };
  switch (id.kind) {
    case Kind::kVolume:
      return id.name.starts_with(app.str() + "_") &&
             !view.resources().volumes().contains(id.name) &&
             absl::c_none_of(view.hosts(), has_volume);
    case Kind::kNetwork:  // A guest inherits any other network after a `down` of its owner.
      return id.name == app.str() + "_default";
    case Kind::kDomain:
      return !id.name.starts_with("*.") &&
             absl::c_none_of(view.records().Of<model::Route>(), has_domain);
    case Kind::kService:
      break;
  }
  return id.name.starts_with(app.str() + "-");
}

// If this misses a claim, no share is stored, and the scheduler refuses the release. The next
// deployment then reads all claims.
Future<bool> NeedsAllClaims(const Context& context, const model::ClusterView& view,
                            const AppId& app, const model::ResourceIds& uses) {
  const model::Release* const current = DesiredRelease(view, app);
  model::ResourceIds asked;
  if (current != nullptr) asked = ResourcesOf(app, current->application);
  const client::GetOptions count{.count_only = true};
  for (const model::ResourceId& id : uses) {
    if (asked.contains(id) || !SeemsUnclaimed(view, app, id)) co_return true;
    if (id.kind != model::ResourceId::Kind::kVolume) continue;
    // With an existing share, the scheduler would admit a second writer.
    const KeyRange range = KeyRange::Glob(absl::StrCat(model::Share::kKeys, id.ToString(), "/*"));
    KEELSON_AWAIT_RESULT(shares, context.client.kv().GetAsync(range, count));
    if (!shares.ok() || shares->count > 0) co_return true;
  }
  co_return false;
}

// Both `shop` and `shop-eu` may have a service that is listed as `shop-eu-web`.
std::vector<KeyRange> ClaimsOfNamesakes(const AppId& app, const model::ResourceIds& uses) {
  std::set<std::string> seen = {app.str()};
  std::vector<KeyRange> ranges;
  for (const model::ResourceId& id : uses) {
    for (size_t end = 1; end < id.name.size(); ++end) {
      if (id.name[end] != '-' && id.name[end] != '_') continue;
      const std::string other = id.name.substr(0, end);
      if (seen.insert(other).second)
        ranges.push_back(KeyRange::Key(model::KeyFor<model::Claims>({other})));
    }
  }
  return ranges;
}

// The claims lack the deployments that the scheduler has not seen, which are normally the newest.
// If an older one is missed, no share is stored for it, and the scheduler refuses one of the two.
Future<bool> AreClaimsCurrent(const Context& context, int64_t revision) {
  const client::Kv kv = context.client.kv();
  const client::GetOptions at{.revision = revision};
  const client::GetOptions newest{.revision = revision,
                                  .limit = 4,
                                  .order = client::SortOrder::kDescending,
                                  .sort_by = client::SortTarget::kModRevision};
  KEELSON_AWAIT_VALUE(changes,
                      kv.GetAsync(KeyRange::Glob(model::DesiredStateKey(AppId("*"))), newest));
  for (const client::KeyValue& change : changes.kvs) {
    const std::optional<model::RecordKey> key = model::ParseKey(change.key);
    if (!key) co_return false;
    KEELSON_AWAIT_VALUE(read, kv.GetAsync(KeyRange::Key(model::RolloutStatusKey(key->app)), at));
    if (read.kvs.empty()) co_return false;
    const auto desired = model::ReadDesiredState(change.value);
    const auto seen = model::ReadRolloutStatus(read.kvs[0].value);
    if (!desired.ok() || !seen.ok() || desired->release != seen->release) co_return false;
  }
  co_return true;
}

// Yields whether the view of `reader` suffices for all checks.
Future<bool> LoadWithoutOthers(const Context& context, model::ApplicationSpec application,
                               ClusterReader* reader) {
  KEELSON_AWAIT_OK(reader->Load(ClusterReader::Extent::kApp));
  const model::ClusterView& view = reader->view();
  if (view.records().Find<model::OwnershipState>({}) == nullptr ||
      NeedsFreePort(view, application) || NeedsExactForecast(view, application) ||
      NeedsOthersForAdvice(view, application))
    co_return false;
  if (IngressSettingOf(view).labels && !ingress::AddRoutesOfLabels(&application).ok())
    co_return false;

  const model::ResourceIds uses = NewUsesOf(view, application);
  std::vector<KeyRange> ranges = RangesNamedBy({&application});
  if (ingress::PublishesWebPort(application))
    ranges.push_back(KeyRange::Prefix(cluster_keys::kRoutes));
  KEELSON_AWAIT_OK(reader->Add(std::move(ranges)));
  if (uses.empty()) co_return true;

  std::vector<KeyRange> claims = ClaimsOfNamesakes(application.name, uses);
  KEELSON_AWAIT_VALUE(needs_all, NeedsAllClaims(context, view, application.name, uses));
  if (needs_all) claims.assign(1, KeyRange::Prefix(model::Claims::kKeys));
  KEELSON_AWAIT_OK(reader->Add(std::move(claims)));
  for (const model::ResourceId& id : uses) {
    if (id.kind == model::ResourceId::Kind::kVolume &&
        MayHaveOtherUsers(view, application.name, id))
      co_return false;
  }
  KEELSON_AWAIT_RESULT(current, AreClaimsCurrent(context, reader->revision()));
  co_return current.value_or(false);
}

}  // namespace

Future<model::ClusterView> ReadForDeployment(const Context& context,
                                             const compose::Package& package) {
  // Up to this size, an exact forecast of the hosts that need images and data is worth the
  // download.
  constexpr int64_t kFewApplications = 20;
  const AppId& app = package.application.name;
  const client::GetOptions count{.serializable = true, .count_only = true};
  KEELSON_AWAIT_VALUE(apps,
                      context.client.kv().GetAsync(KeyRange::Prefix(model::Claims::kKeys), count));
  const bool is_renamed = package.former_name && package.former_name != app.str();
  ClusterReader reader(context, app);
  if (apps.count > kFewApplications && !is_renamed) {
    KEELSON_AWAIT_VALUE(suffices, LoadWithoutOthers(context, package.application, &reader));
    if (suffices) co_return reader.view();
  }
  KEELSON_AWAIT_RESULT(whole, reader.Read());
  co_return std::move(whole);
}

}  // namespace keelson::control
