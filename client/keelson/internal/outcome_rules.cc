#include "client/keelson/internal/outcome_rules.h"

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

namespace keelson::client::internal {
namespace {

// Answers with these codes are given before a write is proposed, so it cannot have happened.
bool IsRefusal(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kUnimplemented:
    case absl::StatusCode::kDataLoss:
      return true;
    default:
      return false;
  }
}

// Refusals that go out with a code that could mean anything, so that only the text tells: etcd maps
// some to Unknown or Unavailable, and ResourceExhausted is also what a client makes up for an
// answer too large for it.
bool IsRefusalText(absl::string_view text) {
  return text == "etcdserver: no leader" || text == "etcdserver: too many requests" ||
         text == "etcdserver: mvcc: database space exceeded" ||
         absl::StartsWith(text, "grpc: received message larger than max") ||
         absl::StartsWith(text, "the ranges of this write hold more than ") ||
         text == "raft proposal dropped" ||
         text == "etcdserver: re-configuration failed due to not enough started members" ||
         text == "etcdserver: unhealthy cluster" || absl::StartsWith(text, "auth: ");
}

// Of a named write that was applied before, whose answer is not known any more. There is no failure
// that counts as done.
bool IsAnswerLost(const absl::Status& status) {
  return status.code() == absl::StatusCode::kAlreadyExists &&
         absl::StartsWith(status.message(), "keelson: the request was applied before");
}

bool NeverLeft(const CallEnd& end) {
  return end.reach == Reach::kNotSent || end.reach == Reach::kHeldBack;
}

// A member of a cluster that has just started, or of one where not all members are up to date yet,
// takes no users and roles.
bool IsTooEarlyForUsers(const absl::Status& status) {
  return absl::StartsWith(status.message(), "keelson: users and roles are taken once ");
}

bool IsLearner(const absl::Status& status) {
  return status.code() == absl::StatusCode::kFailedPrecondition &&
         status.message() == "etcdserver: rpc not supported for learner";
}

// The member is out of service, or has met damage in its store. Other members are not affected.
bool IsDamagedMember(const CallEnd& end) {
  return end.reach == Reach::kAnswered && absl::IsDataLoss(end.status);
}

}  // namespace

bool IsOutOfSpace(const CallEnd& end) {
  return end.reach == Reach::kAnswered &&
         end.status.message() == "etcdserver: mvcc: database space exceeded";
}

// etcd 3.4 to 3.7:
// - quotaApplierV3 applies a put, a transaction or the grant of a lease although the quota of the
//   member is used up, and then answers with this error.
// - A member that is not the leader sends a promotion to it again if it got no answer. The second
//   request finds a voter.
bool IsLateRefusal(const CallEnd& end) {
  const absl::string_view text = end.status.message();
  return IsOutOfSpace(end) ||
         (end.reach == Reach::kAnswered && text == "etcdserver: can only promote a learner member");
}

Outcome Judge(Effect effect, const CallEnd& end, Server server) {
  if (end.status.ok()) return Outcome::kDone;
  if (effect == Effect::kReads || NeverLeft(end)) return Outcome::kFailed;
  if (end.reach == Reach::kSent || IsAnswerLost(end.status)) return Outcome::kUnknown;
  if (IsLateRefusal(end) && server != Server::kKeelson) return Outcome::kUnknown;
  const bool refused = IsRefusal(end.status.code()) || IsRefusalText(end.status.message()) ||
                       IsTooEarlyForUsers(end.status) || IsNotPrimary(end.status);
  return refused ? Outcome::kFailed : Outcome::kUnknown;
}

bool IsFinal(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
         absl::IsUnauthenticated(status) || absl::IsUnimplemented(status);
}

bool IsNotPrimary(const absl::Status& status) {
  return absl::StrContains(status.message(), "keelson: this cluster is not the primary");
}

bool IsTooOld(const absl::Status& status) {
  return status.code() == absl::StatusCode::kFailedPrecondition &&
         absl::StartsWith(status.message(), "keelson: what this member has ");
}

bool MayRetry(Effect effect, const CallEnd& end) {
  if (end.status.ok()) return false;
  if (NeverLeft(end) || IsLearner(end.status) || IsTooEarlyForUsers(end.status)) return true;
  if (IsDamagedMember(end) || IsNotPrimary(end.status)) return true;
  if (effect == Effect::kWrites) return false;
  if (IsTooOld(end.status)) return true;
  switch (end.status.code()) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:  // the attempt's time; the call's is looked at apart
      return true;
    case absl::StatusCode::kInternal:
      // The connection broke in the middle of the answer.
      return end.reach == Reach::kSent;
    default:
      return false;
  }
}

bool BlamesEndpoint(const CallEnd& end) {
  if (end.status.ok()) return false;
  if (end.reach != Reach::kAnswered) return end.status.code() != absl::StatusCode::kCancelled;
  return end.status.code() == absl::StatusCode::kUnavailable || IsLearner(end.status) ||
         IsDamagedMember(end);
}

absl::Status StatusOfAttempt(absl::StatusCode code, absl::string_view text) {
  // etcd 3.4 answers so if it notices the attempt's deadline before the client does.
  const bool timed_out = code == absl::StatusCode::kUnknown && text == "context deadline exceeded";
  return absl::Status(timed_out ? absl::StatusCode::kDeadlineExceeded : code, text);
}

}  // namespace keelson::client::internal
