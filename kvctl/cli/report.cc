// How failures are told: what happened, and what to do next.
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "client/keelson/identity.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/http_get.h"
#include "kvctl/cli/limits.h"
#include "kvctl/cli/settings.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::Outcome;

// An error that does not come from the library carries no outcome. It is taken as unknown only if
// its code leaves open whether a request has arrived; a missing file or a failed build does not.
bool MayHaveHappened(const absl::Status& status) {
  if (client::OutcomeOf(status) != Outcome::kUnknown) return false;
  if (status == client::WithOutcome(status, Outcome::kUnknown)) return true;
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsCancelled(status) || absl::IsUnknown(status) || absl::IsInternal(status);
}

ExitCode CodeFor(const absl::Status& status) {
  if (MayHaveHappened(status)) return kUnknown;
  const absl::string_view text = status.message();
  if (absl::EndsWith(text, "user name not found") || absl::EndsWith(text, "role name not found")) {
    return kNotFound;
  }
  switch (status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
      return kUnavailable;
    case absl::StatusCode::kNotFound:
      return kNotFound;
    default:
      return kFailed;
  }
}

std::string AdviceOnUsers(absl::string_view text) {
  if (absl::StrContains(text, "root user does not exist")) {
    return "Create that user first, and then enable authentication:\n  kvctl user add root\n  "
           "kvctl auth "
           "enable";
  }
  if (absl::EndsWith(text, "user name is empty")) {
    return "Authentication is enabled. Log in with --user NAME, or KVCTL_USER and "
           "KVCTL_PASSWORD.";
  }
  if (absl::EndsWith(text, "invalid user ID or password")) {
    return "If the password is lost, root can set a new one: kvctl --user root user passwd NAME";
  }
  if (absl::StrContains(text, "etcdserver: permission denied")) {
    return "`kvctl auth can-i` checks a permission. An admin grants one with `kvctl role "
           "grant-permission`, or with `kvctl role grant-app` for an application. Compaction, "
           "snapshots, and changes of members or users need the role root.";
  }
  if (absl::StrContains(text, "permission is not granted to the role")) {
    return "Name the range as it was granted: `kvctl role get ROLE` shows them.";
  }
  if (absl::StrContains(text, "unknown method AuthStatus")) {
    return "This command needs etcd 3.5 or later.";
  }
  return "";
}

constexpr char kLoginNeedsMajority[] =
    "A login with a password needs a majority of the members, and a client certificate does not. "
    "`kvctl endpoint status` shows which members respond.";

constexpr char kUnknownCa[] =
    "The member's certificate comes from an unknown CA. Pass that CA with --cacert FILE, or run "
    "`kvctl login` with a token if the cluster has its own CA.";

// These are OpenSSL's texts for a chain without its root, and with it.
bool IsUnknownCa(absl::string_view text) {
  return absl::StrContains(text, "unable to get local issuer certificate") ||
         absl::StrContains(text, "self-signed certificate");
}

// Whether the failure concerns a host or its agent, and not the store.
bool IsAboutHost(absl::string_view text) {
  return absl::StrContains(text, "the agent of ") || absl::StrContains(text, " is lost") ||
         absl::StrContains(text, "no live host") ||
         absl::EndsWith(text, " did not respond in time");
}

std::string AdviceOnUnknownOutcome(absl::string_view text) {
  if (absl::StrContains(text, "`kvctl ")) return "";  // The message names its own next step.
  if (absl::StrContains(text, "can't be reached: failed to connect to all addresses")) {
    return "The agent did not receive this request; any earlier steps of the command remain in "
           "effect. `kvctl node ls` shows the hosts' status.";
  }
  if (absl::StartsWith(text, "no quorum of the store responds")) {
    return "Only the wait has failed. A stored change continues once the quorum returns; `kvctl "
           "doctor` shows which members respond.";
  }
  if (IsAboutHost(text)) {
    return "The host may have received the request. Check `kvctl node ls` and `kvctl ps` before "
           "you repeat a change.";
  }
  return "The write may have happened, or may happen yet: read before you try it again.";
}

// Names only the flags that the failed command has, and does not use already.
std::string AdviceOnUnavailable(absl::string_view text, const ParsedFlags& flags) {
  if (absl::StrContains(text, "`kvctl ")) return "";
  std::string advice = "`kvctl doctor` shows which members and hosts respond, and how to recover.";
  if (flags.Has("serializable") && !flags.IsOn("serializable") && !flags.IsOn("stale-ok"))
    advice += " Without a quorum, --serializable reads from one member, which may be stale.";
  return advice;
}

