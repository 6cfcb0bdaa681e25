#include "server/apply/revert_source.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/apply/revert.h"

namespace keelson::server {
namespace {

using storage::KeyValuePtr;

// Reads the pairs of a range at one revision, a page at a time.
class PairsAtRevision {
 public:
  PairsAtRevision(RevertSource* source, storage::KeyRange range, int64_t revision)
      : source_(source), rest_(std::move(range)), revision_(revision) {}

  // Returns null at the end.
  absl::StatusOr<KeyValuePtr> Peek() {
    constexpr size_t kPage = 64;
    if (next_ == page_.size() && !is_last_page_) {
      auto page = source_->Range(rest_, revision_, kPage);
      if (!page.ok()) return page.status();
      page_ = *std::move(page);
      next_ = 0;
      is_last_page_ = page_.size() < kPage;
      if (!is_last_page_) rest_.begin = std::string(page_.back()->key) + '\0';
    }
    return next_ < page_.size() ? page_[next_] : KeyValuePtr();
  }
  void Pop() { ++next_; }

 private:
  RevertSource* source_;
  storage::KeyRange rest_;
  int64_t revision_;
  std::vector<KeyValuePtr> page_;
  size_t next_ = 0;
  bool is_last_page_ = false;
};

}  // namespace

absl::Status RevertTooLarge(const std::string& excess) {
  return absl::FailedPreconditionError(
      absl::StrCat("the revert is too large: ", excess, "; revert longer prefixes one by one"));
}

absl::Status VisitChangedKeys(RevertSource& source, const std::string& prefix, int64_t revision,
                              ChangedKeyVisitor visit) {
  PairsAtRevision old_pairs(&source, storage::KeyRange::Prefix(prefix), revision);
  PairsAtRevision new_pairs(&source, storage::KeyRange::Prefix(prefix), 0);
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

}  // namespace keelson::server
