#include "storage/wal/group_search.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/try.h"
#include "storage/wal/segment_chain.h"
#include "storage/wal/segment_reader.h"

namespace keelson::storage {
namespace {

// Decodes a frame that has exactly one flipped bit. Two valid frames differ in at least six bits
// (CRC-32C), so at most one correction fits.
std::optional<GroupFrame> CorrectFrame(std::string bytes, RecordPlace place) {
  for (char& byte : bytes) {
    const char original = byte;
    for (int bit = 0; bit < 8; ++bit) {
      byte = static_cast<char>(original ^ (1 << bit));
      if (auto frame = DecodeFrame(bytes, place)) return frame;
    }
    byte = original;
  }
  return std::nullopt;
}

class GroupSearch {
 public:
  explicit GroupSearch(uint64_t proven) : proven_(proven) {}

  absl::StatusOr<FoundGroups> Run(const std::vector<std::shared_ptr<Segment>>& segments) {
    for (const auto& segment : segments) {
      if (segment != nullptr) KEELSON_TRY(Scan(segment));
    }
    found_.highest_group = std::max(proven_, groups_.empty() ? 0 : groups_.rbegin()->first);
    KEELSON_TRY(DropTornGroups());
    if (absl::Status end = CheckEnd(segments); !end.ok()) {
      const auto is_truncated = [](const auto& one) { return one == nullptr || one->is_truncated; };
      if (std::none_of(segments.begin(), segments.end(), is_truncated)) return end;
      found_.end_is_lost = true;
    }
    if (groups_.empty()) return std::move(found_);
    auto at = std::prev(groups_.end());
    while (true) {
      found_.chain.push_back(at->second);
      at = groups_.upper_bound(at->second.frame.follows);
      if (at == groups_.begin()) break;
      --at;
    }
    std::reverse(found_.chain.begin(), found_.chain.end());
    return std::move(found_);
  }

 private:
  absl::Status CheckEnd(const std::vector<std::shared_ptr<Segment>>& segments) {
    if (groups_.empty() || groups_.rbegin()->first < proven_) {
      return absl::DataLossError("the last group of the log is lost");
    }
    const FoundGroup& last = groups_.rbegin()->second;
    KEELSON_TRY(CheckNothingFollows(last));
    for (const auto& segment : segments) {
      if (segment == nullptr) return absl::DataLossError("a lost file may hold the last group");
      KEELSON_TRY(CheckHidesNoLaterGroup(*segment, last));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<GroupFrame>> FrameAt(const Segment& segment, SegmentReader& reader,
                                                    uint64_t offset) {
    auto frame = reader.Frame(offset);
    if (!frame.ok() || frame->has_value()) return frame;
    const auto bytes = reader.Get(offset, kFrameBytes);
    if (!bytes.ok()) return bytes.status();
    if (std::popcount(GetLittle<uint32_t>(bytes->data() + 4) ^ kFrameTag) > 1) return frame;
    std::string copy(*bytes);
    // A recycled segment is full of the frames of its previous use.
    const auto old_content = reader.HoldsOldContent(offset);
    if (!old_content.ok()) return old_content.status();
    if (*old_content) return frame;
    auto corrected = CorrectFrame(std::move(copy), {.salt = segment.header.salt, .offset = offset});
    if (!corrected || corrected->bytes > segment.header.area_end() - offset) return frame;
    found_.damaged_files.insert(segment.path());
    return corrected;
  }

  absl::Status Scan(const std::shared_ptr<Segment>& segment) {
    SegmentReader reader(segment.get(), kRecoveryWindowBytes);
    uint64_t expected = kAreaOffset;
    for (uint64_t offset = kAreaOffset; offset < segment->header.area_end();) {
      const auto frame = FrameAt(*segment, reader, offset);
      if (!frame.ok()) return frame.status();
      if (!frame->has_value()) {
        offset += kWalSectorBytes;
        continue;
      }
      if (offset != expected) found_.damaged_files.insert(segment->path());
      if (!groups_.emplace((*frame)->number, FoundGroup{segment, offset, **frame}).second) {
        return WalDamage(*segment, offset, "two groups have the same number");
      }
      last_frames_[segment.get()] = offset;
      proven_ = std::max(proven_, (*frame)->durable);
      expected = offset += PadToSector((*frame)->bytes);
    }
    return absl::OkStatus();
  }

  // Applies row 15 of the recovery table.
  absl::Status DropTornGroups() {
    while (!groups_.empty() && groups_.rbegin()->first > proven_) {
      const FoundGroup& last = groups_.rbegin()->second;
      SegmentReader reader(last.segment.get(), kRecoveryWindowBytes);
      const auto damage = reader.VisitEntries(last.frame, last.offset, [](const EntryView&) {});
      if (!damage.ok() || !damage->has_value()) return damage.status();
      const auto torn = reader.TouchesOldContent((*damage)->begin, last.offset + last.frame.bytes);
      if (!torn.ok() || !*torn) return torn.status();
      groups_.erase(std::prev(groups_.end()));
    }
    return absl::OkStatus();
  }

  absl::Status CheckNothingFollows(const FoundGroup& last) const {
    const Segment& segment = *last.segment;
    const uint64_t end = last.offset + PadToSector(last.frame.bytes);
    if (segment.is_truncated && end >= segment.header.area_end())
      return WalDamage(segment, end, "the file is truncated");
    // A later frame in this segment belongs to a torn group.
    if (end >= segment.header.area_end() || last_frames_.at(&segment) == end) {
      return absl::OkStatus();
    }
    const auto old_content = SegmentReader(&segment, kAreaOffset).HoldsOldContent(end);
    if (!old_content.ok() || *old_content) return old_content.status();
    return WalDamage(segment, end, "the frame of the last group is damaged");
  }

  // A segment without any frame is unused, or its stamp must show that it precedes the last group.
  absl::Status CheckHidesNoLaterGroup(const Segment& segment, const FoundGroup& last) {
    if (last_frames_.contains(&segment)) return absl::OkStatus();
    SegmentReader reader(&segment, kAreaOffset);
    const auto old_content = reader.HoldsOldContent(kAreaOffset);
    if (!old_content.ok()) return old_content.status();
    const auto empty = reader.StampIsEmpty();
    if (!empty.ok() || (*empty && *old_content)) return empty.status();
    const auto stamp = reader.Stamp();
    if (!stamp.ok()) return stamp.status();
    if (!stamp->has_value() || (!*old_content && **stamp > last.frame.number)) {
      return WalDamage(segment, kAreaOffset, "the segment may hold the last group");
    }
    if (!*old_content) found_.damaged_files.insert(segment.path());
    return absl::OkStatus();
  }

  uint64_t proven_;
  std::map<uint64_t, FoundGroup> groups_;           // by number
  std::map<const Segment*, uint64_t> last_frames_;  // offsets; never iterated
  FoundGroups found_;
};

}  // namespace

absl::StatusOr<FoundGroups> SearchGroups(const std::vector<std::shared_ptr<Segment>>& segments,
                                         uint64_t proven) {
  return GroupSearch(proven).Run(segments);
}

}  // namespace keelson::storage
