#include "kvctl/follow/lease_matcher.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

namespace keelson::kvctl::follow {

// A member lists the leases that it has applied, so a linearizable read of it comes first.
absl::StatusOr<std::vector<int64_t>> ListLeases(Side& side) {
  KEELSON_TRY_VALUE(current, side.ReadHeader());
  KEELSON_TRY_VALUE(
      listed, side.Call<etcdserverpb::LeaseLeasesResponse>("/etcdserverpb.Lease/LeaseLeases",
                                                           etcdserverpb::LeaseLeasesRequest()));
  if (listed.header().member_id() != current.member_id())
    return side.Blame(absl::UnavailableError("another member has listed the leases"));
  std::vector<int64_t> ids;
  for (const etcdserverpb::LeaseStatus& lease : listed.leases()) ids.push_back(lease.id());
  std::ranges::sort(ids);
  return ids;
}

absl::StatusOr<v1::FollowLeases> ReadLeases(Side& side, const std::vector<int64_t>& ids) {
  using Response = etcdserverpb::LeaseTimeToLiveResponse;
  constexpr size_t kAtOnce = 64;
  constexpr char kMethod[] = "/etcdserverpb.Lease/LeaseTimeToLive";
  const auto request_for = [](int64_t id) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    return request;
  };
  v1::FollowLeases leases;
  std::deque<Pending<Response>> calls;
  for (size_t done = 0; done < ids.size(); ++done, calls.pop_front()) {
    while (calls.size() < kAtOnce && done + calls.size() < ids.size())
      calls.push_back(side.Start<Response>(kMethod, request_for(ids[done + calls.size()])));
    absl::StatusOr<Response> response = calls.front()();
    if (IsTransient(response.status()))
      response = side.Call<Response>(kMethod, request_for(ids[done]));
    // etcd 3.4 reports a lease that its leader does not know in this way.
    if (!response.ok() && !absl::IsNotFound(response.status())) return response.status();
    v1::FollowLeases::Lease& lease = *leases.add_leases();
    lease.set_id(ids[done]);
    lease.set_ttl(response.ok() ? response->grantedttl() : 0);
  }
  return leases;
}

// The target is listed first. A lease that only the target has then has ended, and is not just new.
absl::Status LeaseMatcher::Match(const Meanwhile& meanwhile) {
  KEELSON_TRY_VALUE(here, ListLeases(target_.side()));
  KEELSON_TRY_VALUE(there, ListLeases(source_));
  absl::erase_if(with_true_ttl_, [&](int64_t id) {
    return !std::ranges::binary_search(here, id) || !std::ranges::binary_search(there, id);
  });
  std::vector<int64_t> ended;
  std::ranges::set_difference(here, there, std::back_inserter(ended));
  while (!ended.empty()) {
    v1::FollowLeases leases;
    for (size_t i = 0; i < kLeasesPerEntry && !ended.empty(); ++i, ended.pop_back())
      leases.add_leases()->set_id(ended.back());
    KEELSON_TRY(target_.SetLeases(leases));
    KEELSON_TRY(meanwhile());
  }
  for (auto next = there.begin(); next != there.end();) {
    std::vector<int64_t> unknown;
    for (; next != there.end() && unknown.size() < kLeasesPerEntry; ++next) {
      if (!with_true_ttl_.contains(*next)) unknown.push_back(*next);
    }
    if (unknown.empty()) break;
    KEELSON_TRY_VALUE(leases, ReadLeases(source_, unknown));
    KEELSON_TRY(target_.SetLeases(leases));
    for (const v1::FollowLeases::Lease& lease : leases.leases()) {
      if (lease.ttl() > 0) with_true_ttl_.insert(lease.id());
    }
    KEELSON_TRY(meanwhile());
  }
  return absl::OkStatus();
}

}  // namespace keelson::kvctl::follow
