#include "server/backup/state_hasher.h"

#include "base/bytes.h"
#include "base/crc32c.h"

namespace keelson::server {

absl::StatusOr<bool> StateHasher::Step(const storage::SliceBudget& budget) {
  if (stage_ == Stage::kDone) return true;
  const absl::Status status = stage_ == Stage::kKeys ? StepKeys(budget) : StepRecords(budget);
  if (!status.ok()) return status;
  return stage_ == Stage::kDone;
}

absl::Status StateHasher::StepKeys(const storage::SliceBudget& budget) {
  if (keys_ == nullptr) {
    auto keys = view_->HashKv(/*revision=*/0);
    if (!keys.ok()) return keys.status();
    keys_ = *std::move(keys);
  }
  const auto result = keys_->Step(budget);
  if (!result.ok() || !result->has_value()) return result.status();
  hash_.set_index(view_->applied().index.value());
  hash_.set_revision(view_->revision());
  hash_.set_compact_revision(view_->compact_revision());
  hash_.set_keys((*result)->hash);
  stage_ = Stage::kLeases;
  return absl::OkStatus();
}

absl::Status StateHasher::StepRecords(const storage::SliceBudget& budget) {
  const bool leases = stage_ == Stage::kLeases;
  uint32_t crc = leases ? hash_.leases() : hash_.users_and_roles();
  const auto add = [&crc](std::string_view name, std::string_view value) {
    std::string sizes;
    AppendVarint(name.size(), &sizes);
    AppendVarint(value.size(), &sizes);
    crc = Crc32c(value, Crc32c(name, Crc32c(sizes, crc)));
  };
  const auto done =
      leases ? view_->VisitRecords(storage::RecordKind::kLease, "", budget, &next_record_, add)
             : view_->VisitRecords(storage::RecordKind::kMeta, "auth/", budget, &next_record_, add);
  if (!done.ok()) return done.status();
  leases ? hash_.set_leases(crc) : hash_.set_users_and_roles(crc);
  if (!*done) return absl::OkStatus();
  next_record_.clear();
  stage_ = leases ? Stage::kUsersAndRoles : Stage::kDone;
  return absl::OkStatus();
}

absl::StatusOr<v1::StateHash> HashState(storage::ReadViewPtr view) {
  StateHasher hasher(std::move(view));
  while (true) {
    const auto done = hasher.Step({.max_keys = 0, .max_bytes = 0, .max_micros = 0});
    if (!done.ok()) return done.status();
    if (*done) return hasher.hash();
  }
}

}  // namespace keelson::server
