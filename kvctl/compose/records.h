// Prints lists as Docker's --format does: a table, JSON lines, or a template.
#pragma once

#include <map>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/json_value.h"

namespace keelson::kvctl {

struct Record {
  JsonValue fields = {};                           // an object, with Docker's names
  std::map<std::string, std::string> labels = {};  // for {{.Label "NAME"}}
};

struct RecordLayout {
  std::string table = {};                           // the template for "table", without that word
  std::map<std::string, std::string> headers = {};  // by field; by default its name in capitals
};

// `format` is empty, "table", "json", "table TEMPLATE" or "TEMPLATE". Of Go's templates it knows
// {{.Field}}, {{.Label "NAME"}}, and `json`, `upper` and `lower` before them or before a lone dot.
// Anything else is InvalidArgument, and then nothing is printed.
absl::Status PrintRecords(const std::vector<Record>& records, const RecordLayout& layout,
                          const std::string& format, std::ostream& out);

// As Docker prints them: "1.23MB", "1.177MiB" and "About a minute".
std::string DecimalSize(int64_t bytes);
std::string BinarySize(int64_t bytes);
std::string RoughDuration(absl::Duration duration);

// Reads the value of --since or --until: a duration before `now`, a date with an optional time and
// zone, or seconds since 1970.
absl::StatusOr<absl::Time> ParseMoment(const std::string& text, absl::Time now);

}  // namespace keelson::kvctl
