#include "tests/sim/standby/commands.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "kvctl/follow/follower.h"
#include "tests/sim/standby/site_link.h"

namespace keelson::sim {

using kvctl::follow::SwitchResult;
using kvctl::follow::Writable;

KvctlProcess& Commands::Start(const std::string& name, Main main) {
  const auto with_sides = [main = std::move(main), &from = *source_,
                           &to = *target_](KvctlProcess& process) {
    constexpr absl::Duration kTimeout = absl::Seconds(2);
    SiteLink source_link(process, from);
    SiteLink target_link(process, to);
    Side source(process, source_link, "the source", source_link.DrawEndpoints(), kTimeout);
    Side target(process, target_link, "the target", target_link.DrawEndpoints(), kTimeout);
    main(process, source, target);
  };
  processes_.push_back(std::make_unique<KvctlProcess>(
      cluster_.world(), absl::StrCat(name, " #", processes_.size(), " to ", target_->name),
      with_sides));
  return *processes_.back();
}

void Commands::ExchangeSides() {
  std::swap(source_, target_);
  StartFollowing();
}

void Commands::StartFollowing() {
  is_supervised_ = true;
  follower_ = &Start("follow", [this, &to = *target_](KvctlProcess& process, Side& a, Side& b) {
    OnFollowerEnded(process, to, kvctl::follow::Follow(a, b).status());
  });
}

void Commands::StopFollowing() {
  is_supervised_ = false;
  follower_->Kill();
}

void Commands::OnFollowerEnded(KvctlProcess& process, const Site& target,
                               const absl::Status& status) {
  process.Say("ends with " + status.ToString());
  const bool is_promoted = target.is_primary() && target.record.epoch() > 0;
  const bool has_reason = status.ok() || process.is_killed() || &process != follower_ ||
                          is_promoted || kvctl::follow::IsTransient(status) ||
                          absl::StrContains(status.message(), "has taken the copy over");
  if (!has_reason || absl::IsDataLoss(status))
    cluster_.truth().Violated("`kvctl follow` gives up: " + status.ToString());
  if (is_promoted) return;
  cluster_.world().After(std::chrono::milliseconds(300), [this, &process] {
    if (is_supervised_ && follower_ == &process) StartFollowing();
  });
}

KvctlProcess& Commands::StartSwitch(const std::string& name,
                                    std::function<SwitchResult(Side&, Side&)> command) {
  modes_.ExpectPrimary(nullptr);
  have_overlapped_ = running_switches_++ > 0;
  return Start(name, [this, command = std::move(command), from = source_, to = target_](
                         KvctlProcess& process, Side& source, Side& target) {
    const SwitchResult result = command(source, target);
    --running_switches_;
    if (process.is_killed()) return;
    process.Say("ends with " + result.status.ToString());
    if (absl::IsDataLoss(result.status))
      cluster_.truth().Violated("a switch finds a difference: " + result.status.ToString());
    if (result.writable == Writable::kTarget) modes_.ExpectPrimary(to);
    if (result.writable != Writable::kSource || have_overlapped_) return;
    modes_.ExpectPrimary(from);
    cluster_.Count(result.status.ok() ? "aborts" : "switches that undid themselves");
  });
}

KvctlProcess& Commands::Switch() {
  return StartSwitch("switch", [](Side& source, Side& target) {
    return kvctl::follow::Switch(source, target, {.max_pause = absl::Seconds(8)});
  });
}

KvctlProcess& Commands::Abort() { return StartSwitch("abort", kvctl::follow::AbortSwitch); }

KvctlProcess& Commands::Force(std::optional<kvctl::follow::ForcedSwitch>* result) {
  modes_.ExpectPrimary(nullptr);
  return Start("force", [result](KvctlProcess& process, Side& source, Side& target) {
    const auto forced = kvctl::follow::ForceSwitch(source, target);
    process.Say("ends with " + forced.status().ToString());
    if (forced.ok()) *result = *forced;
  });
}

void Commands::KillAll() {
  is_supervised_ = false;
  for (const auto& process : processes_) process->Kill();
}

bool Commands::HaveAllEnded() const {
  return std::ranges::all_of(processes_, [](const auto& one) { return one->has_ended(); });
}

}  // namespace keelson::sim
