#include "server/zookeeper/audit.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/budget/budget.h"
#include "server/znodes/operation.h"

namespace keelson::server::zookeeper {
namespace {

absl::Status StatusOfOutcome(std::optional<Error> outcome) {
  if (!outcome) return absl::CancelledError("the connection has closed");
  if (outcome == Error::kOk) return absl::OkStatus();
  const std::string text = absl::StrCat("ZooKeeper error ", static_cast<int32_t>(*outcome));
  if (outcome == Error::kNoAuth) return absl::PermissionDeniedError(text);
  if (outcome == Error::kAuthFailed || outcome == Error::kSaslRequired) {
    return absl::UnauthenticatedError(text);
  }
  return outcome == Error::kNoNode ? absl::NotFoundError(text)
                                   : absl::FailedPreconditionError(text);
}

bool IsLogin(OpCode opcode) { return opcode == OpCode::kAuth || opcode == OpCode::kSasl; }

// The body of a login has a secret where other requests have their path.
std::vector<std::string_view> PathsOf(const Request& request) {
  std::vector<std::string_view> paths;
  JuteReader in(request.body);
  if (IsWrite(request.opcode)) {
    const auto operations = ParseWrite(request.opcode, request.body);
    for (size_t i = 0; operations && i < operations->size(); ++i)
      paths.push_back((*operations)[i].path);
  } else if (request.opcode == OpCode::kMultiRead) {
    for (; ReadMultiHeader(in); in.Bool()) paths.push_back(in.String());
  } else if (!IsLogin(request.opcode) && NameOf(request.opcode) != "setWatches") {
    if (const std::string_view path = in.String(); !path.empty()) paths.push_back(path);
  }
  return paths;
}

}  // namespace

void AuditRequest(const AuditHook& hook, const Request& request, std::optional<Error> outcome,
                  std::string_view peer, const Ids& ids) {
  if (!hook || request.opcode == OpCode::kPing || NameOf(request.opcode).empty()) return;
  const std::string method = std::string("zookeeper/").append(NameOf(request.opcode));
  AuditedCall call{
      .method = method, .peer = peer, .keys = PathsOf(request), .status = StatusOfOutcome(outcome)};
  call.changes =
      IsWrite(request.opcode) || IsLogin(request.opcode) || request.opcode == OpCode::kAddWatch;
  if (const v1::ZooKeeperId* const id = FirstProvenId(ids)) {
    call.who = UserOf(*id);
    call.proof = id->scheme();
  }
  hook(call);
}

void CountTraffic(const AccountPtr& account, const Request& request, size_t response_bytes,
                  const Ids& ids) {
  Traffic* const traffic = MeasuredTraffic(account);
  if (traffic == nullptr || NameOf(request.opcode).empty()) return;
  const std::vector<std::string_view> paths = PathsOf(request);
  const v1::ZooKeeperId* const id = FirstProvenId(ids);
  traffic->AddRequest(account, id != nullptr ? UserOf(*id) : "", paths.empty() ? "" : paths[0],
                      request.body.size() + response_bytes);
}

}  // namespace keelson::server::zookeeper
