#include "server/apply/revert_plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/request_errors.h"
#include "server/apply/revert.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server {
namespace {

using RevertChange = v1::RevertResponse::Change;

std::string QuotedKey(std::string_view key) {
  return absl::StrCat("\"", absl::CHexEscape(ToAbsl(key.substr(0, 256))), "\"");
}

v1::V2Node V2NodeOf(const storage::KeyValuePtr& record) {
  return record ? v2::DecodeRecord(record->value).value_or(v1::V2Node()) : v1::V2Node();
}

absl::Status RevertNeedsFinalize(std::string_view path) {
  return absl::FailedPreconditionError(
      absl::StrCat("nothing was reverted: ", QuotedKey(path),
                   " is a directory or has a TTL of the v2 API, which a revert "
                   "restores only after `kvctl upgrade --finalize`"));
}

}  // namespace

absl::Status RevertPlan::Make() {
  KEELSON_TRY(CheckUnchanged());
  if (reads_v2_records()) {
    KEELSON_TRY(AddParents());
    KEELSON_TRY(VisitChangedKeys(
        source_, v2::RecordKey(request_.prefix()), request_.revision(),
        [this](const Pair& then, const Pair& now) { return AddDirectory(then, now); }));
  }
  auto& changes = *response_->mutable_changes();
  const bool has_directories = !changes.empty();
  KEELSON_TRY(
      VisitChangedKeys(source_, request_.prefix(), request_.revision(),
                       [this](const Pair& then, const Pair& now) { return AddKey(then, now); }));
  if (!has_directories) return absl::OkStatus();
  std::stable_sort(
      changes.pointer_begin(), changes.pointer_end(),
      [](const RevertChange* a, const RevertChange* b) { return a->key() < b->key(); });
  return absl::OkStatus();
}

int64_t RevertPlan::growth() const {
  constexpr int64_t kBytesPerChange = 96;
  return 2 * bytes_ + kBytesPerChange * response_->changes_size();
}

bool RevertPlan::has_puts() const {
  return std::any_of(steps_.begin(), steps_.end(),
                     [](const Step& step) { return step.value.has_value(); });
}

absl::Status RevertPlan::CheckUnchanged() {
  const int64_t since = request_.if_unchanged_since();
  if (since == 0) return absl::OkStatus();
  const auto refuse = [since](const Pair& then, const Pair& now) {
    return absl::FailedPreconditionError(
        absl::StrCat("the key ", QuotedKey((now ? now : then)->key), " has changed since revision ",
                     since, ", so nothing was reverted; repeat the dry run"));
  };
  KEELSON_TRY(VisitChangedKeys(source_, request_.prefix(), since, refuse));
  if (!reads_v2_records()) return absl::OkStatus();
  std::string records = v2::RecordKey(request_.prefix());
  KEELSON_TRY(VisitChangedKeys(source_, records, since, refuse));
  if (!records.ends_with('/')) return absl::OkStatus();
  records.pop_back();
  KEELSON_TRY_VALUE(then, source_.Get(records, since));
  KEELSON_TRY_VALUE(now, source_.Get(records, 0));
  const bool has_changed = now ? now->mod_revision > since : then != nullptr;
  return has_changed ? refuse(then, now) : absl::OkStatus();
}

absl::Status RevertPlan::AddKey(const Pair& then, const Pair& now) {
  const std::string key((then ? then : now)->key);
  if (v2_records_ != V2Records::kIgnore && key.starts_with(v2::kOwnKeys))
    return errors::KeyOfOtherProtocol();
  if (!then) return Note(key, RevertChange::DELETE, 0, Step{key});
  if (now && now->value == then->value && now->lease == then->lease) return absl::OkStatus();
  if (const int64_t lease = LeaseOfSkippedParent(key))
    return Note(key, RevertChange::NONE, lease, {});
  const Action put = now ? RevertChange::UPDATE : RevertChange::CREATE;
  KEELSON_TRY_VALUE(ended, HasEnded(then->lease));
  if (!ended) {
    if (then->lease != 0 && reads_v2_records()) KEELSON_TRY(AddTtlOfFile(*then));
    return Note(key, put, 0, Step{key, std::string(then->value), then->lease});
  }
  const bool is_detached = now && now->value == then->value && now->lease == 0;
  if (request_.ended_leases() != v1::RevertRequest::DETACH || is_detached) {
    return Note(key, RevertChange::NONE, then->lease, {});
  }
  return Note(key, put, then->lease, Step{key, std::string(then->value)});
}

// The record of a file counts only while it names the key's revision.
absl::Status RevertPlan::AddTtlOfFile(const storage::KeyValueRef& file) {
  KEELSON_TRY_VALUE(record, source_.Get(v2::RecordKey(file.key), request_.revision()));
  v1::V2Node node = V2NodeOf(record);
  if (node.dir() || node.modified_index() != file.mod_revision) return absl::OkStatus();
  if (v2_records_ == V2Records::kRefuse) return RevertNeedsFinalize(file.key);
  node.set_modified_index(response_->previous_revision() + 1);
  bytes_ += static_cast<int64_t>(record->key.size() + record->value.size());
  steps_.push_back({std::string(record->key), node.SerializeAsString(), file.lease});
  return absl::OkStatus();
}

