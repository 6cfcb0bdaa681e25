// etcdserverpb.Watch/Watch: one bidirectional stream of many watchers.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/access/caller.h"
#include "server/call/call.h"
#include "server/watch/watch_hub.h"

namespace keelson::server {

// Decodes WatchRequests and drives the hub. Loop thread only.
class WatchService {
 public:
  // All unset: everything is allowed.
  struct Hooks {
    std::function<absl::StatusOr<Caller>(const CallContext&)> recognise;
    // Whether the caller may read a range now. The refusal goes into cancel_reason as "rpc error:
    // code = CODE desc = TEXT".
    std::function<absl::Status(const Caller&, const storage::KeyRange&)> permit;
    // The same for at least one possible key of the range, which is enough for a pattern.
    std::function<absl::Status(const Caller&, const storage::KeyRange&)> permit_some;
    // Whether a stream stays this caller's, although its token has expired unused.
    std::function<bool(const Caller&)> stays_logged_in;
  };

  // `hub` outlives the service; the service outlives its calls.
  explicit WatchService(WatchHub& hub, Hooks hooks = {});

  // The path, kind and start function for the method table. Valid as long as the service.
  Method WatchMethod();

  // Starts one Watch call. It ends by the client's cancel, by an undecodable message (Internal),
  // once there is no leader where one is required (Unavailable), or by WatchHub::EndAll. A
  // half-close by the client ends nothing.
  void Start(std::shared_ptr<Call> call);

  // Rights may have changed: ends the watches that are no longer permitted.
  void JudgeAgain();

 private:
  class Session;
  std::map<WatchHub::StreamId, Session*> sessions_;
  WatchHub& hub_;
  Hooks hooks_;
};

}  // namespace keelson::server
