// The digests in the names of files, volumes and networks.
#pragma once

#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "base/sha256.h"

namespace keelson::model {

// Returns the first `bytes` bytes of the SHA-256, as hexadecimal digits.
inline std::string HexDigest(std::string_view text, size_t bytes = Sha256::kDigestBytes) {
  Sha256 digest;
  digest.Add(text);
  return absl::BytesToHexString(digest.Finish().substr(0, bytes));
}

}  // namespace keelson::model
