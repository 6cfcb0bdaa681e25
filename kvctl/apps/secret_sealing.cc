#include "kvctl/apps/secret_sealing.h"

#include <utility>

#include "client/keelson/secrets.h"
#include "kvctl/apps/files_upload.h"

namespace keelson::kvctl {

void MountSealed(const std::map<std::string, std::string>& names, JsonValue* application) {
  JsonValue* const services = application->Find("services");
  if (services == nullptr) return;
  for (auto& [service, spec] : services->members) {
    JsonValue* const mounts = spec.Find("volumes");
    if (mounts == nullptr) continue;
    for (JsonValue& mount : mounts->items) {
      const auto name = names.find(mount.TextOf("source"));
      if (!mount.BoolOf("secret") || name == names.end()) continue;
      mount.Set("source", JsonValue::Text(name->second));
      mount.Set("sealed", JsonValue::Bool(true));
    }
  }
}

absl::Status SealSecrets(const Invocation& invocation, compose::Package* package) {
  const client::Secrets secrets(invocation.client().kv().core());
  std::map<std::string, std::string> names;
  for (compose::ShippedFile& file : package->files) {
    if (!file.secret) continue;
    const auto bytes = BytesOf(file);
    if (!bytes.ok()) return bytes.status();
    auto sealed = secrets.Seal(*bytes);
    if (absl::IsUnimplemented(sealed.status())) {
      return client::WithOutcome(
          absl::UnimplementedError(
              "this cluster can't encrypt secrets of applications, so nothing was stored: upgrade "
              "kvd on all members, and start it with --cluster-secret-file"),
          client::Outcome::kFailed);
    }
    if (!sealed.ok()) return sealed.status();
    names[file.sha256] = sealed->name;
    file = {.sha256 = sealed->name,
            .size = sealed->content.size(),
            .content = std::move(sealed->content)};
  }
  MountSealed(names, &package->application);
  return absl::OkStatus();
}

}  // namespace keelson::kvctl
