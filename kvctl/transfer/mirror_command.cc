// make-mirror: what is there, then every change, into another cluster.
//
//   [copy all at revision R] -> follow from R+1 <-> apply a batch, note its revision in --state
//        |  --rev N or --state: left out                  |
//        v                                                v
//      failed                             compacted away, refused: failed
//                                         signal, or caught up with --once: done
#include <optional>
#include <ostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/bounded_read.h"
#include "base/json.h"
#include "base/try.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"
#include "kvctl/keys/pages.h"
#include "kvctl/output/text.h"
#include "kvctl/transfer/mirror_marker.h"
#include "kvctl/transfer/save_file.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// How often the state file is written while changes come.
constexpr absl::Duration kStateInterval = absl::Seconds(1);

class Mirror {
 public:
  Mirror(Invocation& invocation, client::Client& destination, KeyMap map)
      : invocation_(invocation),
        destination_(destination),
        map_(std::move(map)),
        state_path_(invocation.flags().String("state")),
        putter_(destination.kv(), static_cast<size_t>(invocation.flags().Int("max-txn-ops"))),
        line_(invocation, ProgressLine::Unit::kKeys) {}

  int64_t revision() const { return revision_; }
  int64_t done() const { return putter_.done(); }

  // The revision after which to follow; 0: copy everything first.
  absl::Status Begin() {
    if (invocation_.flags().Given("rev")) {
      revision_ = invocation_.flags().Int("rev") - 1;
      return revision_ > 0 ? absl::OkStatus()
                           : absl::InvalidArgumentError("--rev: give a revision after 1");
    }
    if (state_path_.empty()) return absl::OkStatus();
    const auto read = ReadTextFile(state_path_);
    if (absl::IsNotFound(read.status()) || (read.ok() && read->empty())) return absl::OkStatus();
    if (!read.ok()) return absl::InvalidArgumentError(read.status().message());
    const std::string text = read->substr(0, read->find('\n'));
    if (absl::SimpleAtoi(text, &revision_) && revision_ > 0) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(state_path_, " holds no revision"));
  }

  absl::Status CopyAll() {
    if (revision_ > 0) return absl::OkStatus();
    Pages pages(invocation_.client().kv(), client::KeyRange::Prefix(map_.prefix), {});
    uint64_t copied = 0;
    while (true) {
      KEELSON_TRY_VALUE(page, pages.Next());
      if (page.empty()) break;
      for (const client::KeyValue& pair : page) {
        WarnOfLease(pair);
        KEELSON_TRY(putter_.Put(map_.Map(pair.key), pair.value));
      }
      copied += page.size();
      line_.Show(copied, static_cast<uint64_t>(pages.count()));
    }
    KEELSON_TRY(putter_.Flush());
    WarnOfOtherKeys(pages.count());
    return Reached(pages.revision(), /*now=*/true);
  }

  // Applies batches until `watcher` ends, `stopped`, or, if `last` is not 0, all up to it came.
  absl::Status Follow(client::Watcher& watcher, Event& stopped, int64_t last) {
    while (!stopped.IsSet()) {
      if (last > 0 && revision_ >= last) return absl::OkStatus();
      auto batch = watcher.Next(absl::Milliseconds(250));
      if (absl::IsDeadlineExceeded(batch.status())) {
        // After a silence, not at once: older etcds answer too early while they read the past.
        KEELSON_TRY(WriteState(/*now=*/false));
        watcher.RequestProgress();
        continue;
      }
      if (absl::IsCancelled(batch.status()) && stopped.IsSet()) break;
      if (!batch.ok()) return batch.status();
      KEELSON_TRY(Apply(*batch, stopped));
    }
    return absl::OkStatus();
  }

  absl::Status End() { return WriteState(/*now=*/true); }

 private:
  // They may be the destination's own keys, so the mirror must not delete them.
  void WarnOfOtherKeys(int64_t copied) {
    const auto all =
        destination_.kv().Get(client::KeyRange::Prefix(map_.new_prefix), {.count_only = true});
    if (!all.ok() || all->count <= copied) return;
    invocation_.err() << "Warning: the destination has " << all->count - copied
                      << " keys with this prefix that the source lacks, and they stay. If an "
                         "earlier mirror has missed their deletion, delete them yourself. With "
                         "--state, a restarted mirror misses nothing.\n";
  }

  // A copied lock would block its name in the destination for good.
  void WarnOfLease(const client::KeyValue& pair) {
    if (pair.lease == 0 || std::exchange(has_warned_of_leases_, true)) return;
    invocation_.err() << "Warning: " << Quoted(pair.key)
                      << " has a lease, as locks do. The copies of such keys no longer expire once "
                         "the mirror has stopped; delete them then, or choose a --prefix without "
                         "them.\n";
  }

  // Repeats a call of the putter while the destination is unavailable, unless the run is --once.
  absl::Status Persist(absl::FunctionRef<absl::Status()> write, Event& stopped) {
    for (bool has_said = false;; has_said = true) {
      absl::Status status = write();
      const bool may_pass = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
      if (!may_pass || stopped.IsSet() || invocation_.flags().Bool("once")) return status;
      if (!has_said)
        invocation_.err() << "kvctl: the mirror waits for the destination: " << status.message()
                          << "\n";
      absl::SleepFor(absl::Milliseconds(500));
    }
  }

  absl::Status Apply(const client::WatchBatch& batch, Event& stopped) {
    for (const client::WatchEvent& event : batch.events) {
      const std::string key = map_.Map(event.kv.key);
      const bool put = event.type == client::WatchEvent::Type::kPut;
      WarnOfLease(event.kv);
      KEELSON_TRY(Persist(
          [&] { return put ? putter_.Put(key, event.kv.value) : putter_.Delete(key); }, stopped));
    }
    KEELSON_TRY(Persist([this] { return putter_.Flush(); }, stopped));
    line_.Show(static_cast<uint64_t>(putter_.done()), 0);
    // A mark of progress speaks for its own revision, events for the last of theirs.
    const int64_t reached =
        batch.events.empty() ? batch.header.revision : batch.events.back().kv.mod_revision;
    return Reached(reached, /*now=*/false);
  }

  absl::Status Reached(int64_t revision, bool now) {
    if (revision > revision_) revision_ = revision;
    return WriteState(now);
  }

  absl::Status WriteState(bool now) {
    if (state_path_.empty() || written_ == revision_) return absl::OkStatus();
    if (!now && absl::Now() - written_at_ < kStateInterval) return absl::OkStatus();
    KEELSON_TRY_VALUE(file, SaveFile::Create(state_path_));
    KEELSON_TRY(file->Append(absl::StrCat(revision_, "\n")));
    written_ = revision_;
    written_at_ = absl::Now();
    return file->Commit();
  }

  Invocation& invocation_;
  const client::Client& destination_;
  const KeyMap map_;
  const std::string state_path_;
  Putter putter_;
  ProgressLine line_;
  int64_t revision_ = 0;  // everything up to it is there
  int64_t written_ = 0;
  bool has_warned_of_leases_ = false;
  absl::Time written_at_ = absl::InfinitePast();
};

