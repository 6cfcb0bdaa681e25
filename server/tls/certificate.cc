#include "server/tls/certificate.h"

#include <array>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/sha256.h"

namespace keelson::server {
namespace {

std::string EscapedForName(std::string_view value) {
  const size_t first = value.find_first_not_of(" \r");
  const size_t last = value.find_last_not_of(" \r");
  std::string escaped;
  for (size_t at = 0; at < value.size(); ++at) {
    if (at < first || at > last || std::string_view(",=+<>#;\"\\").find(value[at]) != value.npos) {
      escaped.push_back('\\');
    }
    escaped.append(value[at] == '\0' ? "\\00" : value.substr(at, 1));
  }
  return escaped;
}

// RFC 2253 has keywords for nine attributes. Others are written as an OID and their DER bytes.
std::string AttributeText(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* const type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* const value = X509_NAME_ENTRY_get_data(entry);
  const int nid = OBJ_obj2nid(type);
  const bool has_keyword = nid == NID_commonName || nid == NID_countryName ||
                           nid == NID_localityName || nid == NID_stateOrProvinceName ||
                           nid == NID_organizationName || nid == NID_organizationalUnitName ||
                           nid == NID_streetAddress || nid == NID_domainComponent ||
                           nid == NID_userId;
  unsigned char* bytes = nullptr;
  const int size =
      has_keyword ? ASN1_STRING_to_UTF8(&bytes, value) : i2d_ASN1_PRINTABLE(value, &bytes);
  const std::string text =
      size > 0 ? std::string(reinterpret_cast<char*>(bytes), static_cast<size_t>(size)) : "";
  OPENSSL_free(bytes);
  if (has_keyword) return absl::AsciiStrToUpper(OBJ_nid2sn(nid)) + "=" + EscapedForName(text);
  std::array<char, 128> oid{};
  OBJ_obj2txt(oid.data(), oid.size(), type, 1);
  return std::string(oid.data()) + "=#" + absl::BytesToHexString(text);
}

}  // namespace

std::string SubjectOf(const X509* certificate) {
  const X509_NAME* const name = X509_get_subject_name(certificate);
  std::string subject;
  std::string group;  // attributes of one level stay in their order, and the levels are reversed
  const int count = X509_NAME_entry_count(name);
  for (int i = 0; i < count; ++i) {
    const X509_NAME_ENTRY* const entry = X509_NAME_get_entry(name, i);
    group += (group.empty() ? "" : "+") + AttributeText(entry);
    if (i + 1 < count &&
        X509_NAME_ENTRY_set(X509_NAME_get_entry(name, i + 1)) == X509_NAME_ENTRY_set(entry))
      continue;
    subject.insert(0, subject.empty() ? group : group + ",");
    group.clear();
  }
  return subject;
}

std::string DigestOf(const EVP_PKEY* key) {
  unsigned char* bytes = nullptr;
  const int size = i2d_PUBKEY(key, &bytes);
  KEELSON_CHECK(size > 0, "a key that was read has a form");
  Sha256 digest;
  digest.Add({reinterpret_cast<const char*>(bytes), static_cast<size_t>(size)});
  OPENSSL_free(bytes);
  return digest.Finish();
}

}  // namespace keelson::server