std::string Advice(const absl::Status& status, const ParsedFlags& flags) {
  const absl::string_view text = status.message();
  if (absl::StrContains(text, "leader transfer took too long")) {
    return "`kvctl endpoint status --cluster` shows the leader, and whether the target responds "
           "and has caught up.";
  }
  if (absl::StrContains(text, "bad leader transferee")) {
    return "A learner cannot become the leader. `kvctl member list` marks the learners.";
  }
  if (absl::StrContains(text, "the cluster has no scheduler")) {
    return "Stored changes take effect once a manager runs. `kvctl node ls` lists the hosts, and "
           "`kvagent --help` explains how one joins.";
  }
  if (MayHaveHappened(status)) return AdviceOnUnknownOutcome(text);
  if (IsAboutHost(text) && !absl::StrContains(text, "`kvctl "))
    return "`kvctl node ls` shows the hosts' status.";
  if (absl::StrContains(text, "no member could be reached")) {
    if (IsUnknownCa(text)) return kUnknownCa;
    return "Check that the cluster runs at this address. --endpoints, KVCTL_ENDPOINTS or your "
           "profile can name other members.";
  }
  if (absl::StrContains(text, "unhealthy cluster")) {
    return "A voter is down or was just started: `kvctl endpoint status --cluster` shows which. "
           "Remove a lost member before you add another one, or add the new one with --learner.";
  }
  if (absl::StrContains(text, "no login at ")) return kLoginNeedsMajority;
  if (absl::StrContains(text, "no leader") || absl::IsDeadlineExceeded(status) ||
      absl::IsUnavailable(status)) {
    return AdviceOnUnavailable(text, flags);
  }
  if (absl::StrContains(text, "has been compacted")) {
    return "The store no longer has that history. Ask for a later moment; a continuous backup may "
           "still have it (`kvd snapshot restore --at`).";
  }
  if (absl::StrContains(text, "is a future revision")) {
    return "The store has not reached that revision: `kvctl get KEY -o fields` shows its revision.";
  }
  if (absl::StrContains(text, "ms old, asked for at most")) {
    return "Without a quorum, no member has newer data. --stale-ok accepts any age, and prints it.";
  }
  if (absl::StrContains(text, "member not found")) {
    return "`kvctl member list` lists the members.";
  }
  if (absl::StrContains(text, "not enough started members")) {
    return "The running members would lose the quorum. Start the members that were added "
           "(`kvctl member list` shows them as unstarted), or remove them.";
  }
  if (absl::StrContains(text, "in sync with leader")) {
    return "The learner has not caught up yet, or is not running. Try again in a moment.";
  }
  if (absl::StrContains(text, "unknown service keelson.v1.Authority")) {
    return "This cluster does not issue certificates to users and hosts. Its members need `kvd "
           "--cluster-secret-file` for that (docs/security/tls.md).";
  }
  if (absl::StrContains(text, "lease not found")) {
    return "The lease has expired or was revoked; `kvctl lease list` shows the active leases.";
  }
  return AdviceOnUsers(text);
}

constexpr absl::Duration kPatience = absl::Seconds(1);
// Without a CA of its own, a client first parses the system's, which can take a busy machine
// seconds.
constexpr absl::Duration kTimeoutWithSystemCas = absl::Seconds(5);

bool UsesSystemCas(const Invocation& invocation) {
  return !invocation.endpoints().empty() &&
         invocation.endpoints().front().starts_with("https://") &&
         IdentityOf(invocation.flags()).empty() && invocation.flags().String("cacert").empty();
}

// Whether who answers belongs to a cluster that is its own certificate authority. It need not be
// true: it is only advice.
bool HasOwnAuthority(const std::string& endpoint) {
  const auto client = client::Client::Create(
      {.endpoints = {endpoint}, .timeout = kTimeoutWithSystemCas, .tls = {.skip_verify = true}});
  return client.ok() && (*client)->authority().Trust().ok();
}

std::string WithoutScheme(const std::string& endpoint) {
  const size_t at = endpoint.find("://");
  return at == std::string::npos ? endpoint : endpoint.substr(at + 3);
}

// After the key of the cluster's authority was replaced the old certificate is refused.
std::string RenewedNow(const Invocation& invocation) {
  const std::string directory = IdentityOf(invocation.flags());
  if (directory.empty()) return "";
  const auto renewed = client::RenewIdentity(directory, invocation.endpoints(), {.early = true});
  return renewed.ok()
             ? "The certificate is renewed now. Run the command again."
             : absl::StrCat("The certificate could not be renewed: ", renewed.status().message());
}

