#include "kvctl/follow/keelson_target.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "kvctl/follow/users.h"

namespace keelson::kvctl::follow {

absl::StatusOr<v1::FollowResult> KeelsonTarget::Write(v1::FollowEntry entry) {
  entry.set_epoch(record_.epoch());
  absl::StatusOr<v1::FollowResult> written = side_.Call<v1::FollowResult>(kWriteMethod, entry);
  if (absl::StrContains(written.status().message(), "space exceeded")) {
    return absl::ResourceExhaustedError(
        absl::StrCat(written.status().message(), "; check its disk and its --quota-backend-bytes"));
  }
  KEELSON_TRY_VALUE(result, std::move(written));
  revision_ = std::max(revision_, result.revision());
  if (result.misfit() == 0) return result;
  return Diverged(absl::StrCat("revision ", result.misfit(), " does not fit its keys"));
}

absl::Status KeelsonTarget::WriteInParts(const v1::FollowRevision& revision) {
  const std::string whole = revision.SerializeAsString();
  v1::FollowEntry entry;
  v1::FollowPart& part = *entry.mutable_part();
  part.set_revision(revision.number());
  part.set_checksum(Crc32c(whole));
  part.set_count(static_cast<uint32_t>((whole.size() + kBatchBytes - 1) / kBatchBytes));
  for (uint32_t index = 0; index < part.count(); ++index) {
    part.set_index(index);
    part.set_bytes(whole.substr(index * kBatchBytes, kBatchBytes));
    KEELSON_TRY(Write(entry).status());
  }
  return absl::OkStatus();
}

absl::Status KeelsonTarget::Apply(Revisions revisions) {
  // A larger entry would keep the members from serving reads in between.
  constexpr int kMaxRevisions = 2000;
  v1::FollowEntry entry;
  size_t bytes = 0;
  const auto flush = [&] {
    return std::exchange(bytes, 0) == 0 ? absl::OkStatus()
                                        : Write(std::exchange(entry, {})).status();
  };
  for (v1::FollowRevision& revision : revisions) {
    if (revision.number() <= revision_) continue;
    const size_t size = revision.ByteSizeLong();
    if (bytes + size > kBatchBytes || entry.revisions().revisions_size() == kMaxRevisions)
      KEELSON_TRY(flush());
    if (size > kBatchBytes) {
      KEELSON_TRY(WriteInParts(revision));
    } else {
      bytes += size;
      *entry.mutable_revisions()->add_revisions() = std::move(revision);
    }
  }
  return flush();
}

absl::Status KeelsonTarget::SetLeases(const v1::FollowLeases& leases) {
  v1::FollowEntry entry;
  *entry.mutable_leases() = leases;
  return Write(std::move(entry)).status();
}

// Writing equal users would end every login.
absl::Status KeelsonTarget::SetUsers(const v1::FollowUsers& users, const Meanwhile& /*meanwhile*/) {
  KEELSON_TRY_VALUE(status, side_.ReadStatus(/*with_users=*/true));
  if (AreEqual(status.users(), users)) return absl::OkStatus();
  v1::FollowEntry entry;
  *entry.mutable_users() = users;
  return Write(std::move(entry)).status();
}

absl::Status KeelsonTarget::Compact(int64_t revision) {
  v1::FollowEntry entry;
  entry.set_compact(revision);
  KEELSON_TRY(Write(std::move(entry)).status());
  compact_revision_ = std::max(compact_revision_, revision);
  return absl::OkStatus();
}

absl::StatusOr<v1::FollowResult> KeelsonTarget::Beat(const v1::FollowBeat& beat) {
  v1::FollowEntry entry;
  *entry.mutable_beat() = beat;
  return Write(std::move(entry));
}

}  // namespace keelson::kvctl::follow
