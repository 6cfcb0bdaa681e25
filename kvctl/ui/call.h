// One request of a page: its arguments, and the objects that all requests share.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/json.h"
#include "base/json_value.h"
#include "kvctl/apps/session.h"
#include "kvctl/ui/http_server.h"
#include "kvctl/ui/snapshot_cache.h"

namespace keelson::kvctl::ui {

class Terminals;

// Any thread may use these objects.
struct Backend {
  Session& session;
  const control::Context& context;  // That of the session, but it prints nothing.
  SnapshotCache& snapshots;
  Terminals& terminals;
};

class Call {
 public:
  Call(const Backend& backend, JsonValue arguments)
      : backend_(backend), arguments_(std::move(arguments)) {}

  const Backend& backend() const { return backend_; }
  const JsonValue& arguments() const { return arguments_; }
  const client::Client& client() const { return backend_.context.client; }

  // These fail with InvalidArgument if the argument is missing or malformed.
  absl::StatusOr<std::string> Bytes(const char* name) const;  // It is sent in base64.
  absl::StatusOr<int64_t> Number(const char* name, int64_t min, int64_t max = INT64_MAX) const;
  absl::StatusOr<model::AppId> App() const;
  absl::StatusOr<std::vector<std::string>> Texts(const char* name) const;

  // Returns a context whose use cases read the shared snapshot. Changes use that of the backend.
  absl::StatusOr<control::Context> Reading();
  // Reads from one member if the store has no quorum.
  absl::StatusOr<client::GetResult> Get(const client::KeyRange& range,
                                        const client::GetOptions& options = {});
  // Set if one of these two functions has returned a state that may be out of date.
  const std::optional<client::Freshness>& stale() const { return stale_; }

 private:
  const Backend& backend_;
  const JsonValue arguments_;
  std::optional<client::Freshness> stale_;
};

// Returns the JSON array of `encode(item)` for all items.
template <typename Items, typename Encode>
std::string JsonList(const Items& items, Encode encode) {
  JsonArray array;
  for (const auto& item : items) array.Raw(encode(item));
  return array.Done();
}

using Result = absl::StatusOr<JsonObject>;

// cluster_calls.cc
Result ClusterCall(Call& call);
Result HostLossCall(Call& call);
Result AppCall(Call& call);
Result ReleaseCall(Call& call);

// app_calls.cc
Result LogsCall(Call& call);
Result UsageCall(Call& call);
Result ScaleCall(Call& call);
Result RestartCall(Call& call);
Result DowngradesCall(Call& call);
Result RollBackCall(Call& call);

// command_calls.cc
Result TableCall(Call& call);
// Runs a command that may take long. Dropping the stream interrupts the command, as Ctrl-C does.
absl::StatusOr<Stream> CommandStream(Call& call);
// Returns the message and the advice that a command would print for the error, and its exit code.
JsonObject ErrorJson(const Invocation& console, const absl::Status& status);

// event_calls.cc
Result EventsCall(Call& call);
Result AlertsCall(Call& call);

// host_calls.cc
Result HostUsageCall(Call& call);
Result VolumeSizesCall(Call& call);

// permission_calls.cc
Result PermittedCall(Call& call);

// key_calls.cc
Result KeysCall(Call& call);
Result KeyCall(Call& call);
Result VersionsCall(Call& call);
Result PutCall(Call& call);
Result DeleteCall(Call& call);

// store_calls.cc
Result IdentityCall(Call& call);
Result MembersCall(Call& call);
Result LeasesCall(Call& call);
Result LeaseCall(Call& call);
Result RevokeCall(Call& call);
absl::StatusOr<Stream> WatchStream(Call& call);

// terminals.cc
Result TerminalInputCall(Call& call);
absl::StatusOr<Stream> TerminalStream(Call& call);

}  // namespace keelson::kvctl::ui
