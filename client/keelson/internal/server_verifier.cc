#include "client/keelson/internal/server_verifier.h"

#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/support/status.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cstdlib>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/certificate_chain.h"
#include "base/system_cas.h"

namespace keelson::client::internal {
namespace {

using grpc::experimental::TlsCustomVerificationCheckRequest;

// Removes the port, the brackets and the zone that gRPC allows in the name of a target.
std::string HostOfTarget(std::string name) {
  if (name.starts_with('[')) {
    name = name.substr(1, name.find(']') - 1);
  } else if (std::count(name.begin(), name.end(), ':') == 1) {
    name.resize(name.find(':'));
  }
  return name.substr(0, name.find('%'));
}

class ServerVerifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  explicit ServerVerifier(std::string ca_file) : ca_file_(std::move(ca_file)) {
    // gRPC's own verification honors this variable.
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the library never changes the environment
    const char* const roots = std::getenv("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH");
    if (ca_file_.empty() && roots != nullptr) ca_file_ = roots;
  }

  bool Verify(TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*later*/, grpc::Status* result) override {
    const grpc::string_ref pem = request->peer_cert_full_chain();
    const BioPtr reader(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
    std::vector<CertificatePtr> owned;
    std::vector<X509*> shown;
    while (X509* const one = PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr)) {
      shown.push_back(owned.emplace_back(one).get());
    }
    const grpc::string_ref target = request->target_name();
    const ChainRules rules{.host = HostOfTarget({target.data(), target.size()}),
                           .allow_common_name = true};
    const int error = VerifyChain(shown, Trusted().get(), rules).error;
    ERR_clear_error();
    *result =
        error == X509_V_OK
            ? grpc::Status::OK
            : grpc::Status(grpc::StatusCode::UNAUTHENTICATED,
                           absl::StrCat("bad certificate: ", X509_verify_cert_error_string(error)));
    return true;  // The result is final.
  }

  void Cancel(TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  std::shared_ptr<X509_STORE> Trusted() {
    const std::lock_guard lock(mutex_);
    if (ca_file_.empty() && trusted_ != nullptr) return trusted_;
    CertificateStorePtr store(X509_STORE_new());
    if (ca_file_.empty()) TrustSystemCas(store.get());
    const bool loaded =
        ca_file_.empty() || X509_STORE_load_file(store.get(), ca_file_.c_str()) == 1;
    if (loaded || trusted_ == nullptr) trusted_ = std::move(store);
    return trusted_;
  }

  std::string ca_file_;
  std::mutex mutex_;  // guards trusted_
  std::shared_ptr<X509_STORE> trusted_;
};

}  // namespace

std::shared_ptr<grpc::experimental::CertificateVerifier> MakeServerVerifier(std::string ca_file) {
  return grpc::experimental::ExternalCertificateVerifier::Create<ServerVerifier>(
      std::move(ca_file));
}

}  // namespace keelson::client::internal
