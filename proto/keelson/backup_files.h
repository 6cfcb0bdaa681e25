// The names of the files in a backup directory, which kvctl writes and kvd reads.
#pragma once

#include <cstdint>
#include <string_view>

namespace keelson::backup_files {

inline constexpr uint32_t kChangeFileFormat = 1;

// A full backup is named by its time in UTC. Names sort by time, and have no colon, which some file
// systems refuse. The formats are those of absl::FormatTime and absl::ParseTime.
inline constexpr char kNameFormat[] = "keelson-%Y-%m-%dT%H-%M-%E3SZ.db";
inline constexpr char kNameParseFormat[] = "keelson-%Y-%m-%dT%H-%M-%E*SZ.db";

// The change file of the full backup NAME is NAME.changes.
inline constexpr char kChangesSuffix[] = ".changes";

inline bool IsFullBackupName(std::string_view name) {
  constexpr std::string_view kPattern = "keelson-0000-00-00T00-00-00.000Z.db";
  if (name.size() != kPattern.size()) return false;
  for (size_t i = 0; i < name.size(); ++i) {
    const bool is_digit = name[i] >= '0' && name[i] <= '9';
    if (kPattern[i] == '0' ? !is_digit : name[i] != kPattern[i]) return false;
  }
  return true;
}

// Returns the name of the full backup to which a file belongs, or nothing for any other file.
inline std::string_view FullBackupOf(std::string_view name) {
  if (name.ends_with(kChangesSuffix)) name.remove_suffix(sizeof(kChangesSuffix) - 1);
  return IsFullBackupName(name) ? name : std::string_view();
}

}  // namespace keelson::backup_files
