#include "client/keelson/internal/identity_files.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/atomic_file.h"
#include "base/certificate_names.h"
#include "base/check.h"
#include "base/sha256.h"
#include "base/ssl_handles.h"
#include "proto/keelson/authority.pb.h"

namespace keelson::client::internal {
namespace {

void Must(bool done) { KEELSON_CHECK(done, "OpenSSL makes what it is asked for"); }

BioPtr Reader(std::string_view text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string TextOf(BIO* bio) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(bio, &bytes);
  return std::string(bytes, static_cast<size_t>(size));
}

std::string KeyDigest(const X509* certificate) {
  unsigned char* bytes = nullptr;
  const int size = i2d_PUBKEY(X509_get0_pubkey(certificate), &bytes);
  if (size <= 0) return "";
  Sha256 digest;
  digest.Add({reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)});
  OPENSSL_free(bytes);
  return digest.Finish();
}

std::string PemOf(X509* certificate) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  Must(PEM_write_bio_X509(out.get(), certificate) == 1);
  return TextOf(out.get());
}

std::vector<CertificatePtr> CertificatesIn(std::string_view pem) {
  const BioPtr reader = Reader(pem);
  std::vector<CertificatePtr> certificates;
  while (X509* one = PEM_read_bio_X509(reader.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(one);
  }
  ERR_clear_error();
  return certificates;
}

// Nobody is asked for a password.
int NoPassword(char*, int, int, void*) { return -1; }

KeyPtr KeyIn(std::string_view pem) {
  KeyPtr key(PEM_read_bio_PrivateKey(Reader(pem).get(), nullptr, NoPassword, nullptr));
  ERR_clear_error();
  return key;
}

// As an authority does that somebody may simply believe.
bool VouchesForItself(X509* certificate) {
  return X509_NAME_cmp(X509_get_subject_name(certificate), X509_get_issuer_name(certificate)) == 0;
}

// Whether one of `authorities` has signed that `certificate` is an authority, too.
bool IsVouchedFor(X509* certificate, const std::vector<CertificatePtr>& authorities) {
  const bool vouched = X509_check_ca(certificate) == 1 &&
                       std::any_of(authorities.begin(), authorities.end(), [&](const auto& one) {
                         return X509_check_issued(one.get(), certificate) == X509_V_OK &&
                                X509_verify(certificate, X509_get0_pubkey(one.get())) == 1;
                       });
  ERR_clear_error();
  return vouched;
}

}  // namespace

std::string NewPrivateKey() {
  const KeyPtr key(EVP_EC_gen("P-256"));
  const BioPtr out(BIO_new(BIO_s_mem()));
  Must(key != nullptr && PEM_write_bio_PKCS8PrivateKey(out.get(), key.get(), nullptr, nullptr, 0,
                                                       nullptr, nullptr) == 1);
  return TextOf(out.get());
}

absl::StatusOr<std::string> CertificateRequest(std::string_view pem) {
  const KeyPtr key = KeyIn(pem);
  if (key == nullptr) return absl::InvalidArgumentError("holds no private key in PEM");
  const std::unique_ptr<X509_REQ, FreeBy<X509_REQ_free>> request(X509_REQ_new());
  const BioPtr out(BIO_new(BIO_s_mem()));
  Must(request != nullptr && X509_REQ_set_pubkey(request.get(), key.get()) == 1 &&
       X509_REQ_sign(request.get(), key.get(), EVP_sha256()) > 0 &&
       PEM_write_bio_X509_REQ(out.get(), request.get()) == 1);
  return TextOf(out.get());
}

absl::StatusOr<CertificateFacts> ReadCertificate(std::string_view pem) {
  const CertificatePtr certificate(PEM_read_bio_X509(Reader(pem).get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  if (certificate == nullptr) return absl::InvalidArgumentError("holds no certificate in PEM");
  CertificateFacts facts{.name = CommonNameOf(certificate.get()),
                         .role = "",
                         .expires = {},
                         .key = KeyDigest(certificate.get())};
  // A manager is named as a host, too.
  for (const char* role : {"host", "manager", "admin", "user"}) {
    const std::string host = absl::StrCat(facts.name, ".", role, ".keelson");
    if (IsFor(certificate.get(), host)) {
      facts.role = role;
    }
  }
  std::tm end{};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) == 1) {
    facts.expires = absl::FromTM(end, absl::UTCTimeZone());
  }
  return facts;
}

