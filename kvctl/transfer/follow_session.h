// Connects the code of kvctl/follow to two real clusters, the clock, the disk and the terminal.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"
#include "kvctl/follow/side.h"

namespace keelson::kvctl {

// --from, and the flags for the source's TLS and login.
std::vector<FlagSpec> SourceFlags();

class FollowSession final : public follow::World {
 public:
  // InvalidArgument: the flags are wrong.
  static absl::StatusOr<std::unique_ptr<FollowSession>> Open(Invocation& invocation);

  follow::Side& target() { return *target_; }
  // The cluster of --from, or else the one that the target has recorded.
  absl::StatusOr<follow::Side*> Source();
  const client::TlsOptions& source_tls() const { return source_options_.tls; }

  absl::Duration Now() const override;
  void Wait(absl::Duration duration) override;
  bool IsStopped() const override { return stopped_.IsSet(); }
  absl::StatusOr<std::unique_ptr<follow::Scratch>> NewScratch() override;
  void Say(const std::string& text) override;
  void ShowProgress(uint64_t done, uint64_t total) override;

  // From now on a signal ends the command in order, instead of the process.
  void ListenForSignals();

 private:
  explicit FollowSession(Invocation& invocation) : invocation_(invocation) {}
  absl::Status ConnectToTarget();

  Invocation& invocation_;
  client::ClientOptions source_options_;
  std::unique_ptr<client::Client> source_client_;
  std::unique_ptr<client::Client> target_client_;  // with the source's login, if that differs
  std::unique_ptr<follow::Link> source_link_;
  std::unique_ptr<follow::Link> target_link_;
  std::optional<follow::Side> source_;
  std::optional<follow::Side> target_;
  std::optional<ProgressLine> progress_;
  mutable Event stopped_;
  std::optional<Stop::Listener> listener_;
};

}  // namespace keelson::kvctl
