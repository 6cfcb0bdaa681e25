// The steps are remove, add as a learner, and promote. The command keeps no state of its own: the
// member list shows which step is next.
#include "kvctl/members/replace_command.h"

#include <algorithm>
#include <optional>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "base/try.h"
#include "cluster/setup/protocols.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/members/member_names.h"
#include "kvctl/members/shared_flags.h"
#include "kvctl/members/survey.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using MemberList = std::vector<client::Member>;

absl::Status ReplaceRefusal(const std::string& text) {
  return client::WithOutcome(absl::FailedPreconditionError(text), client::Outcome::kFailed);
}

std::string ShellArgument(const std::string& text) {
  const bool plain = std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || std::string_view("-_.,:/=").find(c) != std::string_view::npos;
  });
  return plain ? text : absl::StrCat("'", absl::StrReplaceAll(text, {{"'", "'\\''"}}), "'");
}

std::string UrlsFlag(const std::string& flag, const std::vector<std::string>& urls) {
  return urls.empty() ? ""
                      : absl::StrCat(" --", flag, " ", ShellArgument(absl::StrJoin(urls, ",")));
}

std::vector<std::string> ListenUrlsFor(std::vector<std::string> urls) {
  for (std::string& url : urls) {
    const size_t begin = url.find("://") + 3, end = url.rfind(':');
    if (!url.starts_with("http") || end < begin) continue;
    const std::string host = url.substr(begin, end - begin);
    url.replace(begin, host.size(), ListenHostFor(host));
  }
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

std::string SuccessorCommand(const client::Member& successor, const MemberList& members,
                             const SharedFlags& shared) {
  std::vector<std::string> cluster;
  for (const client::Member& member : members) {
    std::string name = member.id == successor.id ? successor.name : member.name;
    if (name.empty()) name = HexId(member.id);
    for (const std::string& url : member.peer_urls) cluster.push_back(absl::StrCat(name, "=", url));
  }
  std::string line =
      absl::StrCat("kvd --name ", ShellArgument(successor.name),
                   " --initial-cluster-state existing", UrlsFlag("initial-cluster", cluster),
                   UrlsFlag("initial-advertise-peer-urls", successor.peer_urls),
                   UrlsFlag("listen-peer-urls", ListenUrlsFor(successor.peer_urls)),
                   UrlsFlag("advertise-client-urls", successor.client_urls),
                   UrlsFlag("listen-client-urls", ListenUrlsFor(successor.client_urls)));
  bool has_tls = line.find("s://") != std::string::npos;
  for (const auto& [flag, value] : shared.values) {
    absl::StrAppend(&line, " ", ShellArgument(absl::StrCat("--", flag, "=", value)));
    has_tls = has_tls || (flag.ends_with("-urls") && value.find("s://") != std::string::npos);
  }
  // No API reports these flags, and a member without --client-cert-auth would admit every client.
  if (has_tls) {
    line += " ${TLS_FLAGS:?set it to the TLS flags of the other members}";
  }
  return line;
}

void PrintUnknownFlags(const SharedFlags& shared, std::ostream& out) {
  if (shared.unknown.empty()) return;
  out << "Add these flags, which are secret or differ between the other members: --"
      << absl::StrJoin(shared.unknown, ", --") << "\n";
}

class Replacement {
 public:
  explicit Replacement(Invocation& invocation)
      : invocation_(invocation),
        successor_{.name = invocation.arguments()[0],
                   .peer_urls = SplitAddresses(invocation.flags().List("peer-urls")),
                   .client_urls = SplitAddresses(invocation.flags().List("client-urls"))} {}

  absl::Status Run() {
    KEELSON_TRY_VALUE(listed, cluster().List());
    members_ = std::move(listed.members);
    KEELSON_TRY(Plan());
    if (lost_) {
      KEELSON_TRY(Remove());
    }
    if (successor_.id == 0) {
      KEELSON_TRY_VALUE(added, cluster().Add(successor_.peer_urls, {.learner = true}));
      successor_.id = added.member.id;
      members_ = std::move(added.members);
    }
    Print();
    return invocation_.flags().Bool("no-wait") ? absl::OkStatus() : Promote();
  }

 private:
  client::Cluster cluster() const { return invocation_.client().cluster(); }

  absl::Status Plan() {
    const auto member = FindMember(invocation_, successor_.name);
    if (absl::IsNotFound(member.status())) return PlanRest(member.status());
    if (!member.ok()) return member.status();
    if (member->peer_urls.empty()) return PlanRest(ReplaceRefusal("no member has this id"));
    const bool moves = !successor_.peer_urls.empty() && successor_.peer_urls != member->peer_urls;
    if (moves && successor_.client_urls.empty()) {
      return ReplaceRefusal("a member at a new address also needs --client-urls");
    }
    if (!member->name.empty()) successor_.name = member->name;
    if (!moves) successor_.peer_urls = member->peer_urls;
    if (successor_.client_urls.empty()) successor_.client_urls = member->client_urls;
    const std::vector<MemberFacts> survey = Survey(invocation_, {});
    const bool alive = std::any_of(survey.begin(), survey.end(), [&](const MemberFacts& one) {
      return one.member.id == member->id && one.status.has_value();
    });
    if (alive && !invocation_.flags().Bool("force")) {
      if (!member->is_learner || moves) {
        return ReplaceRefusal(absl::StrCat("member ", NameAndId(*member),
                                           " is running; stop it first, or use --force"));
      }
      successor_.id = member->id;
      return absl::OkStatus();
    }
    lost_ = *member;
    return CheckOthers(survey);
  }

  // No member has the name: an earlier run may have removed it, and may have added the successor.
  absl::Status PlanRest(const absl::Status& not_found) {
    size_t voters = 0;
    for (const client::Member& member : members_) {
      voters += member.is_learner ? 0 : 1;
      if (!member.is_learner || !member.name.empty()) continue;
      if (!successor_.peer_urls.empty() && successor_.peer_urls != member.peer_urls) continue;
      successor_.id = member.id;
      successor_.peer_urls = member.peer_urls;
      return absl::OkStatus();
    }
    // With an odd number of voters, the name is more likely mistyped than removed.
    if (voters % 2 == 0 && !successor_.peer_urls.empty()) return absl::OkStatus();
    return ReplaceRefusal(absl::StrCat(
        not_found.message(), ". If an interrupted run has removed it, ",
        voters % 2 == 0 ? "repeat the command with --peer-urls" : "use `kvctl member add`"));
  }

  // Refuses before the removal what would cost the quorum or make the addition fail.
  absl::Status CheckOthers(const std::vector<MemberFacts>& survey) const {
    size_t voters = 0, running = 0;
    for (const MemberFacts& one : survey) {
      if (one.member.id == lost_->id) continue;
      const std::vector<std::string>& urls = one.member.peer_urls;
      const bool collides =
          std::find_first_of(urls.begin(), urls.end(), successor_.peer_urls.begin(),
                             successor_.peer_urls.end()) != urls.end();
      if (collides || one.member.is_learner) {
        return ReplaceRefusal(absl::StrCat(
            "member ", NameAndId(one.member),
            collides ? " has this peer URL" : " is a learner; promote or remove it first"));
      }
      ++voters;
      running += one.status ? 1 : 0;
    }
    if (running > voters / 2) return absl::OkStatus();
    return ReplaceRefusal(absl::StrCat("only ", running, " of the other ", voters,
                                       " voters respond, which is no quorum; start them first"));
  }

  absl::Status Remove() {
    for (const std::string& url : successor_.peer_urls) {
      if (url.find("://") != std::string::npos) continue;
      return ReplaceRefusal(absl::StrCat("the peer URL ", url, " lacks http:// or https://"));
    }
    if (!Agreed(invocation_, absl::StrCat("Remove ", NameAndId(*lost_), " for good?"))) {
      return ReplaceRefusal("nothing was changed");
    }
    invocation_.err() << "Removing " << NameAndId(*lost_) << ". After an interruption, run:\n"
                      << "  kvctl member replace " << ShellArgument(successor_.name)
                      << UrlsFlag("peer-urls", successor_.peer_urls)
                      << UrlsFlag("client-urls", successor_.client_urls) << "\n";
    return cluster().Remove(lost_->id).status();
  }

  void Print() const {
    const SharedFlags shared = SharedFlagsFor(successor_, invocation_);
    const std::string line = SuccessorCommand(successor_, members_, shared);
    if (!shared.is_reported) {
      invocation_.err() << "The other members do not report their flags. Add those that they have, "
                           "such as --data-dir, --enable-v2 and --listen-zookeeper-urls.\n";
    }
    PrintUnknownFlags(shared, invocation_.err());
    invocation_.err() << "Start the new member with an empty data directory"
                      << (successor_.client_urls.empty() ? ", and add its client URLs" : "")
                      << ":\n";
    invocation_.writer().Show({.plain = line + "\n",
                               .json = JsonObject()
                                           .Text("name", successor_.name)
                                           .Text("id", HexId(successor_.id))
                                           .SomeText("removed", lost_ ? HexId(lost_->id) : "")
                                           .Text("command", line)
                                           .Done()});
    invocation_.out().flush();
  }

  // The leader refuses the promotion until the learner has caught up.
  absl::Status Promote() const {
    invocation_.err() << "Waiting for " << successor_.name << " to start and catch up\n";
    for (;; absl::SleepFor(absl::Milliseconds(500))) {
      const auto listed = cluster().List();
      if (absl::IsUnavailable(listed.status()) || absl::IsDeadlineExceeded(listed.status()))
        continue;
      if (!listed.ok()) return listed.status();
      const auto found = std::find_if(listed->members.begin(), listed->members.end(),
                                      [this](const auto& one) { return one.id == successor_.id; });
      if (found == listed->members.end()) return ReplaceRefusal("the new member was removed");
      if (!found->is_learner) break;
      if (found->name.empty()) continue;
      absl::Status status = cluster().Promote(successor_.id).status();
      if (absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status)) return status;
    }
    invocation_.err() << "Member " << NameAndId(successor_) << " has caught up and votes\n";
    return absl::OkStatus();
  }

  Invocation& invocation_;
  client::Member successor_;            // its id is 0 until it is added
  std::optional<client::Member> lost_;  // unset if an earlier run has removed it
  MemberList members_;
};