absl::StatusOr<std::string> PinnedAuthority(const std::string& token,
                                            std::string_view authorities) {
  absl::string_view text = absl::StripAsciiWhitespace(token);
  std::string bytes;
  v1::JoinToken said;
  if (!absl::ConsumePrefix(&text, "keelson1.") || !absl::WebSafeBase64Unescape(text, &bytes) ||
      !said.ParseFromString(bytes) || said.pin().empty()) {
    return absl::InvalidArgumentError(
        "the token is incomplete or malformed; `kvctl token create` prints one");
  }
  for (const CertificatePtr& one : CertificatesIn(authorities)) {
    const bool named = KeyDigest(one.get()).substr(0, said.pin().size()) == said.pin();
    if (named && VouchesForItself(one.get())) return PemOf(one.get());
  }
  return absl::UnauthenticatedError(
      "the server does not have the CA that the token names: it belongs to another cluster, or the "
      "connection is intercepted; the token was not sent");
}

std::string NewlyVouchedFor(std::string_view known, std::string_view claimed) {
  std::vector<CertificatePtr> believed = CertificatesIn(known);
  std::set<std::string> known_keys;
  for (const CertificatePtr& one : believed) known_keys.insert(KeyDigest(one.get()));
  std::set<std::string> found_keys;
  std::vector<CertificatePtr> steps = CertificatesIn(claimed);
  for (bool found = true; std::exchange(found, false);) {
    for (CertificatePtr& step : steps) {
      if (step == nullptr || VouchesForItself(step.get()) || !IsVouchedFor(step.get(), believed)) {
        continue;
      }
      found_keys.insert(KeyDigest(step.get()));
      believed.push_back(std::move(step));
      found = true;
    }
  }
  std::string result;
  for (const CertificatePtr& one : CertificatesIn(claimed)) {
    const std::string key = KeyDigest(one.get());
    if (VouchesForItself(one.get()) && found_keys.count(key) > 0 && known_keys.count(key) == 0)
      result += PemOf(one.get());
  }
  return result;
}

std::string TroubleOfPair(const std::string& cert_file, std::string_view cert,
                          const std::string& key_file, std::string_view key) {
  const std::vector<CertificatePtr> certificates = CertificatesIn(cert);
  if (certificates.empty()) return cert_file + " holds no certificate; is it the file of the key?";
  if (key.find("ENCRYPTED") != std::string_view::npos) {
    return key_file + " has a password; remove it with `openssl pkey`";
  }
  const KeyPtr private_key = KeyIn(key);
  if (private_key == nullptr) {
    return key_file + " holds no private key; is it the file of the certificate?";
  }
  const bool fits = X509_check_private_key(certificates.front().get(), private_key.get()) == 1;
  ERR_clear_error();
  return fits ? "" : absl::StrCat(key_file, " is not the key of the certificate in ", cert_file);
}

RenewalTurn::RenewalTurn(const std::string& directory, bool waits)
    : fd_(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  if (fd_ < 0) return;
  int result = -1;
  do {
    result = flock(fd_, waits ? LOCK_EX : LOCK_EX | LOCK_NB);
  } while (result != 0 && errno == EINTR);
  taken_ = result == 0 || errno != EWOULDBLOCK;
}

RenewalTurn::~RenewalTurn() {
  if (fd_ >= 0) close(fd_);
}

absl::Time WrittenAt(const std::string& path) {
  struct stat facts {};
  if (stat(path.c_str(), &facts) != 0) return absl::InfinitePast();
#ifdef __APPLE__
  return absl::TimeFromTimespec(facts.st_mtimespec);
#else
  return absl::TimeFromTimespec(facts.st_mtim);
#endif
}

absl::Status ReplaceKeepingAccess(const std::string& path, const std::string& content) {
  struct stat former = {};
  if (::stat(path.c_str(), &former) != 0) return WriteFileAtomically(path, content);
  AtomicFileOptions options{.mode = former.st_mode & 0664,
                            .owner = {{former.st_uid, former.st_gid}}};
  if (WriteFileAtomically(path, content, options).ok()) return absl::OkStatus();
  // Only root may give a file away.
  return WriteFileAtomically(path, content, {.mode = (former.st_mode & 0604) | 0600});
}

}  // namespace keelson::client::internal
