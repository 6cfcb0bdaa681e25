#include "cluster/control/hosts/tunnel.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/model/codec.h"

namespace keelson::control {
namespace {

using model::TunnelMode;

// Returns the mode to store next on the way to `goal`, if it is time for that.
std::optional<TunnelMode> NextTunnelMode(const model::ClusterView& view, const TunnelState& state,
                                         TunnelMode goal) {
  // Hosts may encrypt without a setting, after a restore of the store.
  const bool is_stored = view.records().Find<model::TunnelSetting>({}) != nullptr;
  if (state.mode == goal) return is_stored ? std::nullopt : std::optional(goal);
  if (goal == TunnelMode::kOff) return goal;
  if (!state.problems.empty()) return std::nullopt;
  return state.mode == TunnelMode::kOff ? TunnelMode::kPreparing : TunnelMode::kOn;
}

Future<TunnelState> SwitchTunnel(const Context& context, TunnelMode goal, TunnelWait wait) {
  const client::EventLoop loop(context.client);
  const client::EventLoop::Instant deadline = loop.Now() + wait.timeout;
  const std::string key = model::TunnelSetting::kKeys;
  std::optional<TunnelState> reported;
  bool has_written = false;
  const auto switched = [&](const model::ClusterView& view) -> Future<GoalState> {
    TunnelState state = TunnelStateOf(view);
    if (const std::optional<TunnelMode> next = NextTunnelMode(view, state, goal)) {
      const std::string value = model::EncodeText(model::TunnelSetting{.mode = *next});
      client::Txn txn;
      txn.If(client::Compare::ModRevision(key).Equals(view.RevisionOf(key)))
          .Then(client::Op::Put(key, value));
      has_written = true;
      KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));
      co_return UnderWay();
    }
    if (state.problems.empty() || loop.Now() >= deadline) co_return Reached();
    if (wait.on_change && reported != state) wait.on_change(reported.emplace(state));
    co_return UnderWay{.timeout = wait.timeout};
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(switched, {.needs_scheduler = false}));
  if (!waited.ok()) co_return has_written ? waited.status() : Refused(waited.status());
  co_return TunnelStateOf(watch.view());
}

}  // namespace

TunnelState TunnelStateOf(const model::ClusterView& view) {
  TunnelState state{.mode = model::TunnelModeOf(view)};
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    for (const std::string& problem : model::TunnelProblemsOf(view, name)) {
      state.problems.push_back(absl::StrCat(name, " ", problem));
    }
  }
  return state;
}

Future<TunnelState> EnableTunnel(const Context& context, TunnelWait wait) {
  return SwitchTunnel(context, TunnelMode::kOn, std::move(wait));
}

Future<TunnelState> DisableTunnel(const Context& context, Force force, TunnelWait wait) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  for (const auto& [name, host] : view.hosts()) {
    if (force == Force::kYes || !model::IsBehindNat(view, name)) continue;
    co_return Refused(absl::FailedPreconditionError(
        absl::StrCat(name,
                     " is behind NAT, and other hosts reach it only through the tunnel; remove "
                     "that host first, or pass --force")));
  }
  KEELSON_AWAIT_RESULT(state, SwitchTunnel(context, TunnelMode::kOff, std::move(wait)));
  co_return state;
}

}  // namespace keelson::control