// A mirror must not see its own writes, neither within one cluster nor through another mirror.
// Returns the source's revision.
absl::StatusOr<int64_t> CheckNoLoop(Invocation& invocation, const client::Client& destination,
                                    const KeyMap& map, std::optional<MirrorMarker>* marker) {
  const auto key = client::KeyRange::Prefix(map.prefix);
  KEELSON_TRY_VALUE(here, invocation.client().kv().Get(key, {.count_only = true}));
  KEELSON_TRY_VALUE(there, destination.kv().Get(key, {.count_only = true}));
  const bool same = here.header.cluster_id == there.header.cluster_id;
  if (same && absl::StartsWith(map.new_prefix, map.prefix)) {
    return absl::InvalidArgumentError(
        "source and destination are the same cluster, so the copies would be mirrored again: give "
        "--prefix and a --dest-prefix outside it");
  }
  if (!invocation.flags().Bool("once")) {
    marker->emplace(destination, here.header.cluster_id, map);
    KEELSON_TRY(CheckNoOppositeMirror(invocation.client(), there.header.cluster_id, map));
  }
  return here.header.revision;
}

absl::Status Run(Invocation& invocation, const client::Client& destination, const KeyMap& map,
                 Mirror& mirror) {
  std::optional<MirrorMarker> marker;
  KEELSON_TRY_VALUE(now, CheckNoLoop(invocation, destination, map, &marker));
  KEELSON_TRY(mirror.Begin());
  KEELSON_TRY(mirror.CopyAll());
  Event stopped;
  const auto watcher =
      invocation.client().Watch(client::KeyRange::Prefix(map.prefix), mirror.revision() + 1);
  const Stop::Listener listener(invocation.stop(), [&] {
    stopped.Set();
    watcher->Cancel();
  });
  const absl::Status status =
      mirror.Follow(*watcher, stopped, invocation.flags().Bool("once") ? now : 0);
  const absl::Status ended = mirror.End();
  return status.ok() ? ended : status;
}

