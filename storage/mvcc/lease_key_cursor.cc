// The keys of a lease, read slice by slice as those of a range are (range_cursor.cc).
#include <utility>

#include "storage/mvcc/slice_meter.h"
#include "storage/mvcc/view_state.h"

namespace keelson::storage {
namespace {

class LeaseKeyCursorImpl : public LeaseKeyCursor {
 public:
  LeaseKeyCursorImpl(ViewStatePtr view, int64_t lease)
      : view_(std::move(view)),
        scan_(view_->ScanSource(kLeaseKeys, view_->revision()), AttachmentsOf(lease)) {}

  absl::Status Visit(const SliceBudget& budget, Visitor visit) override {
    if (done_) return absl::OkStatus();
    const auto show = [visit](const LiveScan& record) -> absl::StatusOr<uint64_t> {
      const std::string_view key = record.key().substr(sizeof(int64_t));
      visit(key);
      return key.size();
    };
    KEELSON_TRY_VALUE(ended, scan_.VisitSlice({budget, view_->options()}, show));
    done_ = ended;
    return absl::OkStatus();
  }

  bool done() const override { return done_; }

 private:
  const ViewStatePtr view_;
  LiveScan scan_;
  bool done_ = false;
};

}  // namespace

std::unique_ptr<LeaseKeyCursor> MakeLeaseKeyCursor(ViewStatePtr view, int64_t lease) {
  return std::make_unique<LeaseKeyCursorImpl>(std::move(view), lease);
}

}  // namespace keelson::storage
