// Small conversions between bytes and what people read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/human_bytes.h"

namespace keelson::kvctl {

// "\x66\x6f\x6f"
std::string HexBytes(std::string_view bytes);

// With backslash escapes for what is not printable; UTF-8 stays as it is.
std::string Escaped(std::string_view bytes);

// The same in double quotes, with those inside escaped.
std::string Quoted(std::string_view bytes);

// Ids are written in lower-case hexadecimal. They are read back from that, also with 0x in front,
// or from the decimal number that JSON has, if it has more than 16 digits.
std::string HexId(uint64_t id);
// A lease id as etcdctl prints it: of sixteen digits.
std::string LeaseText(int64_t id);
absl::StatusOr<int64_t> ParseLeaseId(const std::string& text);

// A member's; none if `text` is no id.
std::optional<uint64_t> ParseMemberId(const std::string& text);

// The message of a failure without what gRPC adds to it: the address of a member that the message
// names already, and names of its own layers.
std::string PlainFailure(std::string_view message);
// "MEMBER: message", as above; the member is named once.
std::string FailureOf(const std::string& member, std::string_view message);
// The message alone, for a table that has the member in a column of its own.
std::string FailureBeside(const std::string& member, std::string_view message);

// "1.402638ms", "5.2s"
std::string HumanDuration(absl::Duration duration);

// The words of a line: separated by blanks; "double quotes" with backslash escapes, 'single quotes'
// without. InvalidArgument for an open quote.
absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line);

// Reads one double-quoted string at the start of `text` and drops it from there.
absl::StatusOr<std::string> TakeQuoted(std::string_view& text);

}  // namespace keelson::kvctl
