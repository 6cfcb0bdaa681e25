#include "kvctl/apps/session.h"

#include <ostream>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "client/keelson/identity.h"
#include "cluster/control/adapters/grpc_trash.h"
#include "cluster/control/adapters/system.h"
#include "cluster/control/cluster_reader.h"
#include "kvctl/cli/settings.h"
#include "kvctl/members/doctor.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

control::LocalWorkstation::BuildKit BuildKitChoice(const Invocation& invocation) {
  using BuildKit = control::LocalWorkstation::BuildKit;
  return invocation.environment().all_variables.contains("DOCKER_BUILDKIT") ? BuildKit::kAsChosen
                                                                            : BuildKit::kEnable;
}

}  // namespace

Session::Session(Invocation& invocation)
    : invocation_(invocation),
      printer_(invocation),
      authority_(invocation.client()),
      workstation_(invocation.client(), BuildKitChoice(invocation)),
      data_(invocation.client(), agents_),
      context_{.client = invocation.client(),
               .now = control::SystemNow,
               .random = control::SystemRandom,
               .agents = control::Refused(absl::FailedPreconditionError(
                   "agents accept only users who have logged in; run `kvctl login`")),
               .authority = &authority_,
               .workstation = &workstation_,
               .data = &data_,
               .on_progress = [this](const control::Progress& event) { printer_.Print(event); },
               .snapshot = invocation.environment().snapshot,
               .cache = std::make_shared<control::RangeCache>()} {
  const std::string directory = IdentityOf(invocation.flags());
  if (directory.empty()) return;
  context_.agents =
      &agents_.emplace(invocation.client(), client::TlsOfIdentity(directory), context_.cache);
  context_.containers = &containers_.emplace(invocation.client(), *agents_);
  trash_ = std::make_shared<control::GrpcTrash>(invocation.client(), *agents_);
  context_.trash = trash_.get();
  if (const auto identity = client::LoadIdentity(directory); identity.ok()) {
    context_.user = identity->name;
  }
}

absl::StatusOr<api::HostClient*> Session::Hosts() {
  if (!agents_) return context_.agents.status();
  return &agents_->hosts();
}

void Session::WarnIfStale() const {
  if (context_.snapshot != nullptr) return;  // Its owner reports its age.
  const auto freshness = control::ReadFreshness(context_).Get();
  if (!freshness.ok() || freshness->linearizable) return;
  const auto& age = freshness->age;
  invocation_.err() << "the store has no majority: this is "
                    << (age ? "up to " + HumanDuration(absl::Ceil(*age, absl::Seconds(1))) + " old"
                            : "of unknown age")
                    << "\n";
}

ExitCode Session::ShowListing(const Answer& answer) const {
  invocation_.writer().Show(answer);
  WarnIfStale();
  return ListingExitCode();
}

ExitCode Session::ReportFailedChange(const absl::Status& status) const {
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
    const std::vector<MemberFacts> members = Survey(invocation_, {});
    std::vector<std::string> missing;
    for (const MemberFacts& member : members) {
      if (!member.status) missing.push_back(member.name());
    }
    // If no member responds, the cause is more likely a wrong address or a missing login.
    if (missing.size() == members.size()) return invocation_.Report(status);
    for (const Finding& finding : Diagnose(members, {})) {
      if (finding.level != Finding::Level::kFailure || finding.check != "quorum") continue;
      invocation_.err() << "the store accepts no changes: " << finding.evidence
                        << "; missing: " << absl::StrJoin(missing, ", ") << "\n"
                        << "Running containers are not affected. To recover: " << finding.advice
                        << "\n";
    }
  }
  return invocation_.Report(status);
}

}  // namespace keelson::kvctl
