#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <istream>

#include "base/bounded_read.h"
#include "cluster/compose/files.h"

namespace keelson::compose {
namespace {

namespace fs = std::filesystem;

absl::Status ErrorOf(const std::error_code& error) {
  const std::string text = error.message();
  if (error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory) {
    return absl::NotFoundError(text);
  }
  return absl::FailedPreconditionError(text);
}

Entry::Kind KindOf(const fs::file_status& status) {
  switch (status.type()) {
    case fs::file_type::regular:
      return Entry::Kind::kFile;
    case fs::file_type::directory:
      return Entry::Kind::kDirectory;
    case fs::file_type::symlink:
      return Entry::Kind::kLink;
    default:
      return Entry::Kind::kOther;
  }
}

absl::StatusOr<Entry> EntryOf(const fs::path& path, const fs::file_status& status) {
  Entry entry{.kind = KindOf(status), .name = path.filename().string()};
  entry.mode = static_cast<uint32_t>(status.permissions() & fs::perms::mask);
  struct stat facts {};
  if ((entry.kind == Entry::Kind::kLink ? lstat : stat)(path.c_str(), &facts) != 0)
    return ErrorOf({errno, std::generic_category()});
  entry.uid = facts.st_uid;
  entry.gid = facts.st_gid;
  std::error_code error;
  if (entry.kind == Entry::Kind::kFile) entry.size = fs::file_size(path, error);
  if (!error && fs::is_symlink(path, error)) entry.link = fs::read_symlink(path, error).string();
  if (error) return ErrorOf(error);
  return entry;
}

class Disk : public Files {
 public:
  explicit Disk(std::istream& in) : in_(in) {}

  absl::StatusOr<Entry> Look(const std::string& path) override {
    std::error_code error;
    const fs::file_status status = fs::status(path, error);
    if (error) return ErrorOf(error);
    return EntryOf(path, status);
  }

  absl::StatusOr<std::vector<Entry>> List(const std::string& path) override {
    std::vector<Entry> entries;
    std::error_code error;
    for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
      const fs::file_status status = at->symlink_status(error);
      if (error) break;
      auto entry = EntryOf(at->path(), status);
      if (!entry.ok()) return entry.status();
      entries.push_back(*std::move(entry));
    }
    if (error) return ErrorOf(error);
    std::sort(entries.begin(), entries.end(),
              [](const Entry& a, const Entry& b) { return a.name < b.name; });
    return entries;
  }

  absl::StatusOr<std::string> Read(const std::string& path, uint64_t most) override {
    if (path == "-") return ReadBounded(in_, most);
    std::error_code error;
    if (fs::is_directory(path, error)) return absl::FailedPreconditionError("it is a directory");
    return ReadBounded(path, most);
  }

 private:
  std::istream& in_;
};

}  // namespace

std::unique_ptr<Files> DiskFiles(std::istream& in) { return std::make_unique<Disk>(in); }

}  // namespace keelson::compose
