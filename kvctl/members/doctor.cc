#include "kvctl/members/doctor.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cluster/status/problem.h"
#include "kvctl/members/doctor_follow.h"
#include "kvctl/members/doctor_protocols.h"
#include "kvctl/members/doctor_repairs.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using Level = Finding::Level;
using Members = std::vector<MemberFacts>;

constexpr absl::Duration kSlowRead = absl::Milliseconds(500);
constexpr double kManyElections = 10;

class Doctor {
 public:
  Doctor(const Members& members, const std::vector<client::Alarm>& alarms)
      : members_(members), alarms_(alarms) {
    std::vector<status::MemberHealth> health;
    for (const MemberFacts& one : members) {
      if (!one.status) continue;
      figures_.push_back(
          status::FiguresOf(*one.status, one.metrics.value_or(status::Metrics()), one.clock_ahead));
      health.push_back({.name = one.name(), .figures = figures_.back()});
    }
    problems_ = status::MemberProblemsOf(health, "this machine");
  }

  std::vector<Finding> Diagnose() {
    Reach();
    Quorum();
    Leader();
    Lag();
    Disk();
    Quota();
    Alarms();
    for (Finding& finding : DiagnoseRepairs(members_)) findings_.push_back(std::move(finding));
    for (Finding& finding : DiagnoseFollowing(members_)) findings_.push_back(std::move(finding));
    Versions();
    Reads();
    Clocks();
    Certificates();
    Elections();
    Shape();
    for (Finding& finding : DiagnoseProtocols(members_)) findings_.push_back(std::move(finding));
    std::stable_sort(findings_.begin(), findings_.end(),
                     [](const Finding& a, const Finding& b) { return a.level > b.level; });
    return std::move(findings_);
  }

 private:
  void Add(Level level, const char* check, const std::string& member, const std::string& evidence,
           const std::string& advice) {
    findings_.push_back({level, check, member, evidence, advice});
  }

  void Fine(const char* check, const std::string& evidence) {
    Add(Level::kOk, check, "", evidence, "");
  }

  // Whether nothing was found since `before`.
  bool Clean(size_t before) const { return findings_.size() == before; }

  std::string AdviceToReach(const MemberFacts& one) const {
    if (one.endpoint.empty())
      return "Start the member with the settings that `kvctl member add` printed, or remove it.";
    // The kernel takes connections for a process that does nothing.
    if (absl::StrContains(one.error, "SETTINGS") ||
        absl::StrContains(one.error, "Deadline Exceeded")) {
      return "The member hangs, or the network drops its packets. Check its machine, its process, "
             "and its free memory and disk.";
    }
    std::string check = "Check that the member runs, and that its client port is reachable.";
    if (RespondingVoters() <= Voters() / 2) return check;
    return absl::StrCat(check,
                        " A new member opens that port only after it has received the store.",
                        " Its log shows the progress, or that its disk is too small.",
                        " If its disk is lost, run `kvctl member replace ", one.name(),
                        "`, or `kvctl node add` if `kvctl init` has set up the cluster.");
  }

  void Reach() {
    const size_t before = findings_.size();
    for (const MemberFacts& one : members_) {
      if (one.status) continue;
      Add(Level::kFailure, "reach", one.name(), one.error, AdviceToReach(one));
    }
    if (Clean(before))
      Fine("reach", absl::StrCat(members_.size(), " of ", members_.size(), " members respond"));
  }

  static bool Votes(const MemberFacts& one) {
    return !one.member.is_learner && !(one.status && one.status->is_learner);
  }

  size_t Voters() const { return std::ranges::count_if(members_, Votes); }
  size_t RespondingVoters() const {
    return std::ranges::count_if(members_,
                                 [](const MemberFacts& one) { return Votes(one) && one.status; });
  }

  // A member that leads without a majority does not count the voters that it still awaits.
  size_t CountedVoters() const {
    const bool has_leader = std::ranges::any_of(members_, [](const MemberFacts& one) {
      return one.status && one.status->leader == one.member.id;
    });
    if (!has_leader || RespondingVoters() > Voters() / 2) return Voters();
    return std::ranges::count_if(members_, [](const MemberFacts& one) {
      return Votes(one) && (one.status || !one.member.name.empty());
    });
  }

