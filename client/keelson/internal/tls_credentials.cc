#include "client/keelson/internal/tls_credentials.h"

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/version_info.h>

#include <map>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/bounded_read.h"
#include "client/keelson/internal/identity_files.h"
#include "client/keelson/internal/server_verifier.h"

namespace keelson::client::internal {
namespace {

constexpr unsigned kSecondsBetweenLooks = 5;
constexpr char kPem[] = "-----BEGIN ";

// gRPC makes no handshake without a root certificate, even if it verifies nothing, and its own
// search fails on some systems. This one has no key any more, and the verifier never sees it.
constexpr char kUnusedRoot[] = R"(-----BEGIN CERTIFICATE-----
MIIBCjCBsAIBATAKBggqhkjOPQQDAjARMQ8wDQYDVQQDDAZ1bnVzZWQwHhcNMjcw
MTAyMDc0NDU2WhcNMjcwMTAzMDc0NDU2WjARMQ8wDQYDVQQDDAZ1bnVzZWQwWTAT
BgcqhkjOPQIBBggqhkjOPQMBBwNCAATxIJtlv6etls0Fl2qdSGOiGdLJEEOba7od
nbVJXwbY5evNMsc3+TD99/Dyy0vIwaou+4ZITi3AcgYln7SSjI/6MAoGCCqGSM49
BAMCA0kAMEYCIQCZY9ZVNyQnuDbogASCupv1QBQ3CouSYdLVjP1FsA+lrQIhALiD
WOvNSN979vNqabvBj/flvJ3gkO0cAKfivf96s2dU
-----END CERTIFICATE-----
)";

std::shared_ptr<grpc::experimental::CertificateProviderInterface> CertificateProviderOf(
    const TlsOptions& options) {
  // A provider of files cannot hold kUnusedRoot, so the client's certificate takes its place.
  const std::string& roots = options.ca_file.empty() ? options.cert_file : options.ca_file;
  if (!roots.empty()) {
    return std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
        options.key_file, options.cert_file, roots, kSecondsBetweenLooks);
  }
#if GRPC_CPP_VERSION_MINOR >= 83
  auto provider = std::make_shared<grpc::experimental::InMemoryCertificateProvider>();
  (void)provider->UpdateRoot(kUnusedRoot);
  return provider;
#else
  return std::make_shared<grpc::experimental::StaticDataCertificateProvider>(
      std::string(kUnusedRoot));
#endif
}

}  // namespace

absl::Status CheckTls(const TlsOptions& options) {
  if (options.cert_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError(
        "ClientOptions::tls.cert_file and tls.key_file need each other: a certificate and its key");
  }
  std::map<std::string, std::string> texts;
  std::string unreadable;
  for (const auto& [name, path] :
       {std::pair("ca_file", options.ca_file), std::pair("cert_file", options.cert_file),
        std::pair("key_file", options.key_file)}) {
    if (path.empty()) continue;
    const auto text = ReadInputFile(path);
    // gRPC would only say that no member can be reached.
    if (!text.ok()) {
      absl::StrAppend(&unreadable, unreadable.empty() ? "" : "; ", text.status().message(),
                      " (ClientOptions::tls.", name, ")");
      continue;
    }
    const bool pem =
        absl::StartsWith(*text, kPem) || absl::StrContains(*text, absl::StrCat("\n", kPem));
    if (!pem || !absl::StrContains(*text, "\n")) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": no line begins with ", kPem,
                       "...; it must be PEM, saved as plain text: not as "
                       "UTF-16 or with a byte-order mark (ClientOptions::tls.",
                       name, ")"));
    }
    texts[name] = *text;
  }
  if (!unreadable.empty()) return absl::InvalidArgumentError(unreadable);
  if (options.cert_file.empty()) return absl::OkStatus();
  const std::string trouble =
      TroubleOfPair(options.cert_file, texts["cert_file"], options.key_file, texts["key_file"]);
  if (trouble.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(trouble, " (ClientOptions::tls.cert_file and tls.key_file)"));
}

std::shared_ptr<grpc::ChannelCredentials> MakeTlsCredentials(const TlsOptions& options) {
  grpc::experimental::TlsChannelCredentialsOptions grpc_options;
  const auto provider = CertificateProviderOf(options);
#if GRPC_CPP_VERSION_MINOR >= 83
  grpc_options.set_root_certificate_provider(provider);
  if (!options.cert_file.empty()) grpc_options.set_identity_certificate_provider(provider);
#else
  grpc_options.set_certificate_provider(provider);
  grpc_options.watch_root_certs();
  if (!options.cert_file.empty()) grpc_options.watch_identity_key_cert_pairs();
#endif
  // The verifier replaces gRPC's checks of the chain and the name, which differ from Go's.
  grpc_options.set_verify_server_certs(false);
  grpc_options.set_check_call_host(false);
  grpc_options.set_certificate_verifier(
      options.skip_verify ? std::make_shared<grpc::experimental::NoOpCertificateVerifier>()
                          : MakeServerVerifier(options.ca_file));
  return grpc::experimental::TlsCredentials(grpc_options);
}

}  // namespace keelson::client::internal
