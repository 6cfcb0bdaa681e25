#include "cluster/model/registry_records.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/discovery_spec.h"
#include "proto/keelson/registration.h"

namespace keelson::model {

static_assert(std::string_view(Registration::kKeys) == registration::kPrefix);

void Describe(Fields<ListingSpec>& field) {
  field("name", &ListingSpec::name);
  field("port", &ListingSpec::port);
  field("tags", &ListingSpec::tags);
  field("meta", &ListingSpec::meta);
}

void Describe(Fields<TemplateSpec>& field) {
  field("name", &TemplateSpec::name, kRequired);
  field("target", &TemplateSpec::target, kRequired);
  field("text", &TemplateSpec::text);
  field("mode", &TemplateSpec::mode);
  field("uid", &TemplateSpec::uid);
  field("gid", &TemplateSpec::gid);
  field("check", &TemplateSpec::check);
  field("reload", &TemplateSpec::reload);
  field("signal", &TemplateSpec::signal);
}

void Describe(Fields<NeighbourSpec>& field) {
  field("with", &NeighbourSpec::with);
  field("apart", &NeighbourSpec::apart);
}

void Describe(Fields<HealthCheck>& field) {
  field("http", &HealthCheck::http);
  field("interval", &HealthCheck::interval);
  field("timeout", &HealthCheck::timeout);
}

void Describe(Fields<Registration>& field) {
  field("address", &Registration::address, kRequired);
  field("port", &Registration::port, kRequired);
  field("protocol", &Registration::protocol);
  field("tags", &Registration::tags);
  field("meta", &Registration::meta);
  field("check", &Registration::check);
  field("order", &Registration::order);
}

absl::Status Registration::Validate(const RecordName& name) const {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(name.name, absl::MaxSplits('/', 1));
  const auto fault = registration::FaultOf(parts.first, parts.second, Encode(*this));
  return fault ? absl::InvalidArgumentError(*fault) : absl::OkStatus();
}

std::string CheckedUrlOf(const Registration& registration) {
  const std::optional<std::string>& path = registration.check->http;
  return absl::StrCat(path ? "http://" : "tcp://", registration.address, ":", registration.port,
                      path.value_or(""));
}

void Describe(Fields<CheckResult>& field) {
  field("url", &CheckResult::url, kRequired);
  field("error", &CheckResult::error);
}

void Describe(Fields<ContainerInstance>& field) {
  field("service", &ContainerInstance::service, kRequired);
  field("id", &ContainerInstance::id, kRequired);
  field.Inline(&ContainerInstance::registration);
  field("problem", &ContainerInstance::problem);
}

void Describe(Fields<Guest>& field) {
  field("container", &Guest::container);
  field("network", &Guest::network, kRequired);
  field("address", &Guest::address, kRequired);
  field("names", &Guest::names);
}

void Describe(Fields<ForeignReport>& field) {
  field("instances", &ForeignReport::instances);
  field("guests", &ForeignReport::guests);
  field("problems", &ForeignReport::problems);
}

void Describe(Fields<RegistrySetting>& field) {
  field("registrator", &RegistrySetting::registrator);
  field("skydns", &RegistrySetting::skydns);
  field("meta_variables", &RegistrySetting::meta_variables);
}

}  // namespace keelson::model
