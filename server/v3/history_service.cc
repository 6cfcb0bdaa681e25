#include "server/v3/history_service.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/point_in_time.h"
#include "base/try.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/history.pb.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/api/methods.h"
#include "server/api/permit.h"
#include "server/api/write.h"
#include "server/apply/errors.h"
#include "server/apply/revert.h"
#include "server/budget/client_runner.h"
#include "server/node/node.h"
#include "server/node/zookeeper_prefix.h"
#include "storage/mvcc/revision_at.h"

namespace keelson::server {
namespace {

constexpr int kMaxStamps = 1000;
// The clocks of a client and of a member may differ by this much.
constexpr int64_t kClockSlackMs = 2000;

std::string MillisText(int64_t time_ms) { return FormatPointInTime(absl::FromUnixMillis(time_ms)); }

// A reader of one key must not learn who has written other keys.
absl::StatusOr<bool> RevisionChangedKey(const storage::ReadView& view, const std::string& key,
                                        int64_t revision) {
  const auto after = view.Get(key, revision);
  if (!after.ok()) return after.status();
  if (*after != nullptr) return (*after)->mod_revision == revision;
  if (revision <= std::max<int64_t>(view.compact_revision(), 1)) return false;
  const auto before = view.Get(key, revision - 1);
  if (!before.ok()) return before.status();
  return *before != nullptr;
}

absl::StatusOr<v1::StampsResponse> ReadStamps(const storage::ReadView& view,
                                              const v1::StampsRequest& request) {
  v1::StampsResponse response;
  for (const int64_t revision : request.revisions()) {
    if (revision < 1) return absl::InvalidArgumentError("a revision must be positive");
    if (revision < view.compact_revision()) continue;
    const absl::StatusOr<bool> changed = RevisionChangedKey(view, request.key(), revision);
    if (!changed.ok()) return changed.status();
    const absl::StatusOr<storage::Stamp> stamp = view.StampOf(revision);
    if (!stamp.ok()) return stamp.status();
    if (!*changed || stamp->time_ms == 0) continue;
    auto* const out = response.add_stamps();
    out->set_revision(revision);
    out->set_time_ms(stamp->time_ms);
    if (stamp->author.empty()) continue;
    out->mutable_author()->set_kind(static_cast<v1::Author::Kind>(stamp->author[0]));
    out->mutable_author()->set_name(stamp->author.substr(1));
  }
  return response;
}

absl::StatusOr<v1::RevisionAtResponse> ReadRevisionAt(const storage::ReadView& view,
                                                      int64_t time_ms, int64_t now_ms) {
  using Outcome = storage::RevisionAtTime::Outcome;
  const int64_t future = now_ms + kClockSlackMs;
  const std::string asked = MillisText(time_ms);
  if (time_ms > std::max(future, view.timeline().time_ms)) {
    return absl::OutOfRangeError(
        absl::StrCat(asked, " is in the future: the member's time is ", MillisText(now_ms)));
  }
  const auto found = storage::FindRevisionAt(view, time_ms);
  if (!found.ok()) return found.status();
  if (found->outcome != Outcome::kFound && found->next_ms == 0) {
    return absl::FailedPreconditionError(
        "the cluster has recorded no times yet: give a revision. It records times once every "
        "member has started with a current kvd");
  }
  if (found->outcome != Outcome::kFound) {
    const bool compacted = found->outcome == Outcome::kCompacted;
    return absl::OutOfRangeError(absl::StrCat(
        compacted ? "the history has been compacted" : "the cluster has recorded no times",
        " before ", MillisText(found->next_ms), ": ", asked, " is too early"));
  }
  if (time_ms <= future && found->next_ms > future) {
    return absl::FailedPreconditionError(absl::StrCat(
        "revision ", found->revision + 1, " has the future time ", MillisText(found->next_ms),
        " because a clock was wrong, so the state at ", asked, " is unknown: give a revision"));
  }
  v1::RevisionAtResponse response;
  response.set_revision(found->revision);
  return response;
}

// Whether the log refuses a revert of `prefix` at once, because of ZooKeeper's tree.
bool ConcernsZooKeeper(Node& node, std::string_view prefix) {
  const bool is_below = prefix.starts_with(zookeeper_keys::kRoot);
  if (!is_below && !zookeeper_keys::kRoot.starts_with(prefix)) return false;
  const storage::ReadViewPtr view = node.View();
  if (is_below && node.options().serves_zookeeper && IsZooKeeperPrefixEmpty(*view)) return true;
  return view->Get(zookeeper_keys::kRootStat).value_or(nullptr) != nullptr;
}

struct RevertPreview {
  std::shared_ptr<const std::string> response;  // serialized
  std::vector<int64_t> leases;
};

template <typename Read>
void AnswerFromLane(Node& node, const Lifetime& owner, std::shared_ptr<Call> call, Read read) {
  ClientRunner runner(node.runner(), call->context().account);
  RunBeside(runner, Runner::Lane::kRead, owner, std::move(read),
            [call = std::move(call)](const auto& response) {
              response.ok() ? Answer(*call, *response) : Answer(*call, response.status());
            });
}

}  // namespace

void HistoryService::AddTo(Methods& methods) {
  methods.AddUnary<v1::StampsRequest>(
      "/keelson.v1.History/Stamps",
      [this](const CallPtr& call, const v1::StampsRequest& request, std::string_view) {
        node_.WhenReadable([this, call, request](const absl::Status& status) {
          status.ok() ? Stamps(call, request) : Answer(*call, status);
        });
      });
  methods.AddUnary<v1::RevisionAtRequest>(
      "/keelson.v1.History/RevisionAt",
      [this](const CallPtr& call, const v1::RevisionAtRequest& request, std::string_view) {
        if (request.serializable()) return RevisionAt(call, request);
        node_.WhenReadable([this, call, request](const absl::Status& status) {
          status.ok() ? RevisionAt(call, request) : Answer(*call, status);
        });
      });
  methods.AddUnary<v1::RevertRequest>("/keelson.v1.History/Revert",
                                      [this](const CallPtr& call, const v1::RevertRequest& request,
                                             std::string_view) { Revert(call, request); });
}

void HistoryService::Stamps(const CallPtr& call, const v1::StampsRequest& request) {
  if (request.key().empty() || request.revisions_size() > kMaxStamps) {
    return Answer(*call, absl::InvalidArgumentError(
                             absl::StrCat("give a key and at most ", kMaxStamps, " revisions")));
  }
  const absl::Status allowed = CheckCaller(node_, call->context(), [&request](const Judge& judge) {
    return judge.MayRead(storage::KeyRange::Single(request.key()));
  });
  if (!allowed.ok()) return Answer(*call, allowed);
  AnswerFromLane(node_, lifetime_, call,
                 [view = node_.View(), request] { return ReadStamps(*view, request); });
}

void HistoryService::RevisionAt(const CallPtr& call, const v1::RevisionAtRequest& request) {
  AnswerFromLane(
      node_, lifetime_, call,
      [view = node_.View(), time_ms = request.time_ms(), now_ms = node_.loop().WallMillis()] {
        return ReadRevisionAt(*view, time_ms, now_ms);
      });
}

void HistoryService::Revert(const CallPtr& call, const v1::RevertRequest& request) {
  if (auto status = ValidateRevert(request); !status.ok()) return Answer(*call, status);
  if (node_.facts().version() < kHistoryVersion) {
    return Answer(*call, absl::FailedPreconditionError(
                             "a revert needs a current kvd on every member: upgrade them first"));
  }
  if (!request.dry_run() && node_.facts().version() >= kV2RevertVersion)
    return Propose(call, request);
  node_.WhenReadable([this, call, request](const absl::Status& status) {
    if (!status.ok()) return Answer(*call, status);
    ConcernsZooKeeper(node_, request.prefix()) ? Propose(call, request) : Preview(call, request);
  });
}

// Reads a view, so that no write waits for it.
void HistoryService::Preview(const CallPtr& call, const v1::RevertRequest& request) {
  v1::LogEntry entry;
  *entry.mutable_revert()->mutable_request() = request;
  if (auto status = CheckCallerMay(node_, call->context(), entry); !status.ok())
    return Answer(*call, status);
  etcdserverpb::ResponseHeader header;
  node_.FillHeader(&header, false);
  // A plan is made in one piece, so it must not hold up the slices on the read lane.
  ClientRunner runner(node_.runner(), call->context().account);
  RunBeside(
      runner, Runner::Lane::kJson, lifetime_,
      [view = node_.View(), version = node_.facts().version(), request,
       header]() -> absl::StatusOr<RevertPreview> {
        v1::RevertResponse response;
        *response.mutable_header() = header;
        KEELSON_TRY_VALUE(leases, PreviewRevert(request, version, *view, &response));
        return RevertPreview{std::make_shared<const std::string>(response.SerializeAsString()),
                             std::move(leases)};
      },
      [this, call, request](absl::StatusOr<RevertPreview> preview) {
        if (!preview.ok()) return Answer(*call, preview.status());
        if (!request.dry_run()) return Propose(call, request);
        WhenLeasesChecked(node_, lifetime_, call, std::move(preview->leases), LeaseUse::kWrite,
                          [call, response = preview->response](const absl::Status& status) {
                            if (status.ok()) call->Send({"", response});
                            call->Finish(status);
                          });
      });
}

void HistoryService::Propose(const CallPtr& call, const v1::RevertRequest& request) {
  v1::Revert revert;
  *revert.mutable_request() = request;
  if (node_.RefusesGrowth()) {
    revert.set_max_db_size(0);
  } else if (node_.options().quota_bytes >= 0) {
    revert.set_max_db_size(node_.options().quota_bytes);
  }
  WriteAndAnswer<v1::RevertResponse>(node_, call, WriteKind::kRevert, revert.SerializeAsString());
}

}  // namespace keelson::server
