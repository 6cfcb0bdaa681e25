#include "cluster/agent/store/heartbeat.h"

#include <utility>
#include <variant>

#include "cluster/model/keys.h"

namespace keelson::agent {

Heartbeat::Heartbeat(const client::Client& client, Publisher& publisher, std::string host,
                     std::function<void(Liveness)> changed)
    : client_(client),
      loop_(client),
      publisher_(publisher),
      host_(std::move(host)),
      changed_(std::move(changed)),
      last_renewal_(loop_.Now()) {}

Background Heartbeat::KeepLease() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  while (true) {
    KEELSON_AWAIT_RESULT(granted, client_.leases().GrantAsync(kTtlSeconds));
    if (!granted.ok()) {
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
      continue;
    }
    last_renewal_ = loop_.Now();
    const client::Promise<Done> lost(loop_);
    const auto on_renewed = [this](const auto&) { last_renewal_ = loop_.Now(); };
    const auto on_lost = [this, lost] {
      changed_(Liveness::kLeaseLost);
      lost.Set(Done());
    };
    keeper_ = client_.leases().KeepAlive(*granted, {.on_renewed = on_renewed, .on_lost = on_lost});
    scope_.Spawn(ReplaceFormerLease(granted->id));
    publisher_.Set(model::LiveKey(host_), "{}", granted->id);
    changed_(Liveness::kAlive);
    KEELSON_AWAIT(lost.GetFuture());
    keeper_.reset();
  }
}

// A killed agent leaves its lease behind, perhaps with the election key attached. That lease is
// revoked once the host's key has moved to the new one.
Background Heartbeat::ReplaceFormerLease(int64_t lease) {
  client::Txn txn;
  txn.Then(client::Op::Get(client::KeyRange::Key(model::LiveKey(host_))))
      .Then(client::Op::Put(model::LiveKey(host_), "{}", {.lease = lease}));
  KEELSON_AWAIT_RESULT(result, client_.kv().CommitAsync(txn));
  if (!result.ok()) co_return;
  const auto* const before = std::get_if<client::GetResult>(&result->responses.front());
  if (before == nullptr || before->kvs.empty()) co_return;
  const int64_t former = before->kvs.front().lease;
  if (former != 0 && former != lease) Detach(client_.leases().RevokeAsync(former));
}

}  // namespace keelson::agent
