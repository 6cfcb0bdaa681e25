#include "server/apply/revert.h"

#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/try.h"
#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/errors.h"
#include "server/apply/revert_plan.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {
namespace {

using storage::KeyValuePtr;

class RevertOfBatch final : public RevertSource {
 public:
  RevertOfBatch(storage::ApplyBatch& batch, MayUseLease may_use_lease)
      : batch_(batch), may_use_lease_(may_use_lease) {}

  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t revision) override {
    return batch_.Get(key, revision);
  }
  absl::StatusOr<std::vector<KeyValuePtr>> Range(const storage::KeyRange& range, int64_t revision,
                                                 size_t limit) override {
    return batch_.Range(range, revision, limit);
  }
  absl::StatusOr<bool> UseLease(int64_t lease) override {
    KEELSON_TRY_VALUE(record, batch_.GetLease(lease));
    if (record.has_value()) KEELSON_TRY(may_use_lease_(lease));
    return record.has_value();
  }

 private:
  storage::ApplyBatch& batch_;
  MayUseLease may_use_lease_;
};

class RevertOfView final : public RevertSource {
 public:
  RevertOfView(const storage::ReadView& view, std::vector<int64_t>* leases)
      : view_(view), leases_(leases) {}

  absl::StatusOr<KeyValuePtr> Get(std::string_view key, int64_t revision) override {
    return view_.Get(key, revision);
  }
  absl::StatusOr<std::vector<KeyValuePtr>> Range(const storage::KeyRange& range, int64_t revision,
                                                 size_t limit) override {
    KEELSON_TRY_VALUE(cursor, view_.Range(range, {.revision = revision}));
    std::vector<KeyValuePtr> pairs;
    while (pairs.size() < limit && !cursor->done())
      KEELSON_TRY(cursor->Next({.max_keys = limit - pairs.size()}, &pairs));
    return pairs;
  }
  absl::StatusOr<bool> UseLease(int64_t lease) override {
    constexpr storage::SliceBudget kWhole{.max_keys = 0, .max_bytes = 0, .max_micros = 0};
    std::string name, next;
    AppendBig(static_cast<uint64_t>(lease), &name);
    bool exists = false;
    const auto note = [&exists](std::string_view, std::string_view) { exists = true; };
    KEELSON_TRY(
        view_.VisitRecords(storage::RecordKind::kLease, name, kWhole, &next, note).status());
    if (exists) leases_->push_back(lease);
    return exists;
  }

 private:
  const storage::ReadView& view_;
  std::vector<int64_t>* leases_;
};

}  // namespace

absl::Status ValidateRevert(const v1::RevertRequest& request) {
  if (request.revision() < 1 || request.if_unchanged_since() < 0) {
    return absl::InvalidArgumentError("the revisions of a revert must be positive");
  }
  if (!v1::RevertRequest::EndedLeases_IsValid(request.ended_leases())) {
    return absl::InvalidArgumentError("ended_leases must be REFUSE, SKIP or DETACH");
  }
  const std::string_view root = cluster_keys::kRoot;
  if (request.prefix().starts_with(root) || root.starts_with(request.prefix())) {
    return absl::InvalidArgumentError(
        "the prefix covers the cluster's own keys below /keelson/, which cannot be reverted: give "
        "a prefix outside it, or roll an application back with `kvctl rollout undo`");
  }
  return absl::OkStatus();
}

absl::Status ApplyRevert(const v1::Revert& revert, uint32_t version, MayUseLease may_use_lease,
                         storage::ApplyBatch& batch, v1::RevertResponse* response) {
  const v1::RevertRequest& request = revert.request();
  KEELSON_TRY(ValidateRevert(request));
  response->set_previous_revision(batch.revision());
  RevertOfBatch source(batch, may_use_lease);
  RevertPlan plan(request, version >= kV2RevertVersion ? V2Records::kRestore : V2Records::kIgnore,
                  source, response);
  KEELSON_TRY(plan.Make());
  if (!request.dry_run() && !response->refused()) {
    const bool fits = !revert.has_max_db_size() || !plan.has_puts() ||
                      batch.db_size() + plan.growth() <= revert.max_db_size();
    if (!fits) return errors::NoSpace();
    for (const RevertPlan::Step& step : plan.steps()) {
      KEELSON_TRY(step.value ? batch.Put(step.key, *step.value, step.lease).status()
                             : batch.Delete(step.key).status());
    }
  }
  response->mutable_header()->set_revision(batch.revision());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<int64_t>> PreviewRevert(const v1::RevertRequest& request,
                                                   uint32_t version, const storage::ReadView& view,
                                                   v1::RevertResponse* response) {
  response->set_previous_revision(view.revision());
  response->mutable_header()->set_revision(view.revision());
  std::vector<int64_t> leases;
  RevertOfView source(view, &leases);
  RevertPlan plan(request, version >= kV2RevertVersion ? V2Records::kRestore : V2Records::kRefuse,
                  source, response);
  KEELSON_TRY(plan.Make());
  return leases;
}

}  // namespace keelson::server
