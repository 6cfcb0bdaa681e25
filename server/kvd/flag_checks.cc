#include "server/kvd/flag_checks.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/logger.h"
#include "base/utf8.h"
#include "base/view.h"
#include "server/kvd/auto_join_rules.h"
#include "server/kvd/flag_table.h"
#include "server/kvd/flag_urls.h"
#include "server/kvd/initial_cluster.h"
#include "server/node/url_place.h"

namespace keelson::server {
namespace {

absl::Status CheckChoice(std::string_view flag, std::string_view value, std::string_view a,
                         std::string_view b) {
  if (value == a || value == b) return absl::OkStatus();
  return BadValue(flag, value, absl::StrCat(ToAbsl(a), " or ", ToAbsl(b)));
}

absl::Status CheckTimes(const KvdFlags& flags) {
  if (flags.heartbeat_interval <= 0 || flags.election_timeout <= 0) {
    return absl::FailedPreconditionError(
        "--heartbeat-interval and --election-timeout must be positive");
  }
  if (flags.election_timeout < 5 * flags.heartbeat_interval) {
    return absl::FailedPreconditionError(
        absl::StrCat("--election-timeout[", flags.election_timeout,
                     "ms] should be at least as 5 times as --heartbeat-interval[",
                     flags.heartbeat_interval, "ms]"));
  }
  if (flags.election_timeout > 50000) {
    return absl::FailedPreconditionError(
        absl::StrCat("--election-timeout[", flags.election_timeout,
                     "ms] is too long, and should be set less than 50000ms"));
  }
  return absl::OkStatus();
}

void CheckLimits(const KvdFlags& flags, Problems* problems) {
  for (const auto& [name, value] :
       {std::pair("max-txn-ops", flags.max_txn_ops),
        std::pair("max-request-bytes", flags.max_request_bytes),
        std::pair("max-concurrent-streams", flags.max_concurrent_streams),
        std::pair("max-learners", flags.max_learners)}) {
    if (value <= 0) problems->Add(BadValue(name, absl::StrCat(value), "a number above 0"));
  }
  if (flags.client_threads < -1 || flags.client_threads > 64) {
    problems->Add(BadValue("client-threads", absl::StrCat(flags.client_threads),
                           "a number from 0 to 64, or -1"));
  }
  // A smaller number was probably meant as megabytes.
  if (flags.cache_bytes != 0 && flags.cache_bytes < (1 << 20)) {
    problems->Add(BadValue("cache-bytes", absl::StrCat(flags.cache_bytes),
                           "at least 1048576 bytes, or 0 for the default"));
  }
  // Lengths of messages are numbers of 31 bits to protobuf.
  constexpr int64_t kLargestRequest = 512 << 20;
  if (flags.max_request_bytes > kLargestRequest) {
    problems->Add(BadValue("max-request-bytes", absl::StrCat(flags.max_request_bytes),
                           absl::StrCat("at most ", kLargestRequest)));
  }
  if (flags.snapshot_catchup_entries < 0) {
    problems->Add(BadValue("snapshot-catchup-entries", absl::StrCat(flags.snapshot_catchup_entries),
                           "0 or more"));
  }
}

absl::Status CheckFeatureGates(const std::string& text) {
  for (const std::string& part : SplitUrls(text)) {
    const std::vector<std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    bool on = false;
    if (pair.size() != 2 || pair[0].empty() || !absl::SimpleAtob(pair[1], &on)) {
      return BadValue("feature-gates", text, "NAME=true or NAME=false, separated by commas");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckLogLevel(const std::string& text) {
  LogLevel level;
  if (ParseLogLevel(text, &level)) return absl::OkStatus();
  return BadValue("log-level", text, "debug, info, warn, error, panic or fatal");
}

absl::Status CheckApiVersion(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, '.');
  bool numbers = parts.size() == 3;
  for (const std::string& part : parts) {
    uint32_t number = 0;
    numbers = numbers && absl::SimpleAtoi(part, &number) && absl::StrCat(number) == part;
  }
  return numbers ? absl::OkStatus() : BadValue("api-version", text, "three numbers, as in 3.5.21");
}

// These stand in the log that all members share, where a string that is none could not be read.
// Returns whether they are good.
bool CheckShared(const KvdFlags& flags, Problems* problems) {
  bool good = true;
  const std::pair<const char*, const std::string&> shared[] = {
      {"name", flags.name},
      {"initial-cluster", flags.initial_cluster},
      {"advertise-client-urls", flags.advertise_client_urls},
      {"initial-advertise-peer-urls", flags.initial_advertise_peer_urls}};
  for (const auto& [name, text] : shared) {
    if (IsUtf8(text)) continue;
    good = false;
    problems->Add(BadValue(name, absl::CHexEscape(text), "UTF-8"));
  }
  return good;
}

void CheckUrls(const KvdFlags& flags, Problems* problems) {
  const auto each = [problems](const std::string& name, const std::string& urls, auto check) {
    for (const std::string& url : SplitUrls(urls)) problems->Add(check(name, url));
  };
  const auto listened = [](const std::string& name, const std::string& url) {
    return ListenEndpointOf(name, url).status();
  };
  each("listen-client-urls", flags.listen_client_urls, listened);
  each("listen-client-http-urls", flags.listen_client_http_urls, listened);
  each("listen-metrics-urls", flags.listen_metrics_urls, listened);
  each("listen-peer-urls", flags.listen_peer_urls, listened);
  each("advertise-client-urls", flags.advertise_client_urls, CheckToldUrl);
  each("initial-advertise-peer-urls", flags.initial_advertise_peer_urls, CheckToldUrl);
}

void CheckInitialCluster(const std::string& text, Problems* problems) {
  for (const std::string& part : SplitUrls(text)) {
    const size_t equals = part.find('=');
    if (equals == std::string::npos || equals == 0) {
      problems->Add(absl::InvalidArgumentError(absl::StrCat(
          "--initial-cluster: \"", part, "\" must be NAME=URL, as in m1=http://10.0.0.1:2380")));
    } else {
      problems->Add(CheckToldUrl("initial-cluster", part.substr(equals + 1)));
    }
  }
}

}  // namespace

void CheckFlags(const KvdFlags& flags, const GivenFlags& given, Problems* problems) {
  if (given.contains("listen-client-urls") && !given.contains("advertise-client-urls")) {
    problems->Add(absl::FailedPreconditionError(
        "--advertise-client-urls is required when --listen-client-urls is set explicitly"));
  }
  for (const auto& status :
       {CheckChoice("initial-cluster-state", flags.initial_cluster_state, "new", "existing"),
        CheckChoice("auto-compaction-mode", flags.auto_compaction_mode, "periodic", "revision"),
        CheckChoice("snapshot-format", flags.snapshot_format, "etcd", "archive"),
        CheckChoice("log-format", flags.log_format, "json", "console"),
        CheckChoice("metrics", flags.metrics, "basic", "extensive"), CheckTimes(flags),
        CheckFeatureGates(flags.feature_gates), CheckLogLevel(flags.log_level),
        CheckApiVersion(flags.api_version),
        ParseAutoCompaction(flags.auto_compaction_mode, flags.auto_compaction_retention)
            .status()}) {
    problems->Add(status);
  }
  CheckLimits(flags, problems);
  const bool readable = CheckShared(flags, problems);
  if (readable) CheckUrls(flags, problems);
  // By itself it is no reason not to start: a member with data doesn't need it.
  if (!problems->empty() && readable && given.contains("initial-cluster")) {
    problems->Add(CheckNewCluster(flags));
  }
  if (problems->empty()) problems->Add(ListedMembersOf(flags).status());
}

absl::Status CheckNewCluster(const KvdFlags& flags) {
  Problems problems;
  CheckInitialCluster(flags.initial_cluster, &problems);
  if (!problems.empty()) return problems.ToStatus();
  std::map<std::string, std::string> places;  // to the first NAME=URL there
  std::vector<std::string> mine;              // URLs under this member's name
  for (const std::string& part : SplitUrls(flags.initial_cluster)) {
    const size_t equals = part.find('=');
    const std::string name = part.substr(0, equals);
    const std::string url = part.substr(equals + 1);
    if (name == flags.name) mine.push_back(url);
    const auto [first, is_new] = places.emplace(PlaceOf(url), part);
    if (is_new || absl::StartsWith(first->second, name + "=")) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--initial-cluster: ", first->second, " and ", part,
                     " are the same address; each member needs its own"));
  }
  if (mine.size() <= SplitUrls(flags.initial_advertise_peer_urls).size()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "--initial-cluster names ", flags.name, " at ", absl::StrJoin(mine, " and "),
      ": two members need two names. If these are two addresses of one member, give both in "
      "--initial-advertise-peer-urls, too"));
}

}  // namespace keelson::server
