#include "cluster/web/x509.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/sha256.h"
#include "base/ssl_handles.h"

namespace keelson::web {
namespace {

using NumberPtr = std::unique_ptr<BIGNUM, FreeBy<BN_free>>;
using ExtensionPtr = std::unique_ptr<X509_EXTENSION, FreeBy<X509_EXTENSION_free>>;
using Extensions = std::vector<std::pair<int, std::string>>;

const unsigned char* Bytes(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
BioPtr Reader(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

template <typename Write>
std::string Written(Write write) {
  const BioPtr out(BIO_new(BIO_s_mem()));
  KEELSON_CHECK(write(out.get()) > 0, "OpenSSL writes to memory");
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &data));
  return {data, size};
}

std::string PemOf(X509* certificate) {
  return Written([=](BIO* out) { return PEM_write_bio_X509(out, certificate); });
}

std::string PemOf(EVP_PKEY* key) {
  return Written([=](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

KeyPtr ReadAnyKey(const std::string& pem) {
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  KeyPtr key(PEM_read_bio_PrivateKey(Reader(pem).get(), nullptr, no_passphrase, nullptr));
  ERR_clear_error();
  return key;
}

std::vector<CertificatePtr> ReadCertificates(const std::string& pem) {
  std::vector<CertificatePtr> all;
  const BioPtr in = Reader(pem);
  while (X509* const one = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr))
    all.emplace_back(one);
  ERR_clear_error();
  return all;
}

std::string Padded(const BIGNUM* number) {
  std::array<unsigned char, 32> bytes{};
  KEELSON_CHECK(BN_bn2binpad(number, bytes.data(), bytes.size()) > 0,
                "a number of P-256 has 32 bytes");
  return {bytes.begin(), bytes.end()};
}

// `issuer` is null for a certificate that signs itself.
CertificatePtr Unsigned(EVP_PKEY* key, const std::string& subject, X509* issuer,
                        const Extensions& extensions) {
  CertificatePtr made(X509_new());
  X509* const own = made.get();
  const NumberPtr serial(BN_new());
  BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY);
  BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(own));
  X509_set_version(own, X509_VERSION_3);
  X509_set_pubkey(own, key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(own), "CN", MBSTRING_ASC, Bytes(subject), -1, -1,
                             0);
  if (issuer == nullptr) issuer = own;
  X509_set_issuer_name(own, X509_get_subject_name(issuer));
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, own, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const ExtensionPtr extension(X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str()));
    KEELSON_CHECK(extension && X509_add_ext(own, extension.get(), -1) == 1,
                  "the extension is well-formed");
  }
  return made;
}

std::string Signed(const CertificatePtr& certificate, EVP_PKEY* key, absl::Time now, int days) {
  ASN1_TIME_set(X509_getm_notBefore(certificate.get()), absl::ToTimeT(now - absl::Hours(1)));
  ASN1_TIME_set(X509_getm_notAfter(certificate.get()), absl::ToTimeT(now + absl::Hours(24) * days));
  KEELSON_CHECK(X509_sign(certificate.get(), key, EVP_sha256()) > 0, "a key of P-256 signs");
  return PemOf(certificate.get());
}

std::optional<std::string> RenewalIdOf(X509* certificate) {
  constexpr int kTagAndLength = 2;
  constexpr int kMaxShortLength = 127;
  const ASN1_OCTET_STRING* const key = X509_get0_authority_key_id(certificate);
  const ASN1_INTEGER* const serial = X509_get0_serialNumber(certificate);
  const int size = i2d_ASN1_INTEGER(serial, nullptr);
  if (key == nullptr || size <= kTagAndLength || size > kMaxShortLength) return std::nullopt;
  std::array<unsigned char, kMaxShortLength> der{};
  unsigned char* end = der.data();
  i2d_ASN1_INTEGER(serial, &end);
  const unsigned char* const id = ASN1_STRING_get0_data(key);
  return absl::StrCat(absl::WebSafeBase64Escape(std::string(id, id + ASN1_STRING_length(key))), ".",
                      absl::WebSafeBase64Escape(std::string(der.data() + kTagAndLength, end)));
}

