#include "server/kvd/flags.h"

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/bounded_read.h"
#include "base/view.h"
#include "server/kvd/auth_flags.h"
#include "server/kvd/flag_checks.h"
#include "server/kvd/flag_sources.h"
#include "server/kvd/flag_table.h"
#include "server/kvd/problems.h"
#include "server/kvd/tls_flags.h"
#include "server/kvd/zookeeper_flags.h"

namespace keelson::server {
namespace {

void FillIn(KvdFlags* flags) {
  if (flags->data_dir.empty()) flags->data_dir = flags->name + ".etcd";
  // A member without URLs would serve nobody: an empty list is none given.
  const KvdFlags none;
  for (const auto urls :
       {&KvdFlags::listen_client_urls, &KvdFlags::listen_peer_urls,
        &KvdFlags::advertise_client_urls, &KvdFlags::initial_advertise_peer_urls}) {
    if (SplitUrls(flags->*urls).empty()) flags->*urls = none.*urls;
  }
  for (const auto urls : {&KvdFlags::listen_client_urls, &KvdFlags::listen_client_http_urls,
                          &KvdFlags::listen_metrics_urls, &KvdFlags::listen_peer_urls,
                          &KvdFlags::advertise_client_urls, &KvdFlags::initial_advertise_peer_urls,
                          &KvdFlags::initial_cluster}) {
    flags->*urls = WithSmallSchemes(flags->*urls);
  }
  // Watchers can't be told more often; etcd raises a shorter time, too.
  constexpr KvdFlags::Time kShortest = std::chrono::milliseconds(100);
  KvdFlags::Time& notify = flags->watch_progress_notify_interval;
  if (notify.count() > 0 && notify < kShortest) {
    notify = kShortest;
    flags->warnings.emplace_back(
        "--watch-progress-notify-interval is raised to the shortest one, 100ms");
  }
  if (!flags->initial_cluster.empty()) return;
  for (const std::string& url : SplitUrls(flags->initial_advertise_peer_urls)) {
    absl::StrAppend(&flags->initial_cluster, flags->initial_cluster.empty() ? "" : ",", flags->name,
                    "=", url);
  }
}

std::string SectionText(const FlagSection& section) {
  std::string text = absl::StrCat(ToAbsl(section.title), ":\n");
  for (const Flag& flag : section.flags) {
    const std::string shown = DefaultText(flag);
    absl::StrAppendFormat(&text, "  --%-30s %s%s\n", std::string(flag.name), std::string(flag.help),
                          shown.empty() ? "" : absl::StrCat(" (default ", shown, ")"));
  }
  return text + "\n";
}

}  // namespace

absl::StatusOr<std::string> ReadWholeFile(const std::string& path) {
  auto bytes = ReadBounded(path, kMaxInputBytes);
  if (bytes.ok()) return bytes;
  return absl::Status(bytes.status().code(), absl::StrCat(path, ": ", bytes.status().message()));
}

absl::StatusOr<KvdFlags> ParseFlags(const std::vector<std::string>& arguments,
                                    const std::vector<std::string>& environment,
                                    const ReadFile& read) {
  KvdFlags flags;
  GivenFlags given;
  Problems problems;
  TakeArguments(arguments, &flags, &given, &problems);
  if (flags.help || flags.version) return flags;
  TakeEnvironment(environment, &flags, &given, &problems);
  if (const std::string path = flags.config_file; !path.empty()) {
    std::vector<std::string> warnings;
    for (const std::string_view name : given) {
      if (name == "config-file") continue;
      warnings.push_back(
          absl::StrCat("--", ToAbsl(name), " is not used: ", path, " takes precedence"));
    }
    flags = KvdFlags();
    flags.warnings = std::move(warnings);
    given.clear();
    auto text = read(path);
    if (!text.ok()) {
      return absl::Status(text.status().code(),
                          absl::StrCat("--config-file: ", text.status().message()));
    }
    TakeConfigFile(path, *std::move(text), &flags, &given, &problems);
  }
  FillIn(&flags);
  CheckZooKeeper(&flags, given, &problems);
  CheckFlags(flags, given, &problems);
  CheckTls(&flags, &problems);
  CheckAuth(&flags, &problems);
  if (auto status = problems.ToStatus(); !status.ok()) return status;
  WarnOfOpenStore(environment, &flags);
  return flags;
}

std::string HelpText() {
  std::string text =
      "usage: kvd [--FLAG=VALUE ...]\n"
      "       kvd snapshot status|restore FILE ...   what a backup holds, and a member made of "
      "it:\n"
      "                                              kvd snapshot --help\n"
      "       kvd inspect DIR                        what a stopped member's data directory "
      "holds\n\n"
      "One member of a Keelson cluster: a strongly consistent key-value store that speaks etcd's\n"
      "v3 API. Without a flag: a cluster of one on localhost:2379. Each flag is also read from "
      "the\n"
      "environment, as ETCD_NAME_OF_FLAG; the command line takes precedence.\n\n";
  for (const FlagSection& section : FlagSections()) text += SectionText(section);
  text +=
      "example, the first of three members on one machine:\n"
      "  kvd --name m1 --data-dir m1.data \\\n"
      "    --listen-client-urls http://127.0.0.1:2379 \\\n"
      "    --advertise-client-urls http://127.0.0.1:2379 \\\n"
      "    --listen-peer-urls http://127.0.0.1:2380 \\\n"
      "    --initial-advertise-peer-urls http://127.0.0.1:2380 \\\n"
      "    --initial-cluster m1=http://127.0.0.1:2380,m2=http://127.0.0.1:22380,"
      "m3=http://127.0.0.1:32380\n";
  return text;
}

}  // namespace keelson::server
