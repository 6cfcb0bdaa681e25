#include "server/apply/delete_matching.h"

#include "base/glob.h"
#include "base/try.h"
#include "server/access/pattern.h"
#include "server/apply/authority_keys.h"
#include "server/znodes/guard.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

absl::Status DeleteMatch(const storage::KeyValueRef& pair, bool wants_pair, const Judge& judge,
                         storage::ApplyBatch& batch, DeletedPairs* pairs) {
  const auto key = storage::KeyRange::Single(pair.key);
  if (!judge.MayRead(key).ok() && !judge.MayWrite(key).ok()) return absl::OkStatus();
  etcdserverpb::DeleteRangeRequest one;
  one.set_key(std::string(pair.key));
  one.set_prev_kv(wants_pair);
  KEELSON_TRY(judge.May(one));
  KEELSON_TRY(CheckAuthorityKeys(one));
  KEELSON_TRY(zookeeper::CheckOutsideTree(key, batch));
  KEELSON_TRY(batch.Delete(pair.key).status());
  pairs->response()->set_deleted(pairs->response()->deleted() + 1);
  if (wants_pair) pairs->Add(pair);
  return absl::OkStatus();
}

}  // namespace

absl::Status DeleteMatching(const etcdserverpb::DeleteRangeRequest& request, const Judge& judge,
                            storage::ApplyBatch& batch, DeletedPairs* pairs) {
  KEELSON_TRY_VALUE(glob, Glob::Parse(request.keelson_glob()));
  KEELSON_TRY(batch.ForEach(RangeOf(request), [&](const storage::KeyValueRef& pair) {
    if (!glob.Matches(pair.key)) return absl::OkStatus();
    return DeleteMatch(pair, request.prev_kv(), judge, batch, pairs);
  }));
  pairs->response()->mutable_header()->set_revision(batch.revision());
  return absl::OkStatus();
}

}  // namespace keelson::server