Bundle FactsOf(X509* certificate) {
  const auto time = [](const ASN1_TIME* value) {
    std::tm parts{};
    ASN1_TIME_to_tm(value, &parts);
    return absl::FromTM(parts, absl::UTCTimeZone());
  };
  std::array<char, 128> issuer{};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_commonName, issuer.data(),
                            issuer.size());
  Bundle bundle{.issuer = issuer.data(),
                .begins = time(X509_get0_notBefore(certificate)),
                .expires = time(X509_get0_notAfter(certificate)),
                .renewal_id = RenewalIdOf(certificate)};
  const std::unique_ptr<GENERAL_NAMES, FreeBy<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_DNS) continue;
    const unsigned char* const text = ASN1_STRING_get0_data(name->d.dNSName);
    bundle.names.push_back(
        absl::AsciiStrToLower(std::string(text, text + ASN1_STRING_length(name->d.dNSName))));
  }
  return bundle;
}

// Debian's HAProxy runs with this security level.
bool IsStrongEnough(const std::vector<CertificatePtr>& chain) {
  const SslContextPtr context(SSL_CTX_new(TLS_server_method()));
  SSL_CTX_set_security_level(context.get(), 2);
  bool strong = SSL_CTX_use_certificate(context.get(), chain[0].get()) == 1;
  for (size_t i = 1; i < chain.size(); ++i)
    strong &= SSL_CTX_add1_chain_cert(context.get(), chain[i].get()) == 1;
  ERR_clear_error();
  return strong;
}

bool HasCurveOfTls(EVP_PKEY* key) {
  std::array<char, 64> name{};
  EVP_PKEY_get_group_name(key, name.data(), name.size(), nullptr);
  const int curve = OBJ_sn2nid(name.data());
  return curve == NID_X9_62_prime256v1 || curve == NID_secp384r1 || curve == NID_secp521r1;
}

std::optional<std::string> FaultForClients(X509* certificate, EVP_PKEY* key, bool lacks_issuer) {
  if ((X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) == 0)
    return "the certificate is not for servers: its extended key usage lacks serverAuth";
  if (EVP_PKEY_is_a(key, "EC") == 1 && !HasCurveOfTls(key))
    return "clients do not support the key's curve; use P-256, P-384 or RSA";
  // Only public CAs log their certificates, and their roots sign no server's certificate.
  if (lacks_issuer && X509_get_ext_by_NID(certificate, NID_ct_precert_scts, -1) >= 0)
    return "the CA's intermediate certificate is missing; use the full chain, such as "
           "fullchain.pem";
  return std::nullopt;
}

}  // namespace

Key::Key(EVP_PKEY* key) : key_(key, EVP_PKEY_free) {
  KEELSON_CHECK(key != nullptr, "OpenSSL has made a key");
}

Key Key::Generate() { return Key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")); }

absl::StatusOr<Key> Key::Read(const std::string& pem) {
  KeyPtr key = ReadAnyKey(pem);
  if (key && EVP_PKEY_is_a(key.get(), "EC") == 1 && EVP_PKEY_get_bits(key.get()) == 256)
    return Key(key.release());
  return absl::DataLossError("the stored key cannot be read");
}

std::string Key::Pem() const { return PemOf(key_.get()); }

std::string Key::Jwk() const {
  const auto coordinate = [this](const char* name) {
    BIGNUM* number = nullptr;
    KEELSON_CHECK(EVP_PKEY_get_bn_param(key_.get(), name, &number) == 1,
                  "the key has a public point");
    return absl::WebSafeBase64Escape(Padded(NumberPtr(number).get()));
  };
  return absl::StrCat(R"({"crv":"P-256","kty":"EC","x":")", coordinate(OSSL_PKEY_PARAM_EC_PUB_X),
                      R"(","y":")", coordinate(OSSL_PKEY_PARAM_EC_PUB_Y), R"("})");
}

std::string Key::Thumbprint() const {
  Sha256 digest;
  digest.Add(Jwk());
  return absl::WebSafeBase64Escape(digest.Finish());
}

std::string Key::Sign(const std::string& text) const {
  const std::unique_ptr<EVP_MD_CTX, FreeBy<EVP_MD_CTX_free>> context(EVP_MD_CTX_new());
  std::array<unsigned char, 80> der{};
  size_t size = der.size();
  KEELSON_CHECK(
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()) == 1 &&
          EVP_DigestSign(context.get(), der.data(), &size, Bytes(text), text.size()) == 1,
      "a key of P-256 signs");
  const unsigned char* begin = der.data();
  const std::unique_ptr<ECDSA_SIG, FreeBy<ECDSA_SIG_free>> pair(
      d2i_ECDSA_SIG(nullptr, &begin, static_cast<int64_t>(size)));
  return Padded(ECDSA_SIG_get0_r(pair.get())) + Padded(ECDSA_SIG_get0_s(pair.get()));
}

