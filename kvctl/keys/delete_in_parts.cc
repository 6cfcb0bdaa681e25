#include "kvctl/keys/delete_in_parts.h"

#include <ostream>

#include "absl/strings/match.h"
#include "base/try.h"
#include "kvctl/cli/progress.h"

namespace keelson::kvctl {
namespace {

// With the default limits, this many of the largest values fit into one delete.
constexpr int64_t kKeysInAPart = 128;

bool IsTooLarge(const absl::Status& status) {
  return client::OutcomeOf(status) == client::Outcome::kFailed &&
         absl::StrContains(status.message(), "--max-delete-bytes");
}

absl::Status DeleteParts(Invocation& invocation, client::KeyRange range,
                         client::DeleteResult& total) {
  const client::Kv kv = invocation.client().kv();
  ProgressLine progress(invocation, ProgressLine::Unit::kKeys);
  int64_t keys = kKeysInAPart;
  while (true) {
    KEELSON_TRY_VALUE(page, kv.Get(range, {.limit = keys, .keys_only = true}));
    total.header = page.header;
    if (page.kvs.empty()) return absl::OkStatus();
    const std::string& last = page.kvs.back().key;
    // The limit does not apply to a single key.
    const auto part =
        kv.Delete(keys == 1 ? client::KeyRange::Key(last)
                            : client::KeyRange::Between(page.kvs.front().key, last + '\0'));
    if (keys > 1 && IsTooLarge(part.status())) {
      keys /= 2;
      continue;
    }
    if (!part.ok()) return part.status();
    total.header = part->header;
    progress.Show(total.deleted + part->deleted, total.deleted + page.count);
    total.deleted += part->deleted;
    if (!page.more) return absl::OkStatus();
    range = range.After(last);
  }
}

}  // namespace

ExitCode DeleteInParts(Invocation& invocation, client::KeyRange range) {
  client::DeleteResult total;
  const absl::Status status = DeleteParts(invocation, std::move(range), total);
  if (status.ok()) {
    invocation.writer().Delete(total);
    return kOk;
  }
  const ExitCode code = invocation.Report(status);
  if (total.deleted == 0) return code;
  invocation.err() << "kvctl: at least " << total.deleted
                   << " keys were deleted; run the command again for the rest\n";
  return kUnknown;  // The other codes would say that nothing has changed.
}

}  // namespace keelson::kvctl
