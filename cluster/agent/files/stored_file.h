// Reads the files that applications ship through the store, where each is kept in numbered parts.
#pragma once

#include <string>

#include "client/keelson/kv.h"

namespace keelson::agent {

// NotFound if the content does not match the digest.
client::Future<std::string> ReadStoredFile(client::Kv kv, std::string digest);

// Concatenates the parts of `name` without checking that they are complete.
client::Future<std::string> ReadStoredParts(client::Kv kv, std::string name);

absl::Status IncompleteFileError(const std::string& name);

}  // namespace keelson::agent
