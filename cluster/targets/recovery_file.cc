#include "cluster/targets/recovery_file.h"

#include <sys/random.h>
#include <unistd.h>

#include <filesystem>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/bounded_read.h"
#include "base/check.h"
#include "base/text_file.h"
#include "cluster/model/codec.h"

namespace keelson::targets {
namespace {

// One field on each line, since users copy passwords from the file and edit locations in it.
void AppendIndented(const JsonValue& value, const std::string& indent, std::string* out) {
  if (value.members.empty()) return absl::StrAppend(out, ToJson(value));
  const char* separator = "{\n";
  for (const auto& [name, member] : value.members) {
    absl::StrAppend(out, separator, indent, "  ", ToJson(JsonValue::Text(name)), ": ");
    AppendIndented(member, indent + "  ", out);
    separator = ",\n";
  }
  absl::StrAppend(out, "\n", indent, "}");
}

}  // namespace

void Describe(model::Fields<RecoveryFile>& field) {
  field("keelson_recovery_file", &RecoveryFile::version, model::kRequired);
  field("targets", &RecoveryFile::targets, model::kRequired);
  field("untested", &RecoveryFile::untested);
}

absl::StatusOr<RecoveryFile> ReadRecoveryFile(const std::string& path) {
  const auto bytes = ReadInputFile(path);
  if (!bytes.ok()) return bytes.status();
  const auto text = TextOfFile(*bytes);
  auto file = text.ok() ? model::DecodeText<RecoveryFile>(*text) : text.status();
  if (!file.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is not a recovery file: ", file.status().message()));
  }
  if (file->version == RecoveryFile().version) return file;
  return absl::InvalidArgumentError(path + " was written by a later version; upgrade kvctl");
}

std::string TextOfRecoveryFile(const RecoveryFile& file) {
  std::string text;
  AppendIndented(model::Encode(file), "", &text);
  return text + "\n";
}

absl::Status WriteRecoveryFile(const std::string& path, const RecoveryFile& file) {
  // A link may lead to the safe place in which the user keeps the file.
  std::error_code error;
  const std::string real = std::filesystem::canonical(path, error);
  return WriteFileAtomically(error ? path : real, TextOfRecoveryFile(file));
}

std::string NewPassword() {
  std::string bytes(32, '\0');
  KEELSON_CHECK(getentropy(bytes.data(), bytes.size()) == 0, "the kernel has random bytes");
  return absl::BytesToHexString(bytes);
}

}  // namespace keelson::targets
