#include "server/apply/revert.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/apply/errors.h"
#include "server/apply/request_errors.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

using RevertChange = v1::RevertResponse::Change;
using storage::KeyValuePtr;

absl::Status RevertTooLarge(const std::string& excess) {
  return absl::FailedPreconditionError(
      absl::StrCat("the revert is too large: ", excess, "; revert longer prefixes one by one"));
}

// Reads the pairs of a range at one revision, a page at a time.
class PairsAtRevision {
 public:
  PairsAtRevision(storage::ApplyBatch* batch, storage::KeyRange range, int64_t revision)
      : batch_(batch), rest_(std::move(range)), revision_(revision) {}

  // Returns null at the end.
  absl::StatusOr<KeyValuePtr> Peek() {
    constexpr size_t kPage = 64;
    if (next_ == page_.size() && !is_last_page_) {
      auto page = batch_->Range(rest_, revision_, kPage);
      if (!page.ok()) return page.status();
      page_ = *std::move(page);
      next_ = 0;
      is_last_page_ = page_.size() < kPage;
      if (!is_last_page_) rest_.begin = page_.back()->key + '\0';
    }
    return next_ < page_.size() ? page_[next_] : KeyValuePtr();
  }
  void Pop() { ++next_; }

 private:
  storage::ApplyBatch* batch_;
  storage::KeyRange rest_;
  int64_t revision_;
  std::vector<KeyValuePtr> page_;
  size_t next_ = 0;
  bool is_last_page_ = false;
};

// Calls `visit` in key order for each key whose version at `revision` is not its present one. A
// pair is null if the key did not exist.
absl::Status VisitChangedKeys(
    storage::ApplyBatch& batch, const std::string& prefix, int64_t revision,
    absl::FunctionRef<absl::Status(const KeyValuePtr& then, const KeyValuePtr& now)> visit) {
  PairsAtRevision old_pairs(&batch, storage::KeyRange::Prefix(prefix), revision);
  PairsAtRevision new_pairs(&batch, storage::KeyRange::Prefix(prefix), 0);
  for (int64_t keys = 1;; ++keys) {
    const absl::StatusOr<KeyValuePtr> old_pair = old_pairs.Peek();
    if (!old_pair.ok()) return old_pair.status();
    const absl::StatusOr<KeyValuePtr> new_pair = new_pairs.Peek();
    if (!new_pair.ok()) return new_pair.status();
    KeyValuePtr then = *old_pair;
    KeyValuePtr now = *new_pair;
    if (!then && !now) return absl::OkStatus();
    if (keys > kMaxRevertKeys) {
      return RevertTooLarge(absl::StrCat("the prefix has more than ", kMaxRevertKeys, " keys"));
    }
    if (then && now && then->key != now->key) (then->key < now->key ? now : then) = nullptr;
    if (then) old_pairs.Pop();
    if (now) new_pairs.Pop();
    if (then && now && then->mod_revision == now->mod_revision) continue;
    if (auto status = visit(then, now); !status.ok()) return status;
  }
}

absl::Status CheckUnchanged(const v1::RevertRequest& request, storage::ApplyBatch& batch) {
  const int64_t since = request.if_unchanged_since();
  if (since == 0) return absl::OkStatus();
  const auto refuse = [since](const KeyValuePtr& then, const KeyValuePtr& now) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the key \"", absl::CHexEscape((now ? now : then)->key.substr(0, 256)),
        "\" has changed since revision ", since, ", so nothing was reverted; repeat the dry run"));
  };
  return VisitChangedKeys(batch, request.prefix(), since, refuse);
}

// Gathers the changes of one revert in its response, and then makes them.
class RevertPlan {
 public:
  RevertPlan(const v1::RevertRequest& request, MayUseLease may_use_lease,
             storage::ApplyBatch& batch, v1::RevertResponse* response)
      : request_(request), may_use_lease_(may_use_lease), batch_(batch), response_(response) {}

