#include "kvctl/follow/users.h"

#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace keelson::kvctl::follow {
namespace {

// Ignores the order of all lists, and whether a user has empty options or none.
std::multiset<std::string> FactsOf(const v1::FollowUsers& all) {
  std::multiset<std::string> facts = {all.enabled() ? "on" : "off"};
  for (const authpb::User& user : all.users()) {
    const std::string name = "user " + absl::BytesToHexString(user.name());
    facts.insert(absl::StrCat(name, user.options().no_password() ? "-" : "+", user.password()));
    for (const std::string& role : user.roles()) facts.insert(absl::StrCat(name, ":", role));
  }
  for (const authpb::Role& role : all.roles()) {
    const std::string name = "role " + absl::BytesToHexString(role.name());
    facts.insert(name);
    for (const authpb::Permission& permission : role.keypermission())
      facts.insert(absl::StrCat(name, ":", permission.SerializeAsString()));
  }
  return facts;
}

template <typename Response>
absl::StatusOr<Response> AskAuth(Side& side, const char* method,
                                 const google::protobuf::MessageLite& request) {
  KEELSON_TRY_VALUE(response,
                    side.Call<Response>(absl::StrCat("/etcdserverpb.Auth/", method), request));
  response.clear_header();
  return response;
}

}  // namespace

bool AreEqual(const v1::FollowUsers& a, const v1::FollowUsers& b) {
  return FactsOf(a) == FactsOf(b);
}

// Returns an empty text if there are no users and no roles.
absl::StatusOr<std::string> UserReader::Listing(bool with_details) {
  namespace pb = etcdserverpb;
  KEELSON_TRY_VALUE(
      users, AskAuth<pb::AuthUserListResponse>(side_, "UserList", pb::AuthUserListRequest()));
  KEELSON_TRY_VALUE(
      roles, AskAuth<pb::AuthRoleListResponse>(side_, "RoleList", pb::AuthRoleListRequest()));
  std::string listing = users.SerializeAsString() + roles.SerializeAsString();
  if (!with_details) return listing;
  // A user or a role may be deleted meanwhile, which is a change like any other.
  const auto add = [&listing](const auto& response) {
    if (!response.ok() && IsTransient(response.status())) return response.status();
    absl::StrAppend(&listing, "/", response.ok() ? response->SerializeAsString() : "?");
    return absl::OkStatus();
  };
  for (const std::string& name : users.users()) {
    pb::AuthUserGetRequest request;
    request.set_name(name);
    KEELSON_TRY(add(AskAuth<pb::AuthUserGetResponse>(side_, "UserGet", request)));
  }
  for (const std::string& name : roles.roles()) {
    pb::AuthRoleGetRequest request;
    request.set_role(name);
    KEELSON_TRY(add(AskAuth<pb::AuthRoleGetResponse>(side_, "RoleGet", request)));
  }
  return listing;
}

absl::StatusOr<std::string> UserReader::Fingerprint() {
  if (!is_old_etcd_) {
    const auto status = AskAuth<etcdserverpb::AuthStatusResponse>(
        side_, "AuthStatus", etcdserverpb::AuthStatusRequest());
    if (status.ok()) return absl::StrCat("status ", status->SerializeAsString());
    if (!absl::IsUnimplemented(status.status())) return status.status();
    is_old_etcd_ = true;
  }
  return Listing(/*with_details=*/true);
}

absl::StatusOr<Snapshot> UserReader::FetchSnapshot(const Meanwhile& meanwhile,
                                                   bool shows_progress) {
  if (!side_.is_etcd()) return Snapshot::Fetch(side_, meanwhile, shows_progress);
  KEELSON_TRY_VALUE(fingerprint, Fingerprint());
  // The snapshot must not be older than the fingerprint, and this read makes the member current.
  KEELSON_TRY(side_.ReadStatus().status());
  const absl::Duration begin = side_.world().Now();
  KEELSON_TRY_VALUE(snapshot, Snapshot::Fetch(side_, meanwhile, shows_progress));
  KEELSON_TRY_VALUE(users, snapshot.Users());
  snapshot_took_ = side_.world().Now() - begin;
  users_ = std::move(users);
  fingerprint_ = std::move(fingerprint);
  return snapshot;
}

absl::StatusOr<v1::FollowUsers> UserReader::Read(const Meanwhile& meanwhile, Doubt doubt) {
  if (!side_.is_etcd()) {
    KEELSON_TRY_VALUE(status, side_.ReadStatus(/*with_users=*/true));
    return status.users();
  }
  KEELSON_TRY_VALUE(fingerprint, Fingerprint());
  const bool is_quick = snapshot_took_ < absl::Milliseconds(500);
  const bool doubts =
      is_old_etcd_ && (doubt == Doubt::kAlways || (doubt == Doubt::kIfQuick && is_quick));
  if (fingerprint == fingerprint_ && !doubts) return users_;
  KEELSON_TRY_VALUE(names, Listing(/*with_details=*/false));
  if (names.empty()) {
    users_.Clear();
    fingerprint_ = std::move(fingerprint);
  } else {
    KEELSON_TRY(FetchSnapshot(meanwhile, /*shows_progress=*/false).status());
  }
  return users_;
}

}  // namespace keelson::kvctl::follow
