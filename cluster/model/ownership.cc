#include "cluster/model/ownership.h"

#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/utf8.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

constexpr const char* kResourceKinds[] = {"volume", "network", "domain", "service"};

}  // namespace

std::string ResourceId::kind_name() const { return kResourceKinds[static_cast<size_t>(kind)]; }
std::string ResourceId::ToString() const { return absl::StrCat(kind_name(), "/", name); }

std::optional<ResourceId> ResourceId::Parse(std::string_view text) {
  const size_t slash = text.find('/');
  for (size_t i = 0; i < std::size(kResourceKinds) && slash != std::string_view::npos; ++i) {
    if (text.substr(0, slash) == kResourceKinds[i])
      return ResourceId{static_cast<Kind>(i), std::string(text.substr(slash + 1))};
  }
  return std::nullopt;
}

std::string ListedNameOf(const ServiceId& service, const ServiceSpec& spec) {
  if (spec.listing.name) return *spec.listing.name;
  const std::string name = absl::StrCat(service.app.str(), "-", service.name);
  return absl::StrReplaceAll(absl::AsciiStrToLower(name), {{".", "-"}});
}

ResourceIds ResourcesOfJob(const ServiceSpec& spec) {
  ResourceIds ids;
  for (const MountSpec& mount : spec.mounts) {
    const std::optional<DataKind> kind = LocalDataOf(mount);
    if (kind == DataKind::kNamedVolume || kind == DataKind::kProjectDirectory)
      ids.insert({ResourceId::Kind::kVolume, mount.source});
  }
  for (const auto& [name, attachment] : spec.networks)
    ids.insert({ResourceId::Kind::kNetwork, name});
  return ids;
}

ResourceIds ResourcesOf(const ServiceId& service, const ServiceSpec& spec) {
  ResourceIds ids = ResourcesOfJob(spec);
  for (const RouteSpec& route : spec.routes) ids.insert({ResourceId::Kind::kDomain, route.host});
  // DNS ignores the case of a name.
  ids.insert({ResourceId::Kind::kService, absl::AsciiStrToLower(ListedNameOf(service, spec))});
  return ids;
}

ResourceIds ResourcesOf(const AppId& app, const ApplicationSpec& application) {
  ResourceIds ids;
  for (const auto& [name, spec] : application.services) ids.merge(ResourcesOf({app, name}, *spec));
  return ids;
}

absl::Status Claims::Validate(const RecordName& name) const {
  return name.name == app.str() ? absl::OkStatus()
                                : absl::DataLossError("app does not match the key");
}

void Describe(Fields<Claims>& field) {
  field("app", &Claims::app, kRequired);
  field("owns", &Claims::owns);
  field("uses", &Claims::uses);
  field("shares", &Claims::shares);
}

RecordName Share::record_name() const {
  return {absl::StrCat(resource.ToString(), "/", app.str()), owner.str()};
}

absl::Status Share::Validate(const RecordName& name) const {
  if (!IsUtf8(name.name)) return absl::DataLossError("it is not UTF-8");
  return name == record_name() ? absl::OkStatus()
                               : absl::DataLossError("its fields do not match the key");
}

void Describe(Fields<Share>& field) {
  field("owner", &Share::owner, kRequired);
  field("resource", &Share::resource, kRequired);
  field("app", &Share::app, kRequired);
  field("existing", &Share::existing);
}

void Describe(Fields<OwnershipState>& field) {
  field("since", &OwnershipState::since, kAlways);
  field("large", &OwnershipState::large);
}

bool IsGranted(const RecordTables& records, const AppId& app, const ResourceId& resource) {
  if (records.Find<OwnershipState>({}) == nullptr) return true;
  const Claims* const claims = records.Find<Claims>({app.str()});
  return claims != nullptr && claims->Has(resource);
}

}  // namespace keelson::model
