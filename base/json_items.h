// Reads JSON documents that are mostly one long array, without building the tree of that array.
#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/json_value.h"

namespace keelson {

// `in_member` is false for an item of the outermost array. An error ends the parsing.
using JsonItemVisitor = absl::FunctionRef<absl::Status(const JsonValue& item, bool in_member)>;

// Like TakeJson, but passes the items of some arrays to `visit` and leaves these arrays empty: the
// value itself, and the member named `member` of the value or of one of its items.
absl::StatusOr<JsonValue> TakeJsonItems(std::string_view& text, std::string_view member,
                                        JsonItemVisitor visit);

}  // namespace keelson
