#include "cluster/agent/files/stored_file.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/model/digest.h"
#include "cluster/model/keys.h"

namespace keelson::agent {

absl::Status IncompleteFileError(const std::string& name) {
  return absl::NotFoundError(
      absl::StrCat("the file ", name.substr(0, 12),
                   "... is incomplete in the store: run `kvctl up` to upload it again"));
}

client::Future<std::string> ReadStoredParts(client::Kv kv, std::string name) {
  // The name determines the content, so a stale read is safe if no quorum responds.
  KEELSON_AWAIT_VALUE(parts, kv.GetAsync(client::KeyRange::Prefix(model::FilePrefix(name)), {},
                                         {.read = {.stale_ok = true}}));
  // The keys do not sort numerically.
  std::string content;
  for (size_t part = 0; part < parts.kvs.size(); ++part) {
    const std::string key = model::FilePartKey(name, static_cast<int64_t>(part));
    for (const client::KeyValue& pair : parts.kvs) {
      if (pair.key == key) content += pair.value;
    }
  }
  co_return content;
}

client::Future<std::string> ReadStoredFile(client::Kv kv, std::string digest) {
  KEELSON_AWAIT_VALUE(content, ReadStoredParts(std::move(kv), digest));
  if (model::HexDigest(content) != digest) co_return IncompleteFileError(digest);
  co_return content;
}

}  // namespace keelson::agent
