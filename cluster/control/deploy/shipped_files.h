// Prepares the files that travel with an application: seals its secrets and uploads the files.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/compose/pack.h"
#include "cluster/control/context.h"

namespace keelson::control {

// Replaces the secrets in `package->files` by their encrypted form, and updates the mounts that
// refer to them. Stores nothing. REQUIRES: `package` outlives the future.
Future<Done> SealSecrets(const Context& context, compose::Package* package);

// Marks the mounts of secrets as sealed. `names` maps the SHA-256 of a content to its sealed name.
void MarkSealed(const std::map<std::string, std::string>& names,
                model::ApplicationSpec* application);

// Uploads the files that the store does not have yet. Reports TransferProgress.
Future<Done> UploadFiles(const Context& context, std::vector<compose::ShippedFile> files);

}  // namespace keelson::control
