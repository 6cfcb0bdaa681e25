// MD5, for protocols that prescribe it. It does not resist collisions.
#pragma once

#include <string>
#include <string_view>

namespace keelson {

// Returns the digest of `data`, 16 bytes.
std::string Md5(std::string_view data);

}  // namespace keelson