  void Quorum() {
    const size_t voters = CountedVoters();
    const size_t alive = RespondingVoters();
    const size_t majority = voters / 2 + 1;
    const std::string evidence =
        absl::StrCat(alive, " of ", voters, " voters respond; a quorum needs ", majority);
    if (alive < majority) {
      Add(Level::kFailure, "quorum", "", evidence,
          "Start members until there is a majority. Until then, nothing can be changed, and reads "
          "may be stale. If machines from `kvctl init` have new addresses, name all machines after "
          "`kvctl cluster restore-quorum`. If the others are lost for good: " +
              WayBack());
    } else if (alive == majority && voters > 2) {
      Add(Level::kWarning, "quorum", "", evidence + ": one more failure stops writes",
          "Start the members that are down.");
    } else {
      Fine("quorum", evidence);
    }
  }

  // A survivor knows what was written since the last backup.
  std::string WayBack() const {
    const MemberFacts* newest = nullptr;
    for (const MemberFacts& one : members_) {
      if (!one.status || !Votes(one)) continue;
      if (newest == nullptr || one.status->raft_index > newest->status->raft_index) newest = &one;
    }
    if (newest == nullptr) return "`kvd snapshot restore` makes a new cluster of a backup";
    return absl::StrCat(
        "run `kvctl cluster restore-quorum`. In a cluster that was set up by hand, restart ",
        newest->name(),
        ", which has the newest data, once with --force-new-cluster, then add new "
        "members; a backup is older");
  }

  void Leader() {
    std::map<uint64_t, std::vector<std::string>> believers;
    for (const MemberFacts& one : members_) {
      if (one.status) believers[one.status->leader].push_back(one.name());
    }
    const size_t before = findings_.size();
    if (believers.count(0) > 0) {
      Add(Level::kFailure, "leader", "",
          absl::StrCat("no leader is known to ", absl::StrJoin(believers[0], ", ")),
          "If a majority is running, check that each member can reach the peer URLs in `kvctl "
          "member list`.");
    }
    if (believers.size() > 1 + believers.count(0)) {
      Add(Level::kWarning, "leader", "", "members name different leaders",
          "An election may be in progress. Repeat the check.");
    }
    if (Clean(before) && !believers.empty()) {
      Fine("leader",
           absl::StrCat(NameOf(believers.begin()->first), " is the leader, and all members agree"));
    }
  }

  std::string NameOf(uint64_t id) const {
    for (const MemberFacts& one : members_) {
      if (one.status && one.status->header.member_id == id) return one.name();
      if (one.member.id == id) return one.name();
    }
    return HexId(id);
  }

  // Returns whether `check` has any.
  bool AddProblems(const char* check) {
    const size_t before = findings_.size();
    for (const status::Problem& problem : problems_) {
      if (problem.check != check) continue;
      const bool fails = problem.severity == status::Severity::kFailure;
      Add(fails ? Level::kFailure : Level::kWarning, check, problem.host, problem.why,
          problem.advice);
      findings_.back().kind = InfoOf(problem.kind).name;
      findings_.back().subject = problem.subject;
    }
    return !Clean(before);
  }

  void Lag() {
    if (AddProblems("lag")) return;
    Fine("lag", absl::StrCat("no member is ", status::kSomeLag, " entries behind"));
  }

  static bool IsStalled(const MemberFacts& one) { return one.status && StallCause(*one.status); }

  void Disk() {
    if (AddProblems("disk")) return;
    const auto known = std::ranges::count_if(
        figures_, [](const auto& one) { return one.sync_seconds.has_value(); });
    if (known == 0) {
      Add(Level::kHint, "disk", "", "no member serves /metrics on its client port",
          "Check etcd_disk_wal_fsync_duration_seconds on the members' metrics port.");
    } else if (alarms_.empty() && std::ranges::none_of(members_, IsStalled)) {
      // An alarm or a stall may mean a full or failing disk.
      Fine("disk", absl::StrCat("99 % of the log's syncs are fast on ", known, " of ",
                                members_.size(), " members"));
    }
  }

  void Quota() {
    if (AddProblems("quota")) return;
    double fullest = 0;
    for (const status::MemberFigures& one : figures_)
      fullest = std::max(fullest, one.quota_share());
    Fine("quota", absl::StrFormat("at most %.0f %% are used", fullest * 100));
  }

  void Alarms() {
    for (const client::Alarm& alarm : alarms_) {
      Add(Level::kFailure, "alarm", NameOf(alarm.member_id), client::AlarmTypeName(alarm.type),
          AdviceOnAlarm(alarm, members_));
    }
    if (alarms_.empty()) Fine("alarm", "no alarm is raised");
    for (const MemberFacts& one : members_) {
      if (!one.status) continue;
      for (const std::string& error : one.status->errors) {
        Add(Level::kWarning, "errors", one.name(), error, "");
      }
    }
  }

