#include "client/keelson/identity.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/bounded_read.h"
#include "base/files.h"
#include "client/keelson/authority.h"
#include "client/keelson/client.h"
#include "client/keelson/internal/ask.h"
#include "client/keelson/internal/identity_files.h"
#include "client/keelson/internal/make_core.h"
#include "client/keelson/outcome.h"
#include "proto/keelson/authority.pb.h"

namespace keelson::client {
namespace {

std::string KeyFile(const std::string& directory) { return directory + "/key.pem"; }
std::string NextKeyFile(const std::string& directory) { return directory + "/next-key.pem"; }
std::string CertFile(const std::string& directory) { return directory + "/cert.pem"; }
std::string TrustFile(const std::string& directory) { return directory + "/ca.pem"; }

absl::Duration GapTo(absl::Time theirs) {
  const absl::Duration ahead = absl::Now() - theirs;
  return absl::AbsDuration(ahead) < absl::Minutes(1) ? absl::ZeroDuration() : ahead;
}

std::string GapText(absl::Duration ahead) {
  if (ahead == absl::ZeroDuration()) return "";
  return absl::StrCat("; this machine's clock is ",
                      absl::FormatDuration(absl::Trunc(absl::AbsDuration(ahead), absl::Minutes(1))),
                      ahead > absl::ZeroDuration() ? " ahead of" : " behind",
                      " the members', so valid certificates are refused: correct the clock");
}

absl::StatusOr<std::unique_ptr<Client>> Connect(const std::vector<std::string>& endpoints,
                                                absl::Duration timeout, const TlsOptions& tls) {
  return Client::Create({.endpoints = endpoints, .timeout = timeout, .tls = tls});
}

// What anybody who answers says, unproved.
absl::StatusOr<ClaimedAuthorities> AskWhoTheyBelieve(const std::vector<std::string>& endpoints,
                                                     absl::Duration timeout) {
  auto client = Connect(endpoints, timeout, {.skip_verify = true});
  if (!client.ok()) return client.status();
  return (*client)->authority().Trust();
}

// A failure on this machine: the cluster has not changed.
absl::Status Here(const absl::Status& status) {
  return status.ok() ? status : WithOutcome(status, Outcome::kFailed);
}

absl::Status With(const absl::Status& status, const std::string& more) {
  absl::Status longer(status.code(), absl::StrCat(status.message(), more));
  return status.ok() ? longer : WithOutcome(longer, OutcomeOf(status));
}

absl::Status Save(const std::string& directory, const std::string& authorities,
                  const std::string& certificate) {
  absl::Status status = internal::ReplaceKeepingAccess(TrustFile(directory), authorities);
  if (status.ok()) status = internal::ReplaceKeepingAccess(CertFile(directory), certificate);
  return Here(status);
}

absl::StatusOr<Identity> Loaded(const std::string& directory, absl::Time now_there) {
  auto identity = LoadIdentity(directory);
  if (identity.ok()) identity->clock_ahead = GapTo(now_there);
  return identity;
}

// The key is kept before the cluster hears of it: if the answer is lost, whoever asks again by the
// same key is the same.
absl::StatusOr<std::string> KeyToJoinWith(const std::string& directory) {
  const std::string path = NextKeyFile(directory);
  auto kept = ReadInputFile(path);
  if (kept.ok() && internal::CertificateRequest(*kept).ok()) return kept;
  std::string key = internal::NewPrivateKey();
  if (const auto status = WriteFileAtomically(path, key); !status.ok()) return status;
  return key;
}

absl::StatusOr<v1::IdentityResponse> AskToJoin(const JoinOptions& options, const std::string& key,
                                               const std::string& trust_file) {
  const auto core = internal::MakeCore(
      {.endpoints = options.endpoints,
       .timeout = options.timeout,
       .tls = {.ca_file = trust_file, .server_name = internal::kMemberServerName}});
  if (!core.ok()) return core.status();
  const Client client(*core);  // ends what the core has begun
  v1::JoinRequest request;
  request.set_token(options.token);
  request.set_name(options.name);
  request.set_request(*internal::CertificateRequest(key));
  request.set_only_new(options.only_new);
  return internal::Await(*core, [&] {
    return internal::Ask<v1::IdentityResponse>(
        *core, "/keelson.v1.Authority/Join", internal::Effect::kWrites, request, {},
        [](const v1::IdentityResponse& response) { return response; });
  });
}

// Through a connection to members of `authority` alone.
absl::StatusOr<v1::IdentityResponse> AskToJoinBelieving(const JoinOptions& options,
                                                        const std::string& key,
                                                        const std::string& authority) {
  const std::string joining = options.directory + "/joining.pem";
  const absl::Status status = WriteFileAtomically(joining, authority);
  if (!status.ok()) return Here(status);
  auto issued = AskToJoin(options, key, joining);
  std::remove(joining.c_str());
  return issued;
}

// The authority may have been replaced more often than a handshake tells of, or its secret. Adds
// those that the ones known so far vouch for; returns whether there are any.
bool LearnNewAuthorities(const std::string& trust_file, const ClaimedAuthorities& claimed) {
  const auto known = ReadInputFile(trust_file);
  if (!known.ok()) return false;
  const std::string found = internal::NewlyVouchedFor(*known, claimed.certificates);
  return !found.empty() && internal::ReplaceKeepingAccess(trust_file, *known + found).ok();
}

absl::StatusOr<IssuedCertificate> AskForNext(const Identity& identity,
                                             const std::vector<std::string>& endpoints,
                                             absl::Duration timeout, const std::string& request) {
  // Without the old certificate, which may have ended: nobody would be let in with it.
  const TlsOptions tls = {.ca_file = identity.tls.ca_file,
                          .server_name = internal::kMemberServerName};
  const auto ask = [&]() -> absl::StatusOr<IssuedCertificate> {
    const auto client = Connect(endpoints, timeout, tls);
    if (!client.ok()) return client.status();
    return (*client)->authority().Renew(identity.name, request);
  };
  auto issued = ask();
  if (issued.ok()) return issued;
  const auto claimed = AskWhoTheyBelieve(endpoints, timeout);
  if (!claimed.ok()) return issued;
  if (LearnNewAuthorities(tls.ca_file, *claimed)) issued = ask();
  return issued.ok() ? issued : With(issued.status(), GapText(GapTo(claimed->now)));
}

}  // namespace

absl::StatusOr<Identity> JoinCluster(const JoinOptions& options) {
  const auto claimed = AskWhoTheyBelieve(options.endpoints, options.timeout);
  if (!claimed.ok()) return claimed.status();
  const auto pinned = internal::PinnedAuthority(options.token, claimed->certificates);
  if (!pinned.ok()) return Here(pinned.status());
  absl::Status status = CreatePrivateDirectory(options.directory);
  if (!status.ok()) return Here(status);
  const auto key = KeyToJoinWith(options.directory);
  if (!key.ok()) return Here(key.status());
  const auto issued = AskToJoinBelieving(options, *key, *pinned);
  if (!issued.ok()) return With(issued.status(), GapText(GapTo(claimed->now)));
  status = Save(options.directory, issued->authorities(), issued->certificate());
  if (status.ok()) status = Here(WriteFileAtomically(KeyFile(options.directory), *key));
  if (!status.ok()) return status;
  std::remove(NextKeyFile(options.directory).c_str());
  auto identity = Loaded(options.directory, absl::FromUnixSeconds(issued->now()));
  if (identity.ok()) identity->replaced = issued->replaced();
  return identity;
}

TlsOptions TlsOfIdentity(const std::string& directory) {
  return {.ca_file = TrustFile(directory),
          .cert_file = CertFile(directory),
          .key_file = KeyFile(directory),
          .server_name = internal::kMemberServerName};
}

absl::StatusOr<Identity> LoadIdentity(const std::string& directory) {
  const std::string path = CertFile(directory);
  const auto cert = ReadInputFile(path);
  if (!cert.ok()) return Here(cert.status());
  const auto facts = internal::ReadCertificate(*cert);
  if (!facts.ok()) {
    return Here(absl::InvalidArgumentError(absl::StrCat(path, " ", facts.status().message())));
  }
  const absl::Time written = std::min(internal::WrittenAt(path), facts->expires);
  return Identity{.name = facts->name,
                  .role = facts->role,
                  .expires = facts->expires,
                  .renew_at = written + (facts->expires - written) / 2,
                  .tls = TlsOfIdentity(directory)};
}

absl::StatusOr<Identity> RenewIdentity(const std::string& directory,
                                       const std::vector<std::string>& endpoints,
                                       const RenewOptions& options) {
  auto identity = LoadIdentity(directory);
  if (!identity.ok()) return identity;
  const absl::Time now = absl::Now();
  if (!options.early && now < identity->renew_at) return identity;
  // Who can go on with the old certificate does not wait for another process that renews it.
  const bool waits = options.early || now >= identity->expires;
  const internal::RenewalTurn turn(directory, waits);
  if (!turn.taken()) return identity;
  if (auto renewed = LoadIdentity(directory);
      renewed.ok() && renewed->expires != identity->expires) {
    return renewed;
  }
  const auto key = ReadInputFile(identity->tls.key_file);
  if (!key.ok()) return Here(key.status());
  const auto request = internal::CertificateRequest(*key);
  if (!request.ok()) {
    return Here(absl::InvalidArgumentError(
        absl::StrCat(identity->tls.key_file, " ", request.status().message())));
  }
  const auto issued = AskForNext(*identity, endpoints, options.timeout, *request);
  if (!issued.ok()) return issued.status();
  const absl::Status status = Save(directory, issued->authorities, issued->certificate);
  if (!status.ok()) return status;
  return Loaded(directory, issued->now);
}

}  // namespace keelson::client
