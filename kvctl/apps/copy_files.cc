#include "kvctl/apps/copy_files.h"

#include <array>
#include <filesystem>
#include <istream>
#include <ostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/keelson/outcome.h"
#include "cluster/api/data_client.h"
#include "kvctl/apps/local_archive.h"

namespace keelson::kvctl {
namespace {

// Splits both "/a/b/" and "/a/b" into "/a" and "b".
std::pair<std::string, std::string> Split(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return {".", path};
  return {slash == 0 ? "/" : path.substr(0, slash), path.substr(slash + 1)};
}

// "DIRECTORY/." means the contents of the directory.
bool MeansContents(const std::string& path) { return path == "." || absl::EndsWith(path, "/."); }

bool IsDirectory(api::HostClient& hosts, const api::HostAddress& host, api::FilesPlace place) {
  absl::StrAppend(&place.path, "/.");
  return hosts.GetFiles(host, place)->Next().ok();
}

std::string ReadPart(std::istream& in) {
  std::array<char, 65536> part;
  in.read(part.data(), part.size());
  return std::string(part.data(), static_cast<size_t>(in.gcount()));
}

// With a `name`, the entries of the archive are put into a directory of that name.
absl::Status SendInput(std::istream& in, const std::string& name, api::FileSink& sink) {
  const auto write = [&sink](std::string_view bytes) { return sink.Write(bytes); };
  absl::Status read;
  if (name.empty()) {
    for (std::string part = ReadPart(in); !part.empty() && write(part);) part = ReadPart(in);
  } else {
    read = NestArchive([&in] { return absl::StatusOr<std::string>(ReadPart(in)); }, name, write);
  }
  const absl::Status finished = sink.Finish();
  return finished.ok() ? read : finished;
}

absl::Status ToHost(Invocation& invocation, api::HostClient& hosts, const Copy& copy) {
  api::FilesPlace to = copy.place;
  // The engine ignores the owner and mode of an archive's root, unless that has a name.
  std::string root;
  if (copy.archive && !to.volume.empty() && (to.path.empty() || to.path == "." || to.path == "/") &&
      (copy.local == "-" || MeansContents(copy.local))) {
    to.path = "..";
    root = api::kVolumeMountName;
  }
  if (copy.local == "-") return SendInput(invocation.in(), root, *hosts.PutFiles(copy.host, to));
  std::error_code ignored;
  if (!std::filesystem::exists(std::filesystem::symlink_status(copy.local, ignored))) {
    return absl::NotFoundError(absl::StrCat("there is no ", copy.local, " here"));
  }
  std::string name = Split(copy.local).second;
  if (MeansContents(copy.local)) {
    name = root;
  } else if (!absl::EndsWith(to.path, "/") && !IsDirectory(hosts, copy.host, to)) {
    std::tie(to.path, name) = Split(to.path);
  }
  const auto sink = hosts.PutFiles(copy.host, to);
  const absl::Status packed =
      PackFiles(copy.local, name, [&sink](std::string_view bytes) { return sink->Write(bytes); });
  // If the host refused the archive, its error explains the failed write.
  absl::Status status = packed.ok() ? sink->Finish() : packed;
  if (!packed.ok()) {
    const absl::Status refused = sink->Finish();
    if (!refused.ok()) status = refused;
  }
  return status;
}

absl::Status FromHost(Invocation& invocation, api::HostClient& hosts, const Copy& copy) {
  const auto source = hosts.GetFiles(copy.host, copy.place);
  if (copy.local == "-") {
    while (true) {
      const auto part = source->Next();
      if (!part.ok() || part->empty()) return part.status();
      invocation.out() << *part;
    }
  }
  std::string directory = copy.local;
  std::string name;
  std::error_code ignored;
  const bool there = std::filesystem::is_directory(copy.local, ignored);
  if (MeansContents(copy.place.path)) {
    name = ".";
    if (!there) std::filesystem::create_directory(copy.local, ignored);
  } else if (!there) {
    std::tie(directory, name) = Split(copy.local);
  }
  return UnpackFiles([&source] { return source->Next(); }, directory, name,
                     copy.archive ? Owners::kKeep : Owners::kDrop);
}

}  // namespace

CopyEnd ParseCopyEnd(const std::string& word) {
  const size_t colon = word.find(':');
  const bool here = colon == std::string::npos || colon == 0 || word[0] == '.' || word[0] == '/' ||
                    word.find('/') < colon;
  if (here) return {.path = word};
  return {.owner = word.substr(0, colon), .path = word.substr(colon + 1)};
}

absl::Status CopyFiles(Invocation& invocation, api::HostClient& hosts, const Copy& copy) {
  if (copy.to_host) return ToHost(invocation, hosts, copy);
  // A download changes nothing in the cluster.
  const absl::Status status = FromHost(invocation, hosts, copy);
  return status.ok() ? status : client::WithOutcome(status, client::Outcome::kFailed);
}

}  // namespace keelson::kvctl
