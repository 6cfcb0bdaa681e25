#include "client/keelson/recovery.h"

#include "absl/strings/escaping.h"
#include "base/hmac.h"
#include "base/sealed_text.h"
#include "client/keelson/internal/ask.h"
#include "client/keelson/internal/snapshot_fetch.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/backup_targets.h"
#include "proto/keelson/secrets.pb.h"

namespace keelson::client {

absl::Status Recovery::Snapshot(const std::string& endpoint, const Maintenance::SnapshotSink& sink,
                                const CallOptions& call) const {
  const auto address = internal::ParseEndpoint(endpoint, core_->options().tls.wanted());
  if (!address.ok()) return address.status();
  return internal::FetchSnapshot(*core_, *address, sink, call, "etcd");
}

absl::StatusOr<std::string> Recovery::SealedKey(const std::string& name,
                                                const std::string& target) const {
  v1::OpenRequest request;
  request.set_name(name);
  request.set_for_target(target);
  auto key = internal::Await(core_, [&] {
    return internal::Ask<v1::OpenResponse>(
        core_, "/keelson.v1.Secrets/Open", internal::Effect::kReads, request, {},
        [](const auto& response) { return response.sealed_key(); });
  });
  if (!key.ok() || !key->empty()) return key;
  return absl::UnimplementedError("a member does not know backup targets; upgrade kvd on all");
}

absl::StatusOr<std::string> Recovery::OpenSecret(const SealedSecret& secret,
                                                 const std::string& sealed_key,
                                                 const std::string& recovery_key) {
  const auto key =
      OpenText(HmacSha256(recovery_key, backup_targets::kKeyLabel + secret.name), sealed_key);
  auto content = key ? OpenText(*key, secret.content) : std::nullopt;
  if (content) return *std::move(content);
  return absl::DataLossError("the recovery key does not open the secret " + secret.name);
}

absl::Status Recovery::AddUserWithHash(const std::string& user, const std::string& hash) const {
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(user);
  request.set_password(std::string(backup_targets::kPasswordIsHashed));
  request.set_hashedpassword(absl::Base64Escape(hash));
  const auto added = internal::Await(core_, [&] {
    return internal::Ask<etcdserverpb::AuthUserAddResponse>(
        core_, "/etcdserverpb.Auth/UserAdd", internal::Effect::kWrites, request, {},
        [](const auto& response) { return response; });
  });
  return added.status();
}

}  // namespace keelson::client