  void Versions() {
    std::map<std::string, std::vector<std::string>> versions;
    for (const MemberFacts& one : members_) {
      if (one.status) versions[one.status->version].push_back(one.name());
    }
    if (versions.size() == 1)
      Fine("version", absl::StrCat("all serve etcd's API ", versions.begin()->first));
    if (versions.size() < 2) return;
    std::vector<std::string> parts;
    for (const auto& [version, names] : versions) {
      parts.push_back(absl::StrCat(version, ": ", absl::StrJoin(names, ", ")));
    }
    Add(Level::kWarning, "version", "", absl::StrJoin(parts, "; "),
        "Finish the upgrade. Until then, the cluster has only the features of the oldest version.");
  }

  static std::string WhyReadsFail(const MemberFacts& one) {
    if (absl::StrContains(one.health.error, "corrupt cluster"))
      return "The member is out of service because its data is damaged. Its log has the details.";
    if (const auto cause = StallCause(*one.status))
      return absl::StrCat("The member is stalled: ", *cause, ".");
    return "The member cannot reach a leader that has a quorum.";
  }

  void Reads() {
    const size_t before = findings_.size();
    absl::Duration slowest;
    for (const MemberFacts& one : members_) {
      if (!one.status || one.health.endpoint.empty()) continue;
      // Even a healthy learner refuses linearizable reads.
      if (absl::StrContains(one.health.error, "not supported for learner") && !IsStalled(one))
        continue;
      slowest = std::max(slowest, one.health.took);
      if (!one.health.healthy) {
        Add(Level::kFailure, "read", one.name(), "a linearizable read fails: " + one.health.error,
            WhyReadsFail(one));
      } else if (one.health.took > kSlowRead) {
        Add(Level::kWarning, "read", one.name(),
            "a linearizable read took " + HumanDuration(one.health.took),
            "Check the load of the machine, and the network between the members.");
      }
    }
    if (Clean(before)) {
      Fine("read", "linearizable reads take " + HumanDuration(slowest) + " at most");
    }
  }

  void Clocks() {
    const auto known = std::ranges::count_if(
        figures_, [](const auto& one) { return one.clock_ahead.has_value(); });
    if (AddProblems("clock") || known == 0) return;
    Fine("clock",
         absl::StrCat(known, " of ", members_.size(), " clocks agree with this machine's"));
  }

  void Certificates() {
    double first = INFINITY;
    for (const status::MemberFigures& one : figures_) {
      for (const auto& certificate : one.certificates)
        first = std::min(first, certificate.seconds_left);
    }
    if (AddProblems("certificate") || !std::isfinite(first)) return;
    Fine("certificate",
         absl::StrFormat("the first certificate expires in %.0f days", first / 86400));
  }

  void Elections() {
    double most = 0;
    std::string where;
    const char* period = "";
    for (const MemberFacts& one : members_) {
      if (!one.metrics) continue;
      const auto recent = one.metrics->Sum("keelson_recent_leader_changes");
      const double seen =
          recent.value_or(one.metrics->Sum("etcd_server_leader_changes_seen_total").value_or(0));
      if (seen > most) {
        most = seen;
        where = one.name();
        period = recent ? "in the last hour" : "since it started";
      }
    }
    if (most < kManyElections) return;
    Add(Level::kWarning, "elections", where,
        absl::StrFormat("it has seen %.0f changes of the leader %s", most, period),
        "Check for a slow disk, a busy machine or packet loss. A longer --election-timeout may "
        "help.");
  }

  void Shape() {
    size_t voters = 0;
    for (const MemberFacts& one : members_) {
      if (Votes(one)) ++voters;
      if (one.member.is_learner && one.status) {
        Add(Level::kHint, "shape", one.name(), "it is a learner",
            "Run `kvctl member promote` once the learner has caught up.");
      }
    }
    if (voters == 1) {
      Add(Level::kHint, "shape", "", "the store has one voter, and stops if that member fails",
          "Three members survive the loss of one.");
    } else if (voters > 0 && voters % 2 == 0) {
      Add(Level::kHint, "shape", "",
          absl::StrCat(voters, " voters survive no more failures than ", voters - 1),
          "Use an odd number of voters.");
    }
  }

  const Members& members_;
  const std::vector<client::Alarm>& alarms_;
  std::vector<status::MemberFigures> figures_;  // Of the members that respond.
  status::Problems problems_;
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> Diagnose(const std::vector<MemberFacts>& members,
                              const std::vector<client::Alarm>& alarms) {
  return Doctor(members, alarms).Diagnose();
}

}  // namespace keelson::kvctl
