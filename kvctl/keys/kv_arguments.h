// The arguments and flags of get, put and del: shared by those commands and by the lines of a
// transaction.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/keelson/client.h"
#include "kvctl/cli/flags.h"

namespace keelson::kvctl {

std::vector<FlagSpec> GetFlags();
std::vector<FlagSpec> PutFlags();
std::vector<FlagSpec> DeleteFlags();

struct GetArguments {
  client::KeyRange range;
  client::GetOptions options = {};
};
struct PutArguments {
  std::string key;
  std::optional<std::string> value = {};  // none: to be read from the input
  client::PutOptions options = {};
};
struct DeleteArguments {
  client::KeyRange range;
  client::DeleteOptions options = {};
};

absl::StatusOr<GetArguments> ReadGetArguments(const ParsedFlags& flags);
absl::StatusOr<PutArguments> ReadPutArguments(const ParsedFlags& flags);
absl::StatusOr<DeleteArguments> ReadDeleteArguments(const ParsedFlags& flags);

FlagSpec GlobFlag();
// The one argument of a command with --glob. REQUIRES: the command declares --prefix.
absl::StatusOr<client::KeyRange> ReadPattern(const ParsedFlags& flags);
// Adds the cause if a server without patterns has refused `range`.
absl::Status ExplainPatternRefusal(const absl::Status& status, const client::KeyRange& range);

// KEY [RANGE_END] with --prefix and, where declared, --from-key.
absl::StatusOr<client::KeyRange> ReadRange(const std::vector<std::string>& arguments, bool prefix,
                                           bool from_key);

}  // namespace keelson::kvctl
