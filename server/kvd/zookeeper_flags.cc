#include "server/kvd/zookeeper_flags.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/kvd/flag_table.h"
#include "server/kvd/tls_flags.h"
#include "server/znodes/entry.h"
#include "server/zookeeper/jaas.h"

namespace keelson::server {
namespace {

constexpr char kZooKeeperUrls[] = "listen-zookeeper-urls";
constexpr char kZooKeeperRetention[] = "1h";
// Room in a log entry for the ids of the connection.
constexpr int64_t kEntryHeadroom = 16 << 10;

absl::StatusOr<ClientAddress> ZooKeeperAddressOf(const std::string& url) {
  constexpr size_t kSchemeBytes = 6;
  const bool tls = url.starts_with("tls://");
  if (tls || url.starts_with("tcp://")) {
    const auto endpoint = ListenEndpointOf(kZooKeeperUrls, "http://" + url.substr(kSchemeBytes));
    if (endpoint.ok()) return ClientAddress{kZooKeeperUrls, *endpoint, !tls, tls};
  }
  return BadValue(kZooKeeperUrls, url,
                  "tcp://HOST:PORT or tls://HOST:PORT, as in tcp://127.0.0.1:2181");
}

bool IsDigestId(const std::string& text) {
  constexpr size_t kSha1Bytes = 20;
  const size_t colon = text.find(':');
  std::string hash;
  return colon != text.npos && absl::Base64Unescape(text.substr(colon + 1), &hash) &&
         hash.size() == kSha1Bytes && absl::Base64Escape(hash) == text.substr(colon + 1);
}

void CheckZooKeeperLimits(const KvdFlags& flags, Problems* problems) {
  using std::chrono::milliseconds;
  if (flags.zookeeper_reap_interval < milliseconds(20)) {
    problems->Add(absl::InvalidArgumentError("--zookeeper-reap-interval must be at least 20ms"));
  }
  // Each response waits for a renewal that is younger than a third of the timeout.
  if (flags.zookeeper_min_session_timeout < milliseconds(200) ||
      flags.zookeeper_min_session_timeout > flags.zookeeper_max_session_timeout ||
      flags.zookeeper_max_session_timeout > milliseconds(INT32_MAX)) {
    problems->Add(
        absl::InvalidArgumentError("--zookeeper-min-session-timeout must be at least 200ms, and "
                                   "--zookeeper-max-session-timeout "
                                   "between that and 596h"));
  }
  if (flags.zookeeper_max_client_connections < 0) {
    problems->Add(
        absl::InvalidArgumentError("--zookeeper-max-client-connections must not be negative"));
  }
  const int64_t bytes = flags.zookeeper_max_request_bytes;
  if (bytes < 1024 || bytes > flags.max_request_bytes - kEntryHeadroom ||
      flags.max_request_bytes < static_cast<int64_t>(zookeeper::kMaxEntryBytes) + kEntryHeadroom) {
    problems->Add(absl::FailedPreconditionError(
        absl::StrCat("--zookeeper-max-request-bytes=", bytes,
                     " must be at least 1024, and needs --max-request-bytes of at least ",
                     std::max<int64_t>(bytes, zookeeper::kMaxEntryBytes) + kEntryHeadroom)));
  }
}

void CheckZooKeeperLogins(const KvdFlags& flags, Problems* problems) {
  // The value is not shown, because a user may have given the password by mistake.
  if (!flags.zookeeper_super_digest.empty() && !IsDigestId(flags.zookeeper_super_digest)) {
    problems->Add(absl::InvalidArgumentError(
        "--zookeeper-super-digest must be USER:HASH, where HASH is the output of "
        "`printf USER:PASSWORD | openssl sha1 -binary | base64`"));
  }
  if (flags.zookeeper_require_sasl && flags.zookeeper_jaas_file.empty()) {
    problems->Add(
        absl::FailedPreconditionError("--zookeeper-require-sasl needs --zookeeper-jaas-file"));
  }
}

}  // namespace

absl::StatusOr<std::vector<ClientAddress>> ZooKeeperAddressesOf(const KvdFlags& flags) {
  std::vector<ClientAddress> addresses;
  for (const std::string& url : SplitUrls(WithSmallSchemes(flags.listen_zookeeper_urls))) {
    KEELSON_TRY_VALUE(address, ZooKeeperAddressOf(url));
    if (address.tls && !HasClientTls(flags)) {
      return absl::FailedPreconditionError(absl::StrCat(
          "--", kZooKeeperUrls, ": ", url,
          " needs a certificate: --cert-file and --key-file, or --cluster-secret-file"));
    }
    const auto same =
        std::find_if(addresses.begin(), addresses.end(),
                     [&](const ClientAddress& one) { return one.endpoint == address.endpoint; });
    if (same == addresses.end()) {
      addresses.push_back(std::move(address));
    } else {
      (address.tls ? same->tls : same->plain) = true;
    }
  }
  return addresses;
}

void CheckZooKeeper(KvdFlags* flags, const GivenFlags& given, Problems* problems) {
  if (SplitUrls(flags->listen_zookeeper_urls).empty()) {
    for (const std::string_view name : given) {
      if (!name.starts_with("zookeeper-")) continue;
      problems->Add(absl::FailedPreconditionError(
          absl::StrCat("--", std::string(name), " needs --", kZooKeeperUrls)));
    }
    return;
  }
  problems->Add(ZooKeeperAddressesOf(*flags).status());
  CheckZooKeeperLimits(*flags, problems);
  CheckZooKeeperLogins(*flags, problems);
  // ZooKeeper's clients never compact, so history would fill the quota.
  if (!given.contains("auto-compaction-retention")) {
    flags->auto_compaction_retention =
        flags->auto_compaction_mode == "revision" ? "1000000" : kZooKeeperRetention;
    flags->compaction_yields_to_quota = true;
  }
}

absl::StatusOr<zookeeper::Options> ZooKeeperOptionsOf(const KvdFlags& flags) {
  using std::chrono::ceil;
  using std::chrono::milliseconds;
  zookeeper::Options options{
      .min_session_timeout = ceil<milliseconds>(flags.zookeeper_min_session_timeout),
      .max_session_timeout = ceil<milliseconds>(flags.zookeeper_max_session_timeout),
      .reap_interval = flags.zookeeper_reap_interval,
      .max_request_bytes = static_cast<size_t>(flags.zookeeper_max_request_bytes),
      .max_client_connections = static_cast<size_t>(flags.zookeeper_max_client_connections),
      .super_digest = flags.zookeeper_super_digest,
      .require_sasl = flags.zookeeper_require_sasl};
  KEELSON_TRY_VALUE(addresses, ZooKeeperAddressesOf(flags));
  for (const ClientAddress& address : addresses) {
    const std::string port = address.endpoint.substr(address.endpoint.rfind(':') + 1);
    if (address.plain) options.plain_port = port;
    if (address.tls) options.tls_port = port;
  }
  const std::string& path = flags.zookeeper_jaas_file;
  if (path.empty()) return options;
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok())
    return absl::Status(text.status().code(),
                        absl::StrCat("--zookeeper-jaas-file: ", text.status().message()));
  auto passwords = zookeeper::ParseJaasFile(*text);
  if (!passwords.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--zookeeper-jaas-file: ", path, ": ", passwords.status().message()));
  }
  options.sasl_passwords = *std::move(passwords);
  return options;
}

}  // namespace keelson::server
