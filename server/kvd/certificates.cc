#include "server/kvd/certificates.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/kvd/auth_flags.h"
#include "server/kvd/own_certificate.h"
#include "server/kvd/problems.h"
#include "server/kvd/secret_file.h"
#include "server/kvd/tls_flags.h"

namespace keelson::server {
namespace {

// Those of the URLs, and this machine for who is on it.
std::vector<std::string> HostsOf(const std::string& urls) {
  std::vector<std::string> hosts = {"localhost", "127.0.0.1", "::1"};
  for (const std::string& url : SplitUrls(urls)) {
    std::string host = HostOf(url);
    const bool known = std::find(hosts.begin(), hosts.end(), host) != hosts.end();
    if (!host.empty() && !known) hosts.push_back(std::move(host));
  }
  return hosts;
}

OwnCertificate SelfSigned(const KvdFlags& flags, const std::string& urls) {
  constexpr int64_t kYear = 365 * 24 * 3600;
  const int64_t valid = flags.self_signed_cert_validity * kYear;
  return {.make =
              [name = flags.name, hosts = HostsOf(urls), valid](int64_t now) {
                return MakeSelfSigned(
                    {.common_name = name, .hosts = hosts, .now = now, .valid_seconds = valid});
              },
          .valid_seconds = valid};
}

OwnCertificate MadeBy(const std::shared_ptr<ClusterAuthority>& authority, const KvdFlags& flags,
                      const std::string& urls) {
  return {.make = [authority, name = flags.name, hosts = HostsOf(urls)](
                      int64_t) { return authority->IssueForMember(name, hosts); },
          .valid_seconds = authority->valid_seconds(),
          .trusted = [authority] { return authority->Admitted(); },
          .generation = [authority] { return authority->keys().generation; }};
}

// `authority` is null for settings with files, or with certificates that nobody vouches for.
absl::StatusOr<std::shared_ptr<TlsContext>> Open(
    const KvdFlags& flags, TlsSettings settings, const std::string& urls, const Logger& logger,
    const std::shared_ptr<ClusterAuthority>& authority) {
  TlsContext::ReadFile read = ReadWholeFile;
  if (settings.cert_file.empty()) {
    settings.cert_file = kMadeCert;
    settings.key_file = kMadeKey;
    settings.self_signed = authority == nullptr;
    if (authority != nullptr) settings.ca_file = kMadeTrust;
    read =
        ReaderOf(authority != nullptr ? MadeBy(authority, flags, urls) : SelfSigned(flags, urls));
  }
  return TlsContext::Open(std::move(settings), std::move(read), [&logger](const std::string& why) {
    logger.Warn("server/kvd", "the certificates of this member have a problem", {{"error", why}});
  });
}

struct Authorities {
  std::shared_ptr<ClusterAuthority> clients;
  std::shared_ptr<ClusterAuthority> members;
};

absl::Status OfSecretFile(const absl::Status& status, const std::string& what) {
  return absl::Status(status.code(), absl::StrCat("--cluster-secret-file: ", what));
}

absl::StatusOr<Authorities> OpenAuthorities(const KvdFlags& flags, const Logger& logger) {
  Authorities authorities;
  if (!HasAuthority(flags)) return authorities;
  const std::string& path = flags.cluster_secret_file;
  auto file = ReadSecretFile(path);
  if (!file.ok()) return OfSecretFile(file.status(), std::string(file.status().message()));
  if (file->open_to_all) {
    logger.Warn("server/kvd",
                "every user of this machine can read the cluster's secret, which gives full access "
                "to the store; run chmod 600 on the file",
                {{"file", path}});
  }
  const auto secret = ClusterSecret::Parse(std::move(file->text));
  if (!secret.ok()) {
    return OfSecretFile(secret.status(), absl::StrCat(path, ": ", secret.status().message()));
  }
  const int64_t valid =
      std::chrono::duration_cast<std::chrono::seconds>(flags.certificate_ttl).count();
  authorities.clients =
      std::make_shared<ClusterAuthority>(*secret, "clients", valid, UnixSecondsNow);
  authorities.members =
      std::make_shared<ClusterAuthority>(*secret, "members", valid, UnixSecondsNow);
  return authorities;
}

// Reports all key and certificate files that cannot be read. It opens none: a pipe is read once.
absl::Status CheckFilesExist(const KvdFlags& flags) {
  Problems problems;
  const auto check = [&problems](const char* flag, const std::string& path) {
    if (path.empty() || access(path.c_str(), R_OK) == 0) return;
    const std::string cause = std::generic_category().message(errno);
    problems.Add(absl::FailedPreconditionError(absl::StrCat("--", flag, ": ", path, ": ", cause)));
  };
  check("cluster-secret-file", flags.cluster_secret_file);
  if (HasClientTls(flags)) {
    check("cert-file", flags.cert_file);
    check("key-file", flags.key_file);
    check("trusted-ca-file", flags.trusted_ca_file);
    check("client-crl-file", flags.client_crl_file);
  }
  if (HasPeerTls(flags)) {
    check("peer-cert-file", flags.peer_cert_file);
    check("peer-key-file", flags.peer_key_file);
    check("peer-client-cert-file", flags.peer_client_cert_file);
    check("peer-client-key-file", flags.peer_client_key_file);
    // The cluster's own CA replaces this file.
    if (!HasAuthority(flags) || !flags.peer_cert_file.empty()) {
      check("peer-trusted-ca-file", flags.peer_trusted_ca_file);
    }
    check("peer-crl-file", flags.peer_crl_file);
  }
  if (const auto jwt = JwtSettingsOf(flags.auth_token); jwt.ok() && jwt->has_value()) {
    check("auth-token", (*jwt)->private_file);
    check("auth-token", (*jwt)->public_file);
  }
  return problems.ToStatus();
}

std::optional<CertificateTime> TimeOf(const std::shared_ptr<TlsContext>& context) {
  if (context == nullptr || context->settings().cert_file == kMadeCert) return std::nullopt;
  const auto material = context->Last();
  return CertificateTime{material->expires() - UnixSecondsNow(), material->lifetime()};
}

}  // namespace

std::optional<CertificateTime> Certificates::ClientTime() const { return TimeOf(client); }
std::optional<CertificateTime> Certificates::PeerTime() const { return TimeOf(peer); }

absl::StatusOr<Certificates> OpenCertificates(const KvdFlags& flags, const Logger& logger) {
  if (auto status = CheckFilesExist(flags); !status.ok()) return status;
  const auto authorities = OpenAuthorities(flags, logger);
  if (!authorities.ok()) return authorities.status();
  Certificates certificates;
  certificates.authority = authorities->clients;
  const auto open = [&](const TlsSettings& settings, const std::string& urls, const auto& authority,
                        std::shared_ptr<TlsContext>* context) {
    auto opened = Open(flags, settings, urls, logger, authority);
    if (opened.ok()) *context = *opened;
    return opened.status();
  };
  if (HasClientTls(flags)) {
    const std::string urls =
        absl::StrCat(flags.listen_client_urls, ",", flags.advertise_client_urls);
    TlsSettings settings = ClientTlsOf(flags);
    const bool needs_one = settings.client_cert_auth;
    // Who has no certificate yet comes to this port for one.
    settings.certificate_optional = authorities->clients != nullptr;
    absl::Status status = open(settings, urls, authorities->clients, &certificates.client);
    certificates.metrics = certificates.client;
    if (status.ok() && authorities->clients != nullptr) {
      settings.certificate_optional = !needs_one;
      status = open(settings, absl::StrCat(urls, ",", flags.listen_metrics_urls),
                    authorities->clients, &certificates.metrics);
    }
    if (!status.ok()) return status;
  }
  if (HasPeerTls(flags)) {
    TlsSettings settings = PeerTlsOf(flags);
    if (HasAuthority(flags) && settings.cert_file.empty()) {
      // Their URLs may change while they run.
      settings.server_name = kMemberServerName;
      settings.stranger_advice = "is --cluster-secret-file the same on both members?";
    }
    const absl::Status status =
        open(settings, flags.initial_advertise_peer_urls, authorities->members, &certificates.peer);
    if (!status.ok()) return status;
  }
  return certificates;
}

}  // namespace keelson::server
