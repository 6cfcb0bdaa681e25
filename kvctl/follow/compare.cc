#include "kvctl/follow/compare.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/follow/target.h"

namespace keelson::kvctl::follow {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

const char* DifferenceOf(const mvccpb::KeyValue& a, const mvccpb::KeyValue& b) {
  if (a.value() != b.value()) return "has another value";
  if (a.lease() != b.lease()) return "has another lease";
  if (a.version() != b.version()) return "has another version";
  if (a.create_revision() != b.create_revision() || a.mod_revision() != b.mod_revision())
    return "has other revisions";
  return nullptr;
}

absl::Status ComparePairs(const Pairs& source, const Pairs& target, int64_t revision) {
  const auto differs = [revision](const mvccpb::KeyValue& pair, const char* how) {
    return Diverged(absl::StrCat("at revision ", revision, ", the key \"",
                                 absl::CHexEscape(pair.key().substr(0, 200)), "\" ", how));
  };
  for (int i = 0; i < std::max(source.size(), target.size()); ++i) {
    if (i == target.size() || (i < source.size() && source[i].key() < target[i].key()))
      return differs(source[i], "is missing");
    if (i == source.size() || source[i].key() != target[i].key())
      return differs(target[i], "does not exist at the source");
    if (const char* how = DifferenceOf(source[i], target[i])) return differs(target[i], how);
  }
  return absl::OkStatus();
}

// A linearizable read of the source knows every revision that the target can have.
absl::StatusOr<RangeResponse> ReadRange(Side& side, const RangeRequest& request,
                                        size_t response_bytes) {
  absl::StatusOr<RangeResponse> response =
      side.Call<RangeResponse>(kRangeMethod, request, response_bytes);
  if (!absl::StrContains(response.status().message(), "future revision")) return response;
  return Diverged(absl::StrCat("it has revision ", request.revision(), ", and the source has not"));
}

// etcd counts all keys of a range, whatever its limit. So Keelson's pages decide the ranges.
absl::Status CompareFrom(Side& source, Side& target, const Meanwhile& meanwhile, RangeRequest* rest,
                         int64_t* keys) {
  Side& leading = target.is_etcd() ? source : target;
  Side& other = target.is_etcd() ? target : source;
  return ForEachPage(leading, RangeRequest(*rest), meanwhile, [&](const Pairs& page, bool is_last) {
    RangeRequest same = *rest;
    same.set_limit(page.size() + 1);
    if (!is_last) same.set_range_end(page.rbegin()->key() + '\0');
    size_t bytes = 0;
    for (const mvccpb::KeyValue& pair : page) bytes += pair.ByteSizeLong();
    KEELSON_TRY_VALUE(found, ReadRange(other, same, bytes));
    KEELSON_TRY(target.is_etcd() ? ComparePairs(page, found.kvs(), same.revision())
                                 : ComparePairs(found.kvs(), page, same.revision()));
    rest->set_key(same.range_end());
    *keys += page.size();
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status ForEachPage(Side& keelson, const RangeRequest& request, const Meanwhile& meanwhile,
                         absl::FunctionRef<absl::Status(const Pairs&, bool)> visit) {
  const std::unique_ptr<Stream> stream =
      keelson.Open("/etcdserverpb.KV/RangeStream", request, /*is_last=*/true);
  RangeResponse page;
  size_t bytes = 0;
  while (!page.has_header()) {  // Only the last message has one.
    etcdserverpb::RangeStreamResponse message;
    KEELSON_TRY(keelson.Receive(*stream, &message, meanwhile));
    bytes += message.ByteSizeLong();
    page.MergeFrom(message.range_response());
    if (page.has_header() || bytes < kBatchBytes) continue;
    KEELSON_TRY(visit(page.kvs(), /*is_last=*/false));
    page.Clear();
    bytes = 0;
  }
  return visit(page.kvs(), /*is_last=*/true);
}

absl::StatusOr<Comparison> CompareAll(Side& source, Side& target, const Meanwhile& meanwhile) {
  Comparison result;
  RangeRequest rest = AllKeysAt(0);
  for (int failures = 0;;) {
    KEELSON_TRY_VALUE(now, target.ReadStatus());
    KEELSON_TRY_VALUE(newest, source.ReadStatus());
    if (now.revision() > newest.revision()) {
      return Diverged(absl::StrCat("it has revision ", now.revision(), ", and the source only ",
                                   newest.revision()));
    }
    rest.set_revision(now.revision());
    result.last_revision = now.revision();
    if (result.keys == 0) result.revision = now.revision();
    const int64_t before = result.keys;
    absl::Status status = CompareFrom(source, target, meanwhile, &rest, &result.keys);
    if (status.ok()) return result;
    failures = result.keys > before ? 0 : failures + 1;
    const bool may_go_on = absl::IsOutOfRange(status) || IsTransient(status);
    if (!may_go_on || failures == 10 || source.world().IsStopped()) return status;
    source.world().Wait(absl::Milliseconds(100));
  }
}

absl::Status CompareBriefly(Side& source, Side& target, int64_t revision) {
  RangeRequest first = AllKeysAt(revision);
  first.set_limit(100);
  first.set_keys_only(true);
  KEELSON_TRY_VALUE(there, ReadRange(source, first, 0));
  KEELSON_TRY_VALUE(here, target.Call<RangeResponse>(kRangeMethod, first));
  // etcd 3.7 answers such a request from its index, which does not know the leases.
  for (RangeResponse* response : {&there, &here}) {
    for (mvccpb::KeyValue& pair : *response->mutable_kvs()) pair.clear_lease();
  }
  KEELSON_TRY(ComparePairs(there.kvs(), here.kvs(), revision));
  if (there.count() == here.count()) return absl::OkStatus();
  return Diverged(absl::StrCat("at revision ", revision, ", it has ", here.count(),
                               " keys instead of ", there.count()));
}

}  // namespace keelson::kvctl::follow
