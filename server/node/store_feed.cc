#include "server/node/store_feed.h"

#include <utility>
#include <vector>

namespace keelson::server {

void StoreFeed::TakeCommitted(std::vector<raft::Entry> entries) {
  handed_out_ = entries.back().index;
  if (feed_ == Feed::kDetached) parts_.core.Applied(handed_out_);
  if (feed_ != Feed::kLive) return;
  commit_times_.Note(handed_out_, context_.loop->Now());
  parts_.machine->Enqueue(std::move(entries));
}

bool StoreFeed::FeedFromLog() {
  if (feed_ != Feed::kReplaying || parts_.machine->backlog() > 0 ||
      parts_.store_switch.installing())
    return false;
  const bool caught_up = parts_.machine->applied() >= parts_.core.applied();
  if (parts_.machine->applied() < handed_out_) {
    auto entries = parts_.wal.Read(parts_.machine->applied().Next(), handed_out_.Next(),
                                   caught_up ? SIZE_MAX : context_.options.apply.bytes);
    if (!entries.ok()) {
      context_.fatal(entries.status());
      return false;
    }
    parts_.machine->Enqueue(*std::move(entries));
  }
  if (!caught_up) return false;
  feed_ = Feed::kLive;
  parts_.core.Applied(parts_.machine->applied());
  return true;
}

}  // namespace keelson::server
