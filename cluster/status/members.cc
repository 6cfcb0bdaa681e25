// The problems of members of the store that still respond.
#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/human_bytes.h"
#include "cluster/status/problem.h"

namespace keelson::status {
namespace {

// One burst of slow syncs stays in the figures for 10 minutes, and NTP needs time after a boot.
constexpr model::Millis kSettledAfter = 900'000;

struct MemberCheck {
  const std::string& name;
  const MemberFigures& figures;
  Problems& out;

  // Each check has an alert of its own. A member that is only a little slow has none.
  Problem& Add(Kind kind, const char* check, bool fails, const std::string& evidence,
               const char* advice) const {
    return out.emplace_back(Problem{.kind = kind,
                                    .host = name,
                                    .subject = absl::StrCat(check, " of member ", name),
                                    .cause = absl::StrCat(name, ": ", evidence),
                                    .advice = advice,
                                    .quiet = kind == Kind::kMemberSlow && !fails,
                                    .severity = fails ? Severity::kFailure : Severity::kWarning,
                                    .check = check,
                                    .why = evidence});
  }

  void Lag(uint64_t newest) const {
    constexpr uint64_t kMuchLag = 10'000;
    const uint64_t lag = newest - figures.applied_index;
    if (lag < kSomeLag) return;
    Add(Kind::kMemberSlow, "lag", lag >= kMuchLag, absl::StrCat("it is ", lag, " entries behind"),
        "The member has just started, or its disk or network is slow. `kvctl top` shows whether it "
        "catches up.");
  }

  void Syncs() const {
    constexpr double kSlowSync = 0.017;  // etcd advises 10 ms, which is in the bucket up to 16 ms.
    constexpr double kBadSync = 0.100;
    const double bound = figures.sync_seconds.value_or(0);
    if (bound <= kSlowSync) return;
    std::string evidence = absl::StrFormat(
        "1 %% of the syncs of its log %s took over %.0f ms",
        figures.syncs_are_recent ? "in the last 10 minutes" : "since its start", bound * 1000 / 2);
    if (std::isinf(bound))
      evidence = "1 % of the syncs of its log exceed the range of its histogram";
    Problem& problem = Add(Kind::kMemberSlow, "disk", bound >= kBadSync, evidence,
                           "Move the data directory to a faster or a dedicated disk: stop kvd, "
                           "copy its parent (/var/lib/keelson), and mount the disk at that path.");
    problem.alert_after = kSettledAfter;
    problem.quiet |= !figures.syncs_are_recent;  // Such an alert would outlast its cause.
  }

  void Quota() const {
    constexpr double kNearlyFull = 0.8;
    const double share = figures.quota_share();
    if (share < kNearlyFull) return;
    const auto quota = static_cast<int64_t>(figures.quota_bytes.value_or(0));
    Add(Kind::kMemberProblem, "quota", share >= 1,
        absl::StrFormat("%s of %s are used (%.0f %%)", HumanBytes(figures.used_bytes),
                        HumanBytes(quota), share * 100),
        "`kvctl tree --depth 1` shows the largest prefixes. Delete keys and run `kvctl compact "
        "REVISION`, or raise --quota-backend-bytes.");
  }

  void Clock(const std::string& observer) const {
    const absl::Duration ahead = figures.clock_ahead.value_or(absl::ZeroDuration());
    const absl::Duration offset = absl::Trunc(absl::AbsDuration(ahead), absl::Seconds(1));
    if (offset < absl::Seconds(2)) return;
    Problem& problem =
        Add(Kind::kMemberProblem, "clock", false,
            absl::StrCat("its clock is ", absl::FormatDuration(offset),
                         ahead > absl::ZeroDuration() ? " ahead of " : " behind ", observer, "'s"),
            "Set up NTP on both machines. Certificates and logs depend on the time, although "
            "replication does not.");
    problem.alert_after = kSettledAfter;
  }

  void Certificates() const {
    constexpr double kDaySeconds = 86'400;
    for (const auto& [port, left, lifetime] : figures.certificates) {
      if (left > std::min(30 * kDaySeconds, lifetime.value_or(INFINITY) / 3)) continue;
      const auto days = static_cast<int64_t>(std::abs(left) / kDaySeconds);
      const std::string end = left > 0 ? absl::StrCat("expires in ", days, " days")
                                       : absl::StrCat("expired ", days, " days ago");
      Problem& problem = Add(
          Kind::kMemberProblem, "certificate", left <= 0,
          absl::StrCat("the certificate of its ", port, " port ", end),
          "Replace the certificate, intermediate or CA that expires first. No restart is needed.");
      problem.subject = absl::StrCat(port, " ", problem.subject);
      problem.occurrence = days + 1;  // The alert repeats daily.
    }
  }
};

}  // namespace

Problems MemberProblemsOf(const std::vector<MemberHealth>& members, const std::string& observer) {
  uint64_t newest = 0;
  for (const MemberHealth& member : members) {
    if (member.figures) newest = std::max(newest, member.figures->applied_index);
  }
  Problems problems;
  for (const MemberHealth& member : members) {
    if (!member.figures) continue;
    const MemberCheck check{member.name, *member.figures, problems};
    check.Lag(newest);
    check.Syncs();
    check.Quota();
    check.Clock(observer);
    check.Certificates();
  }
  return problems;
}

}  // namespace keelson::status
