#include "cluster/ingress/access_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <filesystem>
#include <map>
#include <set>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/os.h"
#include "base/try.h"
#include "base/view.h"
#include "cluster/model/digest.h"

namespace keelson::ingress {
namespace {

constexpr size_t kAppDigits = 24;
constexpr size_t kServiceDigits = 8;
constexpr size_t kTimeLength = 30;
constexpr char kNewerFile[] = ".log";
constexpr char kOlderFile[] = ".old";

std::string StemOf(const model::AppId& app) { return model::HexDigest(app.str(), kAppDigits / 2); }
std::string TagOf(const std::string& service) {
  return model::HexDigest(service, kServiceDigits / 2);
}
std::string LogTimeOf(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", time, absl::UTCTimeZone());
}

// A visitor chooses parts of the text, and a terminal would obey control characters.
void AppendPrintable(absl::string_view text, std::string* out) {
  for (const char c : text) {
    if (absl::ascii_isprint(static_cast<unsigned char>(c))) {
      out->push_back(c);
    } else {
      absl::StrAppend(out, "\\x", absl::Hex(static_cast<unsigned char>(c), absl::kZeroPad2));
    }
  }
}

// Reads a file that may still grow, also after it has been renamed or deleted.
class GrowingFile {
 public:
  explicit GrowingFile(const std::string& path)
      : file_(open(path.c_str(), O_RDONLY | O_CLOEXEC)), error_(file_.ok() ? 0 : errno) {}

  absl::Status status() const {
    return error_ == 0 || error_ == ENOENT
               ? absl::OkStatus()
               : absl::ErrnoToStatus(error_, "cannot read the access log");
  }

  bool IsSameAs(const GrowingFile& other) const {
    struct stat own {};
    struct stat others {};
    return fstat(file_.get(), &own) == 0 && fstat(other.file_.get(), &others) == 0 &&
           own.st_ino == others.st_ino;
  }

  // Passes on the whole lines that are new. Returns false if `take` has, or after an error.
  bool ReadLines(const std::function<bool(std::string_view)>& take) {
    std::string block(file_.ok() ? 1 << 16 : 0, '\0');
    while (file_.ok()) {
      const ssize_t count = pread(file_.get(), block.data(), block.size(), offset_);
      if (count < 0) error_ = errno;
      if (count <= 0) break;
      const absl::string_view part(block.data(), static_cast<size_t>(count));
      const size_t end = part.rfind('\n');
      if (end == absl::string_view::npos && part.size() < block.size()) break;
      offset_ += static_cast<off_t>(std::min(end, part.size() - 1) + 1);
      for (const absl::string_view line : absl::StrSplit(part.substr(0, end), '\n')) {
        if (!take({line.data(), line.size()})) return false;
      }
    }
    return status().ok();
  }

 private:
  OwnedFd file_;
  int error_;
  off_t offset_ = 0;
};

class LineChoice {
 public:
  LineChoice(const std::vector<std::string>& services, int64_t since)
      : since_(LogTimeOf(absl::FromUnixSeconds(since))) {
    for (const std::string& service : services) tags_.insert(TagOf(service));
  }

  // A power loss may have left a part of a line, or zeros.
  bool Has(std::string_view line) const {
    if (line.size() <= kTextStart || line[kTimeLength - 1] != 'Z' || line[kTextStart - 1] != ' ')
      return false;
    return line >= since_ &&
           (tags_.empty() || tags_.contains(line.substr(kTimeLength + 1, kServiceDigits)));
  }
  static engine::LogLine Split(std::string_view line) {
    return {line.substr(0, kTimeLength), line.substr(kTextStart)};
  }

 private:
  static constexpr size_t kTextStart = kTimeLength + kServiceDigits + 2;

