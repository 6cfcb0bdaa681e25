// What people wrote for a command: a file, or the standard input.
#pragma once

#include <istream>
#include <string>

#include "absl/status/statusor.h"
#include "base/bounded_read.h"

namespace keelson::kvctl {

// Whether `name` is "-" or another name of the standard input.
bool IsStandardInput(const std::string& name);

// "NAME: ", to begin a message with; "" for the standard input.
std::string NameOfInput(const std::string& name);

// All bytes of the file `name`, or of `in` if that is the standard input. InvalidArgument names the
// file; for a backup of a whole member or of etcd it says what to do with that.
absl::StatusOr<std::string> ReadInput(const std::string& name, std::istream& in,
                                      const LargerLimit& limit = nullptr);

// The same as text, however it was saved (base/text_file.h).
absl::StatusOr<std::string> ReadTextInput(const std::string& name, std::istream& in,
                                          const LargerLimit& limit = nullptr);

}  // namespace keelson::kvctl
