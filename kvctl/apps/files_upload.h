// Brings the files of an application to the store.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/pack.h"
#include "kvctl/cli/command.h"

namespace keelson::kvctl {

// What `file` says, byte for byte. Fails if it has changed since it was packed.
absl::StatusOr<std::string> BytesOf(const compose::ShippedFile& file);

// Only those that are not there yet.
absl::Status UploadFiles(const Invocation& invocation,
                         const std::vector<compose::ShippedFile>& files);

}  // namespace keelson::kvctl