// A member that still had a leader when the request arrived lets it time out, without a reason.
bool RespondingMembersLackLeader(const Invocation& invocation) {
  std::vector<client::Future<client::MemberStatus>> calls;
  calls.reserve(invocation.endpoints().size());
  for (const std::string& endpoint : invocation.endpoints())
    calls.push_back(
        invocation.client().maintenance().StatusAsync(endpoint, {.timeout = kPatience}));
  bool responds = false;
  bool has_leader = false;
  for (auto& call : calls) {
    const auto status = std::move(call).Get();
    responds |= status.ok();
    has_leader |= status.ok() && status->leader != 0;
  }
  return responds && !has_leader;
}

// Why no TLS connection was made to `endpoint`, and what to do.
std::string TlsAdvice(const Invocation& invocation, const std::string& endpoint,
                      const std::string& why) {
  const std::string address = WithoutScheme(endpoint);
  if (absl::StrContains(why, "wrong version number") ||
      absl::StrContains(why, "packet length too long")) {
    return absl::StrCat(address, " speaks no TLS: write http://", address);
  }
  // The one who vouches for the members may be newer than the identity.
  if (!IdentityOf(invocation.flags()).empty()) {
    return absl::StrCat(why, "\n", RenewedNow(invocation));
  }
  const bool knows_nobody = invocation.flags().String("cacert").empty();
  if (!knows_nobody || !HasOwnAuthority(absl::StrCat("https://", address))) {
    return IsUnknownCa(why) ? absl::StrCat(why, "\n", kUnknownCa) : why;
  }
  return absl::StrCat(address,
                      " belongs to a cluster with its own CA: run `kvctl login` with a token");
}

// gRPC keeps to itself why a connection could not be secured; a request over HTTP tells.
std::string TlsTrouble(const Invocation& invocation) {
  if (invocation.endpoints().empty()) return "";
  const std::string& endpoint = invocation.endpoints().front();
  const absl::Duration timeout = UsesSystemCas(invocation) ? kTimeoutWithSystemCas : kPatience;
  const auto answer = HttpGet(endpoint, "/version", timeout, TlsOf(invocation.flags()));
  if (!answer.ok()) {
    const std::string why(answer.status().message());
    return absl::StrContains(why, " over TLS: ") ? TlsAdvice(invocation, endpoint, why) : "";
  }
  if (!absl::StrContains(answer->body, "HTTP request to an HTTPS server")) return "";
  const std::string address = WithoutScheme(endpoint);
  return HasOwnAuthority(absl::StrCat("https://", address))
             ? absl::StrCat(
                   address,
                   " speaks TLS, and its cluster has its own CA: run `kvctl login` with a token")
             : absl::StrCat(address,
                            " speaks TLS: write https://, and pass its CA with --cacert FILE");
}

}  // namespace

ExitCode Invocation::Report(const absl::Status& status) const {
  err() << "kvctl: " << PlainFailure(std::string(status.message())) << "\n";
  const absl::string_view text = status.message();
  // gRPC does not tell a timeout during the handshake from one after the request was sent.
  const bool may_be_tls = absl::StrContains(text, "no member could be reached") ||
                          (absl::StrContains(text, "no answer from ") && !MayHaveHappened(status) &&
                           UsesSystemCas(*this));
  std::string advice = may_be_tls ? TlsTrouble(*this) : "";
  if (absl::StrContains(text, "certificates of the former one are refused")) {
    advice = RenewedNow(*this);
  }
  const auto limit = ExplainLimit(status, client(), endpoints());
  if (limit) err() << *limit << "\n";
  if (advice.empty() && absl::StrContains(text, "no answer from ") &&
      RespondingMembersLackLeader(*this))
    err() << "No member that responds has a leader, so the store seems to have no quorum.\n";
  if (advice.empty()) advice = Advice(status, flags());
  if (!advice.empty()) err() << EscapeMessage(advice) << "\n";
  const auto& variables = environment().variables;
  const bool chose_none = !flags().Given("endpoints") && variables.count("KVCTL_ENDPOINTS") == 0;
  if (chose_none && variables.count("ETCDCTL_ENDPOINTS") > 0) {
    err() << "ETCDCTL_ENDPOINTS is not read: export KVCTL_ENDPOINTS=\"$ETCDCTL_ENDPOINTS\"\n";
  }
  return is_compose() ? kFailed : CodeFor(status);
}

ExitCode Invocation::Misused(const std::string& what) const {
  err() << "kvctl: " << EscapeMessage(what) << "\n";
  return is_compose() ? kFailed : kUsage;
}

}  // namespace keelson::kvctl
