#include "cluster/targets/definition.h"

#include "absl/strings/escaping.h"
#include "base/try.h"
#include "client/keelson/secrets.h"
#include "cluster/model/codec.h"

namespace keelson::restic {

void Describe(model::Fields<Credentials>& field) {
  field("s3_key_id", &Credentials::s3_key_id);
  field("s3_secret", &Credentials::s3_secret);
  field("s3_region", &Credentials::s3_region);
  field("ca_certificates", &Credentials::ca_certificates);
  field("ssh_key", &Credentials::ssh_key);
  field("ssh_known_hosts", &Credentials::ssh_known_hosts);
  field("rest_user", &Credentials::rest_user);
  field("rest_password", &Credentials::rest_password);
  field("s3_virtual_host", &Credentials::s3_virtual_host);
}

}  // namespace keelson::restic

namespace keelson::targets {
namespace {

absl::StatusOr<restic::Access> AccessTo(const Definition& target, const std::string& repository,
                                        const std::string& password) {
  KEELSON_TRY_VALUE(location, restic::ParseLocation(target.location));
  restic::Access access{location, password, target.credentials};
  KEELSON_TRY(restic::Validate(access));
  access.location = location.Below(repository);
  return access;
}

}  // namespace

absl::Status SealValue(const client::Kv& kv, const std::string& text, model::SealedValue* value) {
  const auto sealed = client::Secrets(kv.core()).Seal(text);
  if (sealed.ok()) *value = {sealed->name, absl::Base64Escape(sealed->content)};
  return sealed.status();
}

absl::Status OpenValue(const client::Kv& kv, const model::SealedValue& value, std::string* text) {
  client::SealedSecret sealed{.name = value.name};
  absl::Base64Unescape(value.content, &sealed.content);
  const auto opened = client::Secrets(kv.core()).OpenAsync(sealed).Get();
  if (opened.ok()) *text = *opened;
  if (!absl::IsPermissionDenied(opened.status())) return opened.status();
  return absl::PermissionDeniedError(
      "the store does not open a sealed value: that needs a host or an admin, and a kvd "
      "of this version on all members");
}

void Describe(model::Fields<Definition>& field) {
  field("location", &Definition::location, model::kRequired);
  field("password", &Definition::password, model::kRequired);
  field("cluster_password", &Definition::cluster_password, model::kRequired);
  field("recovery_key", &Definition::recovery_key, model::kRequired);
  field.Inline(&Definition::credentials);
}

absl::StatusOr<restic::Access> Definition::OfApplication(const std::string& app) const {
  if (app.empty() || app[0] == '.' || app.find_first_of("/?#%") != std::string::npos) {
    return absl::InvalidArgumentError("\"" + app + "\" is not the name of an application");
  }
  return AccessTo(*this, "apps/" + app, password);
}

absl::StatusOr<restic::Access> Definition::OfCluster() const {
  return AccessTo(*this, "cluster", cluster_password);
}

absl::StatusOr<restic::Access> Definition::OfTests() const {
  return AccessTo(*this, "test", password);
}

absl::StatusOr<model::BackupTarget> Seal(const client::Kv& kv, const Definition& definition) {
  // The location is sealed too, so that an edited record cannot send the credentials elsewhere.
  const Definition for_hosts{.location = definition.location,
                             .password = definition.password,
                             .credentials = definition.credentials};
  model::BackupTarget target{.location = definition.location};
  KEELSON_TRY(SealValue(kv, model::EncodeText(for_hosts), &target.for_hosts));
  KEELSON_TRY(SealValue(kv, definition.cluster_password, &target.for_managers));
  KEELSON_TRY(SealValue(kv, definition.recovery_key, &target.for_admins));
  return target;
}

absl::StatusOr<Definition> Unseal(const client::Kv& kv, const model::BackupTarget& target,
                                  Reader reader) {
  std::string text;
  absl::Status status = OpenValue(kv, target.for_hosts, &text);
  auto definition = status.ok() ? model::DecodeText<Definition>(text) : status;
  if (!definition.ok() || reader == Reader::kHost) return definition;
  status = OpenValue(kv, target.for_managers, &definition->cluster_password);
  if (status.ok() && reader == Reader::kAdmin) {
    status = OpenValue(kv, target.for_admins, &definition->recovery_key);
  }
  if (!status.ok()) return status;
  return definition;
}

}  // namespace keelson::targets