ExitCode RunMirror(Invocation& invocation) {
  const auto map = ReadKeyMap(invocation.flags());
  if (invocation.flags().Int("max-txn-ops") < 1) {
    return invocation.Misused("--max-txn-ops: give 1 or more");
  }
  if (!map.ok()) return invocation.Misused(std::string(map.status().message()));
  std::vector<std::string> members;
  for (const std::string& argument : invocation.arguments()) {
    const std::vector<std::string> some = absl::StrSplit(argument, ',', absl::SkipWhitespace());
    members.insert(members.end(), some.begin(), some.end());
  }
  KVCTL_PARSE_VALUE(invocation, destination, ConnectTo(invocation, members, "dest-"));
  absl::Status status;
  int64_t done = 0;
  int64_t revision = 0;
  {
    Mirror mirror(invocation, *destination, *map);
    status = Run(invocation, *destination, *map, mirror);
    done = mirror.done();
    revision = mirror.revision();
  }
  if (absl::IsInvalidArgument(status) && client::OutcomeOf(status) == client::Outcome::kUnknown) {
    return invocation.Misused(std::string(status.message()));
  }
  if (status.ok() || revision > 0) {
    invocation.writer().Show(
        {.plain = absl::StrCat("mirrored ", done, " changes up to revision ", revision, "\n"),
         .json = JsonObject().Int("changes", done).Int("revision", revision).Done()});
  }
  if (status.ok()) return kOk;
  if (absl::IsOutOfRange(status)) {
    invocation.err() << "The source has dropped the history after revision " << revision
                     << ". Without --rev and --state everything is copied again; keys that were "
                        "deleted meanwhile stay at the destination until you delete them.\n";
  }
  return invocation.Report(client::WithOutcome(status, client::Outcome::kFailed));
}

}  // namespace

std::vector<Command> MirrorCommands() {
  std::vector<FlagSpec> flags = KeyMapFlags();
  flags.push_back({.name = "rev",
                   .kind = Kind::kInt,
                   .value_name = "N",
                   .help = "copy nothing, follow the changes from revision N on"});
  flags.push_back({.name = "max-txn-ops",
                   .kind = Kind::kInt,
                   .value_name = "N",
                   .help = "maximum number of changes in a transaction of the destination",
                   .fallback = std::to_string(Putter::kMostOps)});
  flags.push_back({.name = "state",
                   .kind = Kind::kString,
                   .value_name = "FILE",
                   .help = "save the progress in FILE, and resume from it"});
  flags.push_back(
      {.name = "once", .help = "exit once the current keys have been copied", .fallback = "false"});
  flags.push_back(RefusedFlag("dest-insecure-transport",
                              "write https://HOST:PORT for members that speak TLS", "true"));
  const std::vector<FlagSpec> theirs = OtherClusterFlags("dest-", "for the destination");
  flags.insert(flags.end(), theirs.begin(), theirs.end());
  return {{.name = "make-mirror",
           .arguments = "DESTINATION[,DESTINATION...]",
           .summary = "Copy keys into another cluster and keep them up to date",
           .details =
               R"(DESTINATION lists members as HOST:PORT. The command applies the changes in order
until it is stopped. Leases are not copied: a key is deleted in the destination when it expires in
the source. With --state, the command can be killed and restarted at any time.
)",
           .examples = R"(  kvctl make-mirror 10.1.0.1:2379,10.1.0.2:2379 --state mirror.state
  kvctl make-mirror 10.1.0.1:2379 --prefix /config/ --dest-prefix /site-a/config/
  kvctl make-mirror 10.1.0.1:2379 --once
)",
           .flags = flags,
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunMirror}};
}

}  // namespace keelson::kvctl