ExitCode RunMemberReplace(Invocation& invocation) {
  const absl::Status status = Replacement(invocation).Run();
  return status.ok() ? kOk : invocation.Report(status);
}

}  // namespace

void PrintProtocolFlags(const client::Member& added, Invocation& invocation) {
  SharedFlags shared = SharedFlagsFor(added, invocation);
  std::string line;
  for (const auto& [flag, value] : shared.values) {
    if (setup::IsProtocolSetting(flag))
      absl::StrAppend(&line, " ", ShellArgument(absl::StrCat("--", flag, "=", value)));
  }
  if (!line.empty()) {
    invocation.err() << "To serve the protocols of the other members, start " << added.name
                     << " with:\n " << line << "\n";
  }
  std::erase_if(shared.unknown,
                [](const std::string& flag) { return !setup::IsProtocolSetting(flag); });
  PrintUnknownFlags(shared, invocation.err());
}

Command MemberReplaceCommand() {
  return {
      .name = "member replace",
      .arguments = "MEMBER",
      .summary = "Replace a lost member",
      .details =
          R"(Removes the member, adds a learner in its place, and prints the command for the new machine. Then
it waits until the new member has caught up, and lets it vote. Run it again after an interruption.
It refuses a member that is running, and a removal that would cost the quorum. With TLS, set
TLS_FLAGS on the new machine to the flags of the other members, such as --cluster-secret-file.
)",
      .examples = R"(  kvctl member replace m3
  kvctl member replace m3 --peer-urls http://10.0.0.4:2380 --client-urls http://10.0.0.4:2379
)",
      .flags = {{.name = "peer-urls",
                 .kind = FlagSpec::Kind::kList,
                 .value_name = "URLS",
                 .help = "peer URLs of the new member, if its address differs"},
                {.name = "client-urls",
                 .kind = FlagSpec::Kind::kList,
                 .value_name = "URLS",
                 .help = "client URLs of the new member, if its address differs"},
                {.name = "force", .help = "replace a member that is running", .fallback = "false"},
                {.name = "no-wait",
                 .help = "print the command and exit; a later run promotes the member",
                 .fallback = "false"},
                {.name = "yes",
                 .help = "don't ask on a terminal",
                 .fallback = "false",
                 .short_name = "y"}},
      .min_arguments = 1,
      .max_arguments = 1,
      .run = RunMemberReplace};
}

}  // namespace keelson::kvctl
