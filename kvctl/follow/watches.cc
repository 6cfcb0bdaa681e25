#include "kvctl/follow/watches.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::kvctl::follow {
namespace {

std::unique_ptr<Stream> OpenWatch(Side& side, int64_t first_revision, bool of_all_keys) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  if (of_all_keys) create.set_range_end(std::string(1, '\0'));
  create.set_start_revision(first_revision);
  create.set_fragment(true);
  return side.Open("/etcdserverpb.Watch/Watch", request, /*is_last=*/false);
}

absl::Status WatchCancelled(const Side& side, const etcdserverpb::WatchResponse& response) {
  return side.Blame(
      absl::UnavailableError(absl::StrCat("the watch was cancelled: ", response.cancel_reason())));
}

}  // namespace

Watches::Watches(Side& source, int64_t first_revision)
    : source_(source), last_revision_(first_revision - 1) {
  watches_.push_back({first_revision, OpenWatch(source, first_revision, /*of_all_keys=*/true)});
}

// The last watch begins in the future if it can, because etcd then serves it without delay.
void Watches::Spread(int64_t source_revision) {
  constexpr int64_t kRevisionsPerTick = 1000;
  constexpr size_t kMaxWatches = 24;
  if (source_revision <= last_revision_ + kRevisionsPerTick / 2) return;
  while (watches_.size() < kMaxWatches) {
    const int64_t covered = std::max(last_revision_ + 1, watches_.back().first_revision);
    if (covered > source_revision + kRevisionsPerTick) return;
    const int64_t first = covered + kRevisionsPerTick;
    watches_.push_back({first, OpenWatch(source_, first, /*of_all_keys=*/true)});
  }
}

absl::Status Watches::Take(const std::string& message, Revisions* whole) {
  etcdserverpb::WatchResponse response;
  if (!response.ParseFromString(message)) return source_.Blame(Side::Unreadable());
  KEELSON_TRY(source_.CheckCluster(response.header().cluster_id()));
  if (response.compact_revision() != 0) {
    return absl::OutOfRangeError(absl::StrCat(
        "the source has compacted its history up to revision ", response.compact_revision()));
  }
  if (response.canceled()) return WatchCancelled(source_, response);
  const auto finish = [&] {
    if (partial_.number() > last_revision_) {
      last_revision_ = partial_.number();
      whole->push_back(std::move(partial_));
    }
    partial_ = {};
  };
  for (mvccpb::Event& event : *response.mutable_events()) {
    if (event.kv().mod_revision() != partial_.number()) finish();
    partial_.set_number(event.kv().mod_revision());
    *partial_.add_events() = std::move(event);
  }
  if (response.events_size() == 0) return absl::OkStatus();
  if (!response.fragment()) finish();
  for (; watches_.size() > 1 && watches_[1].first_revision <= last_revision_ + 1; partial_ = {})
    watches_.pop_front();
  // Large values come slowly anyway, and would fill the memory of both sides.
  const bool are_small = message.size() < 4096 * static_cast<size_t>(response.events_size());
  if (source_.is_etcd() && are_small) Spread(response.header().revision());
  return absl::OkStatus();
}

absl::StatusOr<Revisions> Watches::Next(absl::Duration timeout) {
  Revisions whole;
  for (size_t bytes = 0; bytes < kBatchBytes;) {
    const auto message = watches_.front().stream->Next(bytes == 0 ? timeout : absl::ZeroDuration());
    if (!message.ok()) return source_.Blame(message.status());
    if (!*message) break;
    bytes += (*message)->size() + 1;
    KEELSON_TRY(Take(**message, &whole));
  }
  return whole;
}

// etcd's API states the revision only when it refuses a watch.
absl::StatusOr<int64_t> AskCompactRevision(Side& side, int64_t known) {
  const std::unique_ptr<Stream> stream = OpenWatch(side, known, /*of_all_keys=*/false);
  for (etcdserverpb::WatchResponse response; !response.canceled();) {
    const auto message = stream->Next(absl::Seconds(2));
    if (!message.ok()) return side.Blame(message.status());
    if (!*message || !response.ParseFromString(**message)) break;
    if (response.compact_revision() != 0) return response.compact_revision();
  }
  return known;  // This member has not applied the compaction yet.
}

}  // namespace keelson::kvctl::follow
