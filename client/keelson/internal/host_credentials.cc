#include "client/keelson/host_credentials.h"

#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/auth_context.h>
#include <grpcpp/security/auth_metadata_processor.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/version_info.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/internal/identity_files.h"
#include "client/keelson/internal/tls_credentials.h"

namespace keelson::client {
namespace {

class Gate final : public grpc::AuthMetadataProcessor {
 public:
  explicit Gate(std::function<absl::Status(const HostCaller&)> admit) : admit_(std::move(admit)) {}

  bool IsBlocking() const override { return false; }
  grpc::Status Process(const InputMetadata&, grpc::AuthContext* context, OutputMetadata*,
                       OutputMetadata*) override {
    const absl::Status status = admit_(CallerOf(*context));
    return {static_cast<grpc::StatusCode>(status.code()), std::string(status.message())};
  }

 private:
  const std::function<absl::Status(const HostCaller&)> admit_;
};

}  // namespace

std::shared_ptr<grpc::ServerCredentials> ServeAsHost(
    const TlsOptions& tls, std::function<absl::Status(const HostCaller& caller)> admit) {
  constexpr unsigned kSecondsBetweenLooks = 5;
  const auto files = std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
      tls.key_file, tls.cert_file, tls.ca_file, kSecondsBetweenLooks);
#if GRPC_CPP_VERSION_MINOR >= 83
  auto options = grpc::experimental::TlsServerCredentialsOptions::Create(files).value();
  options.set_root_certificate_provider(files);
#else
  grpc::experimental::TlsServerCredentialsOptions options(files);
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
#endif
  options.set_cert_request_type(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  auto credentials = grpc::experimental::TlsServerCredentials(options);
  if (admit) credentials->SetAuthMetadataProcessor(std::make_shared<Gate>(std::move(admit)));
  return credentials;
}

std::shared_ptr<grpc::ChannelCredentials> CallHosts(const TlsOptions& tls) {
  return internal::MakeTlsCredentials(tls);
}

std::string HostServerName(const std::string& name) { return absl::StrCat(name, ".host.keelson"); }

HostCaller CallerOf(const grpc::AuthContext& context) {
  HostCaller caller;
  for (const grpc::string_ref& pem : context.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME)) {
    const auto facts = internal::ReadCertificate({pem.data(), pem.size()});
    if (!facts.ok()) continue;
    if (!facts->role.empty()) caller.name = facts->name;
    caller.role = facts->role;
    caller.key = absl::BytesToHexString(facts->key);
  }
  return caller;
}

}  // namespace keelson::client
