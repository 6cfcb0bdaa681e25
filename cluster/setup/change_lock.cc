#include "cluster/setup/change_lock.h"

namespace keelson::setup {

ChangeLock::ChangeLock(const Context& context, const client::Client& client) {
  constexpr char kName[] = "/keelson/setup-lock";
  auto session = client::recipes::LeaseSession::Start(client);
  if (!session.ok()) return;
  session_ = *std::move(session);
  lock_ = std::make_unique<client::recipes::Lock>(*session_, kName);
  if (!absl::IsAborted(lock_->TryAcquire({.timeout = absl::Seconds(10)}))) return;
  context.progress("Waiting for another kvctl that is changing the machines");
  lock_->Acquire().IgnoreError();
}

}  // namespace keelson::setup
