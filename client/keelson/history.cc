#include "client/keelson/history.h"

#include "client/keelson/internal/ask.h"
#include "proto/keelson/history.pb.h"

namespace keelson::client {
namespace {

template <typename Response>
absl::StatusOr<Response> CallHistory(const std::shared_ptr<internal::Core>& core,
                                     const char* method, internal::Effect effect,
                                     const google::protobuf::MessageLite& request,
                                     const CallOptions& call) {
  absl::StatusOr<Response> result = internal::Await(core, [&] {
    return internal::Ask<Response>(core, std::string("/keelson.v1.History/") + method, effect,
                                   request, call,
                                   [](Response& response) { return std::move(response); });
  });
  if (!absl::IsUnimplemented(result.status())) return result;
  return WithOutcome(absl::UnimplementedError("the server keeps no times of revisions and cannot "
                                              "revert: this needs a current kvd on every member"),
                     Outcome::kFailed);
}

}  // namespace

absl::StatusOr<std::map<int64_t, Stamp>> History::Stamps(const std::string& key,
                                                         const std::vector<int64_t>& revisions,
                                                         const CallOptions& call) const {
  constexpr int kPerCall = 250;
  std::map<int64_t, Stamp> stamps;
  for (auto next = revisions.begin(); next != revisions.end();) {
    v1::StampsRequest request;
    request.set_key(key);
    while (next != revisions.end() && request.revisions_size() < kPerCall) {
      request.add_revisions(*next++);
    }
    const auto response =
        CallHistory<v1::StampsResponse>(core_, "Stamps", internal::Effect::kReads, request, call);
    if (!response.ok()) return response.status();
    for (const auto& stamp : response->stamps()) {
      stamps[stamp.revision()] = {.time = absl::FromUnixMillis(stamp.time_ms()),
                                  .author = static_cast<Stamp::Author>(stamp.author().kind()),
                                  .name = stamp.author().name()};
    }
  }
  return stamps;
}

absl::StatusOr<int64_t> History::RevisionAt(absl::Time time, bool serializable,
                                            const CallOptions& call) const {
  v1::RevisionAtRequest request;
  request.set_time_ms(absl::ToUnixMillis(time));
  request.set_serializable(serializable);
  const auto response = CallHistory<v1::RevisionAtResponse>(
      core_, "RevisionAt", internal::Effect::kReads, request, call);
  if (!response.ok()) return response.status();
  return response->revision();
}

absl::StatusOr<RevertResult> History::Revert(const std::string& prefix, int64_t revision,
                                             const RevertOptions& options,
                                             const CallOptions& call) const {
  v1::RevertRequest request;
  request.set_prefix(prefix);
  request.set_revision(revision);
  request.set_dry_run(options.dry_run);
  request.set_ended_leases(static_cast<v1::RevertRequest::EndedLeases>(options.ended_leases));
  request.set_if_unchanged_since(options.if_unchanged_since);
  const auto effect = options.dry_run ? internal::Effect::kReads : internal::Effect::kWrites;
  const auto response = CallHistory<v1::RevertResponse>(core_, "Revert", effect, request, call);
  if (!response.ok()) return response.status();
  RevertResult result{.revision = response->header().revision(),
                      .previous_revision = response->previous_revision(),
                      .refused = response->refused()};
  for (const auto& change : response->changes()) {
    result.changes.push_back({.key = change.key(),
                              .action = static_cast<RevertResult::Change::Action>(change.action()),
                              .ended_lease = change.ended_lease()});
  }
  return result;
}

}  // namespace keelson::client
