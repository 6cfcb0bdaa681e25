#include "server/backup/moment.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/keelson/backup_files.h"

namespace keelson::server {
namespace {

// Oldest first. A full backup that cannot be opened is a chain that has only `path` and `damage`.
absl::StatusOr<std::vector<Chain>> ScanChains(storage::FileSystem& fs, const std::string& path,
                                              absl::Time time) {
  const auto names = fs.List(path);
  if (!names.ok()) {
    auto chain = ScanChain(fs, path, time);
    if (!chain.ok()) return chain.status();
    return std::vector<Chain>{*std::move(chain)};
  }
  std::vector<Chain> chains;
  for (const std::string& name : *names) {
    const std::string_view full_name = backup_files::FullBackupOf(name);
    const std::string full = storage::JoinPath(path, full_name);
    if (full_name.empty() || (!chains.empty() && chains.back().path == full)) continue;
    auto chain = ScanChain(fs, full, time);
    chains.push_back(chain.ok() ? *std::move(chain)
                                : Chain{.path = full, .damage = chain.status()});
  }
  if (!chains.empty()) return chains;
  return absl::NotFoundError(absl::StrCat(path, " has no backup named keelson-TIME.db"));
}

std::string DescribeChains(const std::vector<Chain>& chains) {
  std::string text;
  for (const Chain& chain : chains) {
    absl::StrAppend(&text, "\n  ", chain.path, ":");
    if (chain.is_etcd_file) absl::StrAppend(&text, " in etcd's format; restore it without --at");
    if (chain.base_revision > 0) {
      absl::StrAppend(&text, " revisions ", chain.base_revision, " to ", chain.last_revision());
    }
    if (chain.first && chain.last) {
      absl::StrAppend(&text, ", from ", FormatPointInTime(chain.first->time), " to ",
                      FormatPointInTime(chain.last->time));
    }
    if (!chain.damage.ok()) absl::StrAppend(&text, " (", chain.damage.message(), ")");
  }
  return text;
}

absl::Time EndOf(const Chain& chain) {
  if (chain.last) return chain.last->time;
  absl::Time time = absl::InfinitePast();
  const std::string name = chain.path.substr(chain.path.rfind('/') + 1);
  return absl::ParseTime(backup_files::kNameParseFormat, name, &time, nullptr)
             ? time
             : absl::InfinitePast();
}

absl::StatusOr<Moment> LatestMoment(const std::vector<Chain>& chains) {
  const Chain* latest = &chains.front();
  for (const Chain& chain : chains) {
    if (EndOf(chain) >= EndOf(*latest)) latest = &chain;
  }
  // A damaged chain may have ended later than it seems to.
  if (latest->damage.ok() && chains.back().damage.ok()) {
    return Moment{.chain = *latest, .last_index = latest->last_index};
  }
  return absl::DataLossError(
      absl::StrCat("the latest backup is damaged; give --at a revision or time before the damage:",
                   DescribeChains(chains)));
}

// Returns NotFound if the moment is outside of the chain.
absl::StatusOr<Moment> MomentIn(const Chain& chain, const NumberOrTime& at) {
  if (const int64_t* revision = std::get_if<int64_t>(&at)) {
    if (*revision < chain.base_revision || *revision > chain.last_revision()) {
      return absl::NotFoundError("");
    }
    return Moment{chain, chain.last ? chain.last->index : chain.base.index.value(), *revision};
  }
  const absl::Time time = std::get<absl::Time>(at);
  if (!chain.first || !chain.last || time < chain.first->time || time > chain.last->time) {
    return absl::NotFoundError("");
  }
  if (!chain.time_is_unknown) return Moment{.chain = chain, .last_index = chain.index_at_time};
  return absl::OutOfRangeError(
      absl::StrCat("the changes around ", FormatPointInTime(time),
                   " have no times, because an older kvd was the leader: give --at a revision"));
}

}  // namespace

absl::StatusOr<Moment> FindMoment(storage::FileSystem& fs, const std::string& path,
                                  const std::optional<NumberOrTime>& at) {
  const absl::Time* const time = at ? std::get_if<absl::Time>(&*at) : nullptr;
  const auto chains = ScanChains(fs, path, time != nullptr ? *time : absl::InfinitePast());
  if (!chains.ok()) return chains.status();
  if (!at) return LatestMoment(*chains);
  absl::StatusOr<Moment> found = absl::OutOfRangeError(
      absl::StrCat(time != nullptr ? FormatPointInTime(*time)
                                   : absl::StrCat("revision ", std::get<int64_t>(*at)),
                   " is not covered. The backups cover:", DescribeChains(*chains)));
  for (const Chain& chain : *chains) {
    auto moment = MomentIn(chain, *at);
    if (absl::IsNotFound(moment.status()) || (found.ok() && !moment.ok())) continue;
    if (found.ok() && found->chain.series) {
      if (!chain.series) continue;
      if (chain.series != found->chain.series) {
        return absl::FailedPreconditionError(absl::StrCat(
            "two backups with a break between them cover this moment, and may differ; name one "
            "instead of the directory:",
            DescribeChains({found->chain, chain})));
      }
    }
    found = std::move(moment);
  }
  return found;
}

}  // namespace keelson::server