  absl::Status Add(const KeyValuePtr& then, const KeyValuePtr& now) {
    if (!then) return Note(now->key, RevertChange::DELETE, nullptr, 0);
    if (now && now->value == then->value && now->lease == then->lease) return absl::OkStatus();
    const RevertChange::Action put = now ? RevertChange::UPDATE : RevertChange::CREATE;
    const absl::StatusOr<bool> ended = HasEnded(then->lease);
    if (!ended.ok()) return ended.status();
    if (!*ended) return Note(then->key, put, then, 0);
    if (request_.ended_leases() == v1::RevertRequest::REFUSE) response_->set_refused(true);
    const bool is_detached = now && now->value == then->value && now->lease == 0;
    const bool detaches = request_.ended_leases() == v1::RevertRequest::DETACH && !is_detached;
    return Note(then->key, detaches ? put : RevertChange::NONE, detaches ? then : nullptr,
                then->lease);
  }

  // The bytes by which the store grows, at most.
  int64_t growth() const {
    constexpr int64_t kBytesPerChange = 96;
    return 2 * bytes_ + kBytesPerChange * response_->changes_size();
  }
  bool has_puts() const {
    return std::any_of(puts_.begin(), puts_.end(), [](const auto& put) { return put != nullptr; });
  }

  absl::Status Run() {
    for (int i = 0; i < response_->changes_size(); ++i) {
      const RevertChange& change = response_->changes(i);
      absl::Status status;
      if (const KeyValuePtr& put = puts_[static_cast<size_t>(i)]) {
        const int64_t lease = change.ended_lease() == 0 ? put->lease : 0;
        status = batch_.Put(put->key, put->value, lease).status();
      } else if (change.action() == RevertChange::DELETE) {
        status = batch_.Delete(change.key()).status();
      }
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<bool> HasEnded(int64_t lease) {
    if (lease == 0) return false;
    if (const auto known = ended_.find(lease); known != ended_.end()) return known->second;
    const auto record = batch_.GetLease(lease);
    if (!record.ok()) return record.status();
    if (record->has_value()) {
      if (auto status = may_use_lease_(lease); !status.ok()) return status;
    }
    return ended_[lease] = !record->has_value();
  }

  absl::Status Note(const std::string& key, RevertChange::Action action, KeyValuePtr put,
                    int64_t ended_lease) {
    if (put != nullptr && key == zookeeper_keys::kRootStat) return errors::KeyOfOtherProtocol();
    bytes_ += static_cast<int64_t>(key.size() + (put ? put->value.size() : 0));
    if (bytes_ > kMaxRevertBytes) {
      return RevertTooLarge(absl::StrCat("it writes more than ", kMaxRevertBytes >> 20, " MiB"));
    }
    RevertChange* const change = response_->add_changes();
    change->set_key(key);
    change->set_action(action);
    change->set_ended_lease(ended_lease);
    puts_.push_back(std::move(put));
    return absl::OkStatus();
  }

  const v1::RevertRequest& request_;
  MayUseLease may_use_lease_;
  storage::ApplyBatch& batch_;
  v1::RevertResponse* response_;
  std::vector<KeyValuePtr> puts_;  // For each change: the pair that it restores, or null.
  std::map<int64_t, bool> ended_;
  int64_t bytes_ = 0;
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

absl::Status ApplyRevert(const v1::Revert& revert, MayUseLease may_use_lease,
                         storage::ApplyBatch& batch, v1::RevertResponse* response) {
  const v1::RevertRequest& request = revert.request();
  if (auto status = ValidateRevert(request); !status.ok()) return status;
  if (auto status = CheckUnchanged(request, batch); !status.ok()) return status;
  response->set_previous_revision(batch.revision());
  RevertPlan plan(request, may_use_lease, batch, response);
  absl::Status status = VisitChangedKeys(
      batch, request.prefix(), request.revision(),
      [&plan](const KeyValuePtr& then, const KeyValuePtr& now) { return plan.Add(then, now); });
  if (!status.ok()) return status;
  if (!request.dry_run() && !response->refused()) {
    const bool fits = !revert.has_max_db_size() || !plan.has_puts() ||
                      batch.db_size() + plan.growth() <= revert.max_db_size();
    status = fits ? plan.Run() : errors::NoSpace();
  }
  response->mutable_header()->set_revision(batch.revision());
  return status;
}

}  // namespace keelson::server
