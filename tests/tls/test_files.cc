#include "tests/tls/test_files.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace keelson::server {

TestFiles::TestFiles() : authority_(Authority::Make("test authority", NowSeconds(), 10 * kDay)) {
  files["ca"] = authority_.cert();
}

void TestFiles::Issue(const std::string& name, std::vector<std::string> hosts,
                      int64_t valid_seconds) {
  CertificateWish wish;
  wish.common_name = name;
  wish.hosts = std::move(hosts);
  wish.now = NowSeconds();
  wish.valid_seconds = valid_seconds;
  auto issued = authority_.Issue(wish);
  KEELSON_CHECK(issued.ok(), "the hosts of a test can be named");
  files[name + ".crt"] = issued->cert;
  files[name + ".key"] = issued->key;
}

void TestFiles::Revoke(const std::vector<std::string>& names) {
  std::vector<std::string> certs;
  certs.reserve(names.size());
  for (const std::string& name : names) certs.push_back(files.at(name + ".crt"));
  files["crl"] = authority_.Revoke(certs, NowSeconds());
}

TlsSettings TestFiles::Of(const std::string& name) const {
  TlsSettings settings;
  settings.cert_file = name + ".crt";
  settings.key_file = name + ".key";
  settings.ca_file = "ca";
  return settings;
}

std::shared_ptr<TlsContext> TestFiles::Open(TlsSettings settings) {
  const auto read = [this](const std::string& path) -> absl::StatusOr<std::string> {
    const auto found = files.find(path);
    if (found != files.end()) return found->second;
    return absl::NotFoundError(absl::StrCat(path, ": No such file or directory"));
  };
  auto context = TlsContext::Open(std::move(settings), read,
                                  [this](const std::string& why) { warnings.push_back(why); });
  KEELSON_CHECK(context.ok(), "the files of a test are good");
  return *std::move(context);
}

}  // namespace keelson::server
