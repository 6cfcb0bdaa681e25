#include "cluster/drivers/drbd/status.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace keelson::drbd {
namespace {

mirror::DiskState ParseDisk(const std::string& name) {
  using enum mirror::DiskState;
  if (name == "UpToDate") return kUpToDate;
  if (name == "Consistent") return kConsistent;
  if (name == "Outdated") return kOutdated;
  if (name == "Inconsistent") return kInconsistent;
  return name == "DUnknown" ? kUnknown : kFailed;
}

mirror::Connection ParseConnection(const std::string& name) {
  using enum mirror::Connection;
  if (name == "StandAlone") return kStandAlone;
  if (name == "Connected") return kConnected;
  if (name.starts_with("Verify")) return kVerifying;
  return absl::StrContains(name, "Sync") || name.starts_with("WFBitMap") ? kSyncing : kConnecting;
}

}  // namespace

// A device's entry is:  1000: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
//                           ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
absl::StatusOr<mirror::DeviceState> ParseStatus(const std::string& proc_drbd,
                                                int64_t minor_number) {
  const std::vector<std::string> words =
      absl::StrSplit(proc_drbd, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
  mirror::DeviceState state;
  auto word = std::find(words.begin(), words.end(), absl::StrCat(minor_number, ":"));
  if (word == words.end()) return state;
  state.up = true;
  while (++word != words.end()) {
    if (*word == "cs:Unconfigured") return mirror::DeviceState();
    const std::pair<std::string, std::string> field = absl::StrSplit(*word, ':');
    const std::pair<std::string, std::string> sides = absl::StrSplit(field.second, '/');
    if (field.first == "cs") {
      state.connection = ParseConnection(field.second);
    } else if (field.first == "ro") {
      state.primary = sides.first == "Primary";
      state.peer_is_primary = sides.second == "Primary";
    } else if (field.first == "ds") {
      state.disk = ParseDisk(sides.first);
      state.peer_disk = ParseDisk(sides.second);
    } else if (field.first == "ns") {
      state.suspended = std::prev(word)->starts_with('s');
    } else if (field.first == "oos") {
      if (!absl::SimpleAtoi(field.second, &state.out_of_sync_bytes)) break;
      state.out_of_sync_bytes *= 1024;
      return state;
    }
  }
  return absl::InternalError(
      absl::StrCat("the entry of device ", minor_number, " in /proc/drbd has an unknown format"));
}

std::vector<std::string> ParseEndpoints(const std::string& shown) {
  const std::vector<std::string> words =
      absl::StrSplit(shown, absl::ByAnyChar(" \t\n;{"), absl::SkipEmpty());
  std::vector<std::string> endpoints;
  for (const char* section : {"_this_host", "_remote_host"}) {
    const auto word = std::find(words.begin(), words.end(), section);
    if (words.end() - word < 4 || word[1] != "address") return {};
    endpoints.push_back(absl::StrCat(word[2], ":", word[3]));
  }
  return endpoints;
}

}  // namespace keelson::drbd