// The prefix /a/b/ includes the directory /a/b. The directory /a is only created if it is missing.
absl::Status RevertPlan::AddParents() {
  const std::string& prefix = request_.prefix();
  for (size_t end = prefix.find('/', 1); end != prefix.npos; end = prefix.find('/', end + 1)) {
    const std::string path = prefix.substr(0, end);
    if (!v2::IsPath(path)) break;
    KEELSON_TRY_VALUE(then, source_.Get(v2::RecordKey(path), request_.revision()));
    KEELSON_TRY_VALUE(now, source_.Get(v2::RecordKey(path), 0));
    const bool is_included = end + 1 == prefix.size();
    const bool is_missing = V2NodeOf(then).dir() && !V2NodeOf(now).dir();
    if (is_missing) {
      KEELSON_TRY_VALUE(file, source_.Get(path, 0));
      // Its TTL would also delete keys outside the prefix.
      if (file != nullptr || (then->lease != 0 && !is_included)) {
        return absl::FailedPreconditionError(
            absl::StrCat("nothing was reverted: the v2 directory ", QuotedKey(path),
                         file != nullptr ? " is now a file; delete that file first"
                                         : " had a TTL and is gone; revert that whole directory"));
      }
    }
    if (is_missing || is_included) KEELSON_TRY(AddDirectory(then, now));
  }
  return absl::OkStatus();
}

// The response names a directory by its path and a slash.
absl::Status RevertPlan::AddDirectory(const Pair& old_record, const Pair& record) {
  v1::V2Node node = V2NodeOf(old_record);
  const Pair then = node.dir() ? old_record : nullptr;
  const Pair now = V2NodeOf(record).dir() ? record : nullptr;
  if (then && now ? then->lease == now->lease : then == now) return absl::OkStatus();
  const std::string key((then ? then : now)->key);
  const std::string path = key.substr(v2::kRecords.size());
  const std::string name = v2::Below(path);
  KEELSON_TRY_VALUE(ended, HasEnded(then ? then->lease : 0));
  // Each refresh of a TTL ends the former lease.
  if (ended && now && now->lease != 0) return absl::OkStatus();
  if (v2_records_ == V2Records::kRefuse) return CheckDirectoryIsImplied(path, then, now);
  if (!then) return Note(name, RevertChange::DELETE, 0, Step{key});
  if (const int64_t lease = LeaseOfSkippedParent(name))
    return Note(name, RevertChange::NONE, lease, {});
  if (!ended) {
    return Note(name, now ? RevertChange::UPDATE : RevertChange::CREATE, 0,
                Step{key, std::string(then->value), then->lease});
  }
  if (now || request_.ended_leases() != v1::RevertRequest::DETACH) {
    if (!now) skipped_[name] = then->lease;
    return Note(name, RevertChange::NONE, then->lease, {});
  }
  node.clear_expiration_ms();
  return Note(name, RevertChange::CREATE, then->lease, Step{key, node.SerializeAsString()});
}

// A directory without a TTL needs no record while it has files.
absl::Status RevertPlan::CheckDirectoryIsImplied(const std::string& path, const Pair& then,
                                                 const Pair& now) {
  KEELSON_TRY_VALUE(
      files, source_.Range(storage::KeyRange::Prefix(v2::Below(path)), request_.revision(), 1));
  const bool has_ttl = (then && then->lease != 0) || (now && now->lease != 0);
  return has_ttl || files.empty() ? RevertNeedsFinalize(path) : absl::OkStatus();
}

absl::StatusOr<bool> RevertPlan::HasEnded(int64_t lease) {
  if (lease == 0) return false;
  if (const auto known = ended_.find(lease); known != ended_.end()) return known->second;
  KEELSON_TRY_VALUE(exists, source_.UseLease(lease));
  return ended_[lease] = !exists;
}

// Returns 0 if no directory above `key` stays deleted.
int64_t RevertPlan::LeaseOfSkippedParent(const std::string& key) const {
  auto parent = skipped_.upper_bound(key);
  if (parent == skipped_.begin()) return 0;
  --parent;
  return key.starts_with(parent->first) ? parent->second : 0;
}

absl::Status RevertPlan::Note(const std::string& key, Action action, int64_t ended_lease,
                              std::optional<Step> step) {
  const bool puts = step && step->value;
  if (puts && key == zookeeper_keys::kRootStat) return errors::KeyOfOtherProtocol();
  bytes_ += static_cast<int64_t>(key.size() + (puts ? step->value->size() : 0));
  if (bytes_ > kMaxRevertBytes) {
    return RevertTooLarge(absl::StrCat("it writes more than ", kMaxRevertBytes >> 20, " MiB"));
  }
  if (ended_lease != 0 && request_.ended_leases() == v1::RevertRequest::REFUSE)
    response_->set_refused(true);
  RevertChange* const change = response_->add_changes();
  change->set_key(key);
  change->set_action(action);
  change->set_ended_lease(ended_lease);
  if (step) steps_.push_back(*std::move(step));
  return absl::OkStatus();
}

}  // namespace keelson::server
