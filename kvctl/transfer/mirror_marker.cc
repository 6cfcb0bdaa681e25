#include "kvctl/transfer/mirror_marker.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/crc32c.h"
#include "base/view.h"

namespace keelson::kvctl {
namespace {

constexpr int64_t kTtlSeconds = 5;

int64_t MarkerId(uint64_t source_id, std::string_view from, std::string_view to) {
  constexpr int64_t kTag = int64_t{0x6d697272} << 32;  // "mirr"
  return kTag | Crc32c(absl::StrCat(source_id, " ", from.size(), " ", ToAbsl(from), ToAbsl(to)));
}

bool IsRenewed(const client::Leases& leases, int64_t id) {
  const absl::Time deadline = absl::Now() + absl::Seconds(kTtlSeconds + 2);
  while (true) {
    const auto lease = leases.TimeToLive(id);
    if (!lease.ok() || lease->ttl < 0) return false;
    if (absl::Now() > deadline) return true;
    absl::SleepFor(absl::Milliseconds(250));
  }
}

}  // namespace

MirrorMarker::MirrorMarker(const client::Client& destination, uint64_t source_id, const KeyMap& map)
    : leases_(destination.leases()), id_(MarkerId(source_id, map.prefix, map.new_prefix)) {
  leases_.Grant(kTtlSeconds, id_).IgnoreError();  // An earlier run may have left it.
  keeper_ = leases_.KeepAlive(id_);
}

MirrorMarker::~MirrorMarker() {
  keeper_.reset();
  leases_.Revoke(id_, {.timeout = absl::Seconds(1)}).IgnoreError();
}

absl::Status CheckNoOppositeMirror(const client::Client& source, uint64_t destination_id,
                                   const KeyMap& map) {
  // A mirror from /b/ to /a/ also reverses one from /a/x/ to /b/x/.
  std::string_view from = map.new_prefix;
  std::string_view to = map.prefix;
  while (!IsRenewed(source.leases(), MarkerId(destination_id, from, to))) {
    if (from.empty() || to.empty() || from.back() != to.back()) return absl::OkStatus();
    from.remove_suffix(1);
    to.remove_suffix(1);
  }
  return absl::FailedPreconditionError(
      "another `kvctl make-mirror` copies these keys from the destination to the source, so both "
      "would repeat each change without end. Stop it, or give each direction its own --prefix");
}

}  // namespace keelson::kvctl