std::string Key::RequestFor(const std::string& name) const {
  const std::unique_ptr<X509_REQ, FreeBy<X509_REQ_free>> request(X509_REQ_new());
  const CertificatePtr model =
      Unsigned(key_.get(), "request", nullptr, {{NID_subject_alt_name, "DNS:" + name}});
  X509_REQ_set_pubkey(request.get(), key_.get());
  X509_REQ_add_extensions(request.get(), X509_get0_extensions(model.get()));
  KEELSON_CHECK(X509_REQ_sign(request.get(), key_.get(), EVP_sha256()) > 0, "a key of P-256 signs");
  return Written([&](BIO* out) { return i2d_X509_REQ_bio(out, request.get()); });
}

std::string Key::MakeAuthority(const std::vector<std::string>& domains, absl::Time now) const {
  const Extensions extensions = {
      {NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
      {NID_key_usage, "critical,keyCertSign"},
      {NID_ext_key_usage, "serverAuth"},
      {NID_subject_key_identifier, "hash"},
      {NID_name_constraints,
       "critical,excluded;IP:0.0.0.0/0.0.0.0,excluded;IP:::/::,permitted;DNS:" +
           absl::StrJoin(domains, ",permitted;DNS:")}};
  const std::string subject = "Keelson private CA " + Thumbprint().substr(0, 8);
  return Signed(Unsigned(key_.get(), subject, nullptr, extensions), key_.get(), now, 3650);
}

absl::StatusOr<std::string> Key::Issue(const std::string& authority, const std::string& name,
                                       absl::Time now) const {
  const std::vector<CertificatePtr> issuer = ReadCertificates(authority);
  if (issuer.empty()) return absl::DataLossError("the CA's certificate cannot be read");
  const Key key = Generate();
  const Extensions extensions = {{NID_subject_alt_name, "DNS:" + name},
                                 {NID_basic_constraints, "critical,CA:FALSE"},
                                 {NID_key_usage, "critical,digitalSignature"},
                                 {NID_ext_key_usage, "serverAuth"},
                                 {NID_authority_key_identifier, "keyid"}};
  const std::string subject = name.size() <= 64 ? name : "Keelson route";
  return Signed(Unsigned(key.key_.get(), subject, issuer[0].get(), extensions), key_.get(), now,
                90) +
         key.Pem();
}

absl::StatusOr<Bundle> ReadBundle(const std::string& pem) {
  constexpr size_t kMaxBytes = 15'000;  // A command to HAProxy must fit into its buffer of 16 KiB.
  std::vector<CertificatePtr> chain = ReadCertificates(pem);
  const KeyPtr key = ReadAnyKey(pem);
  if (chain.empty()) return absl::InvalidArgumentError("there is no certificate in the format PEM");
  if (!key)
    return absl::InvalidArgumentError(
        "there is no private key in the format PEM, or it has a passphrase");
  const auto own = std::ranges::find_if(
      chain, [&](const auto& one) { return X509_check_private_key(one.get(), key.get()) == 1; });
  ERR_clear_error();
  if (own == chain.end())
    return absl::InvalidArgumentError("the key does not belong to the certificate");
  std::rotate(chain.begin(), own, own + 1);
  if (!IsStrongEnough(chain))
    return absl::InvalidArgumentError(
        "a certificate uses SHA-1, or RSA with fewer than 2,048 bits");
  Bundle bundle = FactsOf(chain[0].get());
  bundle.lacks_issuer = chain.size() == 1 && X509_self_signed(chain[0].get(), 0) != 1;
  bundle.fault = FaultForClients(chain[0].get(), key.get(), bundle.lacks_issuer);
  for (const CertificatePtr& one : chain) bundle.pem += PemOf(one.get());
  bundle.pem += PemOf(key.get());
  if (bundle.pem.size() > kMaxBytes)
    return absl::InvalidArgumentError("the chain and the key have more than 15,000 bytes");
  if (bundle.names.empty())
    return absl::InvalidArgumentError(
        "the certificate has no DNS name as a subject alternative name");
  return bundle;
}

}  // namespace keelson::web
