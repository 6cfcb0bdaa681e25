// A target with its secrets in the clear, and the conversion from and to its sealed record.
#pragma once

#include <string>

#include "client/keelson/kv.h"
#include "cluster/drivers/restic/access.h"
#include "cluster/model/backup_target.h"

namespace keelson::targets {

struct Definition {
  std::string location = {};
  std::string password = {};  // Of the applications' repositories.
  std::string cluster_password = {};
  std::string recovery_key = {};  // Opens the secrets in a backup.
  restic::Credentials credentials = {};

  // Its repositories. InvalidArgument if the location or the credentials are unusable.
  absl::StatusOr<restic::Access> OfApplication(const std::string& app) const;
  absl::StatusOr<restic::Access> OfCluster() const;
  absl::StatusOr<restic::Access> OfTests() const;
  friend bool operator==(const Definition&, const Definition&) = default;
};
void Describe(model::Fields<Definition>& field);

// Both functions block. Seal is for admins, and stores nothing.
absl::StatusOr<model::BackupTarget> Seal(const client::Kv& kv, const Definition& definition);
// Leaves empty what `reader` may not open.
enum class Reader { kHost, kManager, kAdmin };
absl::StatusOr<Definition> Unseal(const client::Kv& kv, const model::BackupTarget& target,
                                  Reader reader);

// One value of any record whose sealed values the members open. Both block.
absl::Status SealValue(const client::Kv& kv, const std::string& text, model::SealedValue* value);
absl::Status OpenValue(const client::Kv& kv, const model::SealedValue& value, std::string* text);

}  // namespace keelson::targets
