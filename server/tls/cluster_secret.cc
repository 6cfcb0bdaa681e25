#include "server/tls/cluster_secret.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/param_build.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/hmac.h"
#include "base/text_file.h"
#include "base/view.h"

namespace keelson::server {
namespace {

using Number = std::unique_ptr<BIGNUM, FreeBy<BN_clear_free>>;

constexpr size_t kMasterBytes = 32;

void MustDerive(bool done) { KEELSON_CHECK(done, "OpenSSL makes a key of a secret"); }

// Slow on purpose. The salt only keeps tables for other programs from being of use.
std::string MasterOf(absl::string_view secret) {
  constexpr std::string_view kSalt = "keelson cluster secret 1";
  constexpr uint64_t kRounds = 1 << 14;
  constexpr uint64_t kBlock = 8;
  constexpr uint64_t kMostMemory = 64 << 20;
  std::string master(kMasterBytes, '\0');
  MustDerive(EVP_PBE_scrypt(secret.data(), secret.size(),
                            reinterpret_cast<const unsigned char*>(kSalt.data()), kSalt.size(),
                            kRounds, kBlock, 1, kMostMemory,
                            reinterpret_cast<unsigned char*>(master.data()), master.size()) == 1);
  return master;
}

// A number from 1 to `order` - 1. `bytes` are 64, so that all are equally likely.
Number ScalarOf(const std::string& bytes, const BIGNUM* order) {
  const std::unique_ptr<BN_CTX, FreeBy<BN_CTX_free>> context(BN_CTX_new());
  const Number wide(BN_bin2bn(reinterpret_cast<const unsigned char*>(bytes.data()),
                              static_cast<int>(bytes.size()), nullptr));
  const Number most(BN_dup(order));
  Number scalar(BN_new());
  MustDerive(wide != nullptr && BN_sub_word(most.get(), 1) == 1 &&
             BN_mod(scalar.get(), wide.get(), most.get(), context.get()) == 1 &&
             BN_add_word(scalar.get(), 1) == 1);
  return scalar;
}

KeyPtr KeyWith(const EC_GROUP* group, const BIGNUM* scalar) {
  constexpr size_t kPointBytes = 65;
  const std::unique_ptr<EC_POINT, FreeBy<EC_POINT_free>> point(EC_POINT_new(group));
  std::array<unsigned char, kPointBytes> bytes;
  MustDerive(EC_POINT_mul(group, point.get(), scalar, nullptr, nullptr, nullptr) == 1 &&
             EC_POINT_point2oct(group, point.get(), POINT_CONVERSION_UNCOMPRESSED, bytes.data(),
                                bytes.size(), nullptr) == bytes.size());
  const std::unique_ptr<OSSL_PARAM_BLD, FreeBy<OSSL_PARAM_BLD_free>> builder(OSSL_PARAM_BLD_new());
  MustDerive(OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME,
                                             "prime256v1", 0) == 1 &&
             OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, bytes.data(),
                                              bytes.size()) == 1 &&
             OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_PRIV_KEY, scalar) == 1);
  const std::unique_ptr<OSSL_PARAM, FreeBy<OSSL_PARAM_free>> parameters(
      OSSL_PARAM_BLD_to_param(builder.get()));
  const std::unique_ptr<EVP_PKEY_CTX, FreeBy<EVP_PKEY_CTX_free>> context(
      EVP_PKEY_CTX_new_from_name(nullptr, "EC", nullptr));
  EVP_PKEY* key = nullptr;
  MustDerive(EVP_PKEY_fromdata_init(context.get()) == 1 &&
             EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_KEYPAIR, parameters.get()) == 1);
  return KeyPtr(key);
}

// The text of a secret, which is wiped with it.
struct Wiped {
  std::string text;
  ~Wiped() { OPENSSL_cleanse(text.data(), text.size()); }
};

}  // namespace

absl::StatusOr<ClusterSecret> ClusterSecret::Parse(std::string text) {
  auto read = TextOfFile(std::move(text));
  if (!read.ok()) return read.status();
  const Wiped plain{*std::move(read)};
  std::vector<std::string> masters;
  for (const absl::string_view raw : absl::StrSplit(plain.text, '\n')) {
    const absl::string_view line = absl::StripAsciiWhitespace(raw);
    if (line.empty() || line[0] == '#') continue;
    if (std::any_of(line.begin(), line.end(), absl::ascii_isspace)) {
      return absl::InvalidArgumentError(
          "a secret has no blanks in it, and a comment begins with #; `openssl rand -hex 32` makes "
          "a secret");
    }
    if (line.size() < kLeastCharacters) {
      return absl::InvalidArgumentError(absl::StrCat(
          "a secret must have at least ", kLeastCharacters,
          " characters, so that nobody can guess it; `openssl rand -hex 32` makes one"));
    }
    masters.push_back(MasterOf(line));
  }
  if (!masters.empty()) return ClusterSecret(std::move(masters));
  return absl::InvalidArgumentError(
      "no secret in it; copy the file of another member, or make one for a new cluster with "
      "`openssl rand -hex 32`");
}

KeyPtr ClusterSecret::KeyFor(size_t number, std::string_view purpose) const {
  const std::unique_ptr<EC_GROUP, FreeBy<EC_GROUP_free>> group(
      EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1));
  const std::string name = absl::StrCat("key ", ToAbsl(purpose));
  const std::string bytes =
      HmacSha256(masters_[number], name + " 1") + HmacSha256(masters_[number], name + " 2");
  return KeyWith(group.get(), ScalarOf(bytes, EC_GROUP_get0_order(group.get())).get());
}

std::string ClusterSecret::BytesFor(size_t number, std::string_view purpose) const {
  return HmacSha256(masters_[number], absl::StrCat("bytes ", ToAbsl(purpose)));
}

std::string ClusterSecret::ProofOf(size_t number, std::string_view text) const {
  constexpr size_t kProofBytes = 16;
  return HmacSha256(masters_[number], absl::StrCat("proof ", ToAbsl(text))).substr(0, kProofBytes);
}

}  // namespace keelson::server