  const std::string since_;
  std::set<std::string, std::less<>> tags_;
};

// Passes on the stored lines, or the last `tail` of them. Returns false if `pass` has.
bool ReadPast(const std::vector<GrowingFile*>& files, const LineChoice& choice, int64_t tail,
              const std::function<bool(std::string_view)>& pass) {
  std::deque<std::string> last;
  const auto keep = [&](std::string_view line) {
    if (tail <= 0) return pass(line);
    if (choice.Has(line)) last.emplace_back(line);
    if (std::ssize(last) > tail) last.pop_front();
    return true;
  };
  return std::ranges::all_of(files, [&keep](GrowingFile* file) { return file->ReadLines(keep); }) &&
         std::ranges::all_of(last, pass);
}

}  // namespace

std::string LogOwnerOf(const model::ServiceId& service) {
  return StemOf(service.app) + TagOf(service.name);
}

absl::Status AccessLog::Append(std::string_view lines) {
  std::map<std::string, std::string> texts;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(lines), '\n', absl::SkipEmpty())) {
    const std::vector<absl::string_view> parts = absl::StrSplit(line, absl::MaxSplits(' ', 2));
    int64_t micros = 0;
    if (parts.size() != 3 || parts[0].size() != kAppDigits + kServiceDigits ||
        !std::ranges::all_of(parts[0], absl::ascii_isxdigit) ||
        !absl::SimpleAtoi(parts[1], &micros))
      continue;
    // A reader resumes after the time of its last line.
    last_time_ = std::max(absl::FromUnixMicros(micros), last_time_ + absl::Nanoseconds(1));
    std::string& text = texts[std::string(parts[0].substr(0, kAppDigits))];
    absl::StrAppend(&text, LogTimeOf(last_time_), " ", parts[0].substr(kAppDigits), " ");
    AppendPrintable(parts[2], &text);
    text += '\n';
  }
  if (!texts.empty()) KEELSON_TRY(CreatePrivateDirectory(directory_));
  absl::Status status;
  for (const auto& [stem, text] : texts) {
    status.Update(AppendTo(absl::StrCat(directory_, "/", stem), text));
    unswept_bytes_ += std::ssize(text);
  }
  if (unswept_bytes_ >= limits_.file_bytes) Sweep();
  return status;
}

absl::Status AccessLog::AppendTo(const std::string& stem, const std::string& text) const {
  const std::string path = stem + kNewerFile;
  struct stat facts {};
  if (stat(path.c_str(), &facts) == 0 && facts.st_size + std::ssize(text) > limits_.file_bytes) {
    if (rename(path.c_str(), (stem + kOlderFile).c_str()) != 0)
      return absl::ErrnoToStatus(errno, "cannot rename " + path);
    facts.st_size = 0;
  }
  const OwnedFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  if (file.ok() && file.WriteAll(text)) return absl::OkStatus();
  absl::Status status = absl::ErrnoToStatus(errno, "cannot write " + path);
  if (file.ok()) std::ignore = ftruncate(file.get(), facts.st_size);
  return status;
}

void AccessLog::Sweep() {
  unswept_bytes_ = 0;
  // Older files go first, and large ones before small ones, so that quiet applications keep theirs.
  std::set<std::tuple<bool, int64_t, std::string>, std::greater<>> files;
  int64_t total = 0;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, ignored)) {
    const std::string path = entry.path();
    struct stat facts {};
    if (stat(path.c_str(), &facts) != 0) continue;
    if (absl::Now() - absl::TimeFromTimespec(os::ModifiedAt(facts)) > limits_.idle) {
      unlink(path.c_str());
      continue;
    }
    files.emplace(path.ends_with(kOlderFile), facts.st_size, path);
    total += facts.st_size;
  }
  // The next sweep comes after another `file_bytes`.
  for (const auto& [is_older, size, path] : files) {
    if (total <= limits_.total_bytes - limits_.file_bytes) break;
    if (unlink(path.c_str()) == 0) total -= size;
  }
}

absl::Status AccessLog::Read(const model::AppId& app, const std::vector<std::string>& services,
                             const engine::LogQuery& query, const engine::LogLineSink& take,
                             const std::function<bool()>& is_cancelled) const {
  const std::string stem = absl::StrCat(directory_, "/", StemOf(app));
  const LineChoice choice(services, query.since);
  const auto pass = [&](std::string_view line) {
    return !choice.Has(line) || take(LineChoice::Split(line));
  };
  // In this order, a rename between the two loses no line.
  GrowingFile newer(stem + kNewerFile);
  GrowingFile older(stem + kOlderFile);
  const auto files = newer.IsSameAs(older) ? std::vector{&newer} : std::vector{&older, &newer};
  bool goes_on = ReadPast(files, choice, query.tail, pass) && query.follow;
  KEELSON_TRY(older.status());
  older = GrowingFile("");  // An open file would keep its space on the disk.
  while (goes_on && !is_cancelled()) {
    GrowingFile next(stem + kNewerFile);
    goes_on = newer.ReadLines(pass);
    if (goes_on && !next.IsSameAs(newer)) newer = std::move(next);
    absl::SleepFor(absl::Milliseconds(100));
  }
  return newer.status();
}

}  // namespace keelson::ingress
