// Finds the file or the directory at a path, in a batch or in a view.
#pragma once

#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/keelson/v2.pb.h"
#include "server/access/judge.h"
#include "storage/mvcc/types.h"

namespace keelson::server::v2 {

// Both return null if there is no such key.
struct KeyReader {
  absl::FunctionRef<absl::StatusOr<storage::KeyValuePtr>(std::string_view key)> get;
  absl::FunctionRef<absl::StatusOr<storage::KeyValuePtr>(std::string_view prefix)> first_below;
};

// Returns nothing for a record that cannot be read, which only a backup of etcd can bring.
std::optional<v1::V2Node> DecodeRecord(std::string_view value);

// A file as v3 knows it. Its record, if that has the same modification revision, corrects it.
v1::V2Node FileOf(const storage::KeyValueRef& pair);
void AddRecordToFile(const v1::V2Node& record, v1::V2Node* file);
// A directory that exists only because a v3 client has written `first_key` below it.
v1::V2Node ImpliedDirectory(std::string_view path, const storage::KeyValueRef& first_key);

// Looks only at `path`, not at its parents. A file hides a directory of the same name.
absl::StatusOr<std::optional<v1::V2Node>> FindNode(const KeyReader& reader, std::string_view path);

// Returns error 100 with the first missing part of `path`, or 104 if a parent is a file.
// REQUIRES: FindNode has found nothing.
absl::StatusOr<v1::V2Error> ExplainMissing(const KeyReader& reader, std::string_view path);

// A file needs the permission for its key, and a directory for all keys below it. For a missing
// node, which is null, either one is enough.
enum class Use { kRead, kReadAndWrite };
bool MayUse(const Judge& judge, Use use, std::string_view path, const v1::V2Node* node);

}  // namespace keelson::server::v2
