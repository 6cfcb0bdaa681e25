#include "server/api/write.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "proto/keelson/entry.pb.h"
#include "server/access/judge.h"
#include "server/access/mutants.h"
#include "server/api/write_turn.h"
#include "server/apply/errors.h"
#include "server/apply/request_id.h"
#include "server/watch/wire.h"

namespace keelson::server {
namespace {

constexpr std::array<std::string_view, 6> kNamed = {
    "/etcdserverpb.KV/Put",     "/etcdserverpb.KV/DeleteRange",   "/etcdserverpb.KV/Txn",
    "/etcdserverpb.KV/Compact", "/etcdserverpb.Lease/LeaseGrant", "/etcdserverpb.Lease/LeaseRevoke",
};

std::string_view OutcomeOf(ApplyResult::Named named) {
  switch (named) {
    case ApplyResult::Named::kFirst:
      return "first";
    case ApplyResult::Named::kRepeated:
      return kRepeatedOutcome;
    case ApplyResult::Named::kTooOld:
      return "too-old";
    case ApplyResult::Named::kNone:
      break;
  }
  return {};
}

// Only what the log has decided tells of the name.
void TellOutcome(const Node& node, Call& call, const ApplyResult& result) {
  const std::string_view outcome = OutcomeOf(result.named);
  if (outcome.empty()) return;
  call.AddMetadata(kRequestOutcomeKey, outcome);
  call.AddMetadata("keelson-request-position", absl::StrCat(node.request_position()));
}

ApplyResult Refused(const absl::Status& status) {
  ApplyResult result;
  result.status = status;
  return result;
}

// Only for the mutant.
absl::Status JudgeNow(Node& node, const Caller& caller, WriteKind kind, std::string_view request) {
  std::string entry;
  wire::AppendBytes(static_cast<uint32_t>(kind), request, &entry);
  v1::LogEntry decoded;
  if (!decoded.ParseFromString(entry)) return Undecodable();
  return Judge(node.access(), caller).May(decoded);
}

}  // namespace

bool TakesRequestId(std::string_view method) {
  return std::find(kNamed.begin(), kNamed.end(), method) != kNamed.end();
}

absl::Status CheckSpace(Node& node, int64_t cost) {
  return node.HasSpaceFor(cost) ? absl::OkStatus() : errors::NoSpace();
}

absl::Status CheckUnreadResponses(const CallContext& context, const ApplyResult& result) {
  if (context.account == nullptr || !context.account->HasTooManyResponses())
    return absl::OkStatus();
  constexpr size_t kBytesOfAnError = 512;  // Dropping a smaller response would save nothing.
  if (!result.body && (!result.response || result.response->ByteSizeLong() < kBytesOfAnError))
    return absl::OkStatus();
  return absl::UnavailableError(
      "keelson: the write was applied, but its response was dropped because the client has not "
      "read earlier responses");
}

void ProposeFor(Node& node, const std::shared_ptr<Call>& call, WriteKind kind,
                std::string_view request, std::string_view asked, Node::WriteDone done,
                const absl::Status& refusal, size_t operations) {
  absl::StatusOr<Caller> caller = node.callers().Recognise(call->context());
  if (!caller.ok()) return done(Refused(caller.status()));
  if (kMutantRightsJudgedEarly) {
    const absl::Status judged = JudgeNow(node, *caller, kind, request);
    if (!judged.ok()) return done(Refused(judged));
  }
  const auto name = call->context().Find(kRequestIdKey);
  if (!name.has_value()) {
    if (!refusal.ok()) return done(Refused(refusal));
    return WriteInTurn(
        node, call->context().account, request, operations, std::move(done),
        [&node, kind, caller = *std::move(caller)](std::string_view bytes,
                                                   Node::WriteDone applied) {
          node.WriteFor(caller, nullptr, kind, bytes, std::move(applied));
        },
        call);
  }
  absl::StatusOr<RequestId> id = ParseRequestId(*name);
  if (!id.ok()) return Answer(*call, id.status());
  id->digest = RequestDigest(static_cast<uint32_t>(kind), asked);
  auto answer = [&node, call, kind, id = *id, done = std::move(done)](ApplyResult result) {
    if (result.named == ApplyResult::Named::kNone && absl::IsResourceExhausted(result.status)) {
      // Refused before the log, which says nothing of an earlier try.
      if (auto known = node.RecordedAnswer(kind, id)) result = *std::move(known);
    }
    // Without an outcome, the client repeats the write and gets the recorded response.
    if (auto dropped = CheckUnreadResponses(call->context(), result);
        result.status.ok() && !dropped.ok())
      return done(Refused(dropped));
    TellOutcome(node, *call, result);
    done(std::move(result));
  };
  if (!refusal.ok()) return answer(Refused(refusal));
  WriteInTurn(
      node, call->context().account, request, operations, std::move(answer),
      [&node, kind, caller = *std::move(caller), id = *std::move(id)](std::string_view bytes,
                                                                      Node::WriteDone applied) {
        node.WriteFor(caller, &id, kind, bytes, std::move(applied));
      },
      call);
}

}  // namespace keelson::server
