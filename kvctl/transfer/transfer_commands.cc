// export and import.
#include <memory>
#include <optional>
#include <ostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/text_file.h"
#include "base/try.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"
#include "kvctl/cli/text_input.h"
#include "kvctl/keys/at_time.h"
#include "kvctl/keys/pages.h"
#include "kvctl/transfer/preflight.h"
#include "kvctl/transfer/save_file.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

// Where pairs go.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual absl::Status Begin(const ExportHeader&) { return absl::OkStatus(); }
  virtual absl::Status Add(const client::KeyValue& pair) = 0;
  virtual absl::Status End() = 0;
};

// The text format.
class TextSink : public Sink {
 public:
  TextSink(std::unique_ptr<SaveFile> file, bool document)
      : file_(std::move(file)), document_(document) {}

  absl::Status Begin(const ExportHeader& header) override {
    return file_->Append(ToJson(header, document_) + "\n");
  }
  absl::Status Add(const client::KeyValue& pair) override {
    const std::string comma = document_ && pairs_ > 0 ? ",\n" : "";
    ++pairs_;
    return file_->Append(comma + PairToJson(pair) + (document_ ? "" : "\n"));
  }
  absl::Status End() override {
    if (document_) {
      KEELSON_TRY(file_->Append("\n]}\n"));
    }
    return file_->Commit();
  }

 private:
  const std::unique_ptr<SaveFile> file_;
  const bool document_;
  int64_t pairs_ = 0;
};

// Another cluster, or this run's own.
class ClusterSink : public Sink {
 public:
  ClusterSink(client::Kv kv, KeyMap map) : putter_(std::move(kv)), map_(std::move(map)) {}
  absl::Status Add(const client::KeyValue& pair) override {
    return putter_.Put(map_.Map(pair.key), pair.value);
  }
  absl::Status End() override { return putter_.Flush(); }
  int64_t done() const { return putter_.done(); }
  int64_t left_out() const { return putter_.left_out(); }

 private:
  Putter putter_;
  const KeyMap map_;
};

// Stores nothing, and notes what the pairs demand of a cluster's limits.
class PreflightSink : public Sink {
 public:
  explicit PreflightSink(KeyMap map) : map_(std::move(map)) {}
  absl::Status Add(const client::KeyValue& pair) override {
    preflight_.Add(map_.Map(pair.key), pair.value);
    return absl::OkStatus();
  }
  absl::Status End() override { return absl::OkStatus(); }

  // Reports why the pairs cannot be stored in `target`, and returns the exit code for that.
  std::optional<ExitCode> Refuse(Invocation& invocation, const client::Client& target,
                                 const std::vector<std::string>& endpoints, bool dry_run) const {
    const absl::Status status = preflight_.Check(target, endpoints, map_.new_prefix);
    if (status.ok()) return std::nullopt;
    // The writes that follow retry these errors, and a dry run needs no cluster.
    if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
      if (dry_run)
        invocation.err() << "kvctl: the cluster is not available, so its limits were not checked\n";
      return std::nullopt;
    }
    const ExitCode code = invocation.Report(client::WithOutcome(status, client::Outcome::kFailed));
    invocation.err() << "Nothing was stored.\n";
    return code;
  }

 private:
  Preflight preflight_;
  const KeyMap map_;
};

// Counts what passes.
struct Tally {
  int64_t pairs = 0;
  int64_t leased = 0;
  int64_t revision = 0;
};

// All pairs of `client` with the prefix, at one revision.
absl::StatusOr<Tally> CopyAll(Invocation& invocation, const client::Client& client,
                              const std::string& prefix, int64_t revision, Sink& target) {
  Pages pages(client.kv(), client::KeyRange::Prefix(prefix), {.revision = revision});
  ProgressLine line(invocation, ProgressLine::Unit::kKeys);
  Tally tally;
  for (bool first = true;; first = false) {
    KEELSON_TRY_VALUE(page, pages.Next());
    if (first) {
      KEELSON_TRY(target.Begin({.revision = pages.revision(), .count = pages.count()}));
    }
    if (page.empty()) break;
    for (const client::KeyValue& pair : page) {
      KEELSON_TRY(target.Add(pair));
      ++tally.pairs;
      if (pair.lease != 0) ++tally.leased;
    }
    line.Show(static_cast<uint64_t>(tally.pairs), static_cast<uint64_t>(pages.count()));
  }
  tally.revision = pages.revision();
  KEELSON_TRY(target.End());
  return tally;
}

// `what`: "exported" or "imported".
void Show(Invocation& invocation, const Tally& tally, const char* what) {
  const std::string count = std::to_string(tally.pairs);
  JsonObject json;
  json.Int(what, tally.pairs).Int("with_lease", tally.leased).SomeInt("revision", tally.revision);
  std::string plain = absl::StrCat(what, " ", count, tally.pairs == 1 ? " key" : " keys");
  if (tally.revision > 0) absl::StrAppend(&plain, " as of revision ", tally.revision);
  invocation.writer().Show({.plain = plain + "\n", .json = json.Done()});
}

void TellOfLeases(Invocation& invocation, const Tally& tally) {
  if (tally.leased == 0) return;
  invocation.err() << "kvctl: " << tally.leased
                   << (tally.leased == 1 ? " key has a lease; it is"
                                         : " keys have leases; they are")
                   << " stored without a lease and will not expire\n";
}

void TellOfPeople(Invocation& invocation, int64_t left_out) {
  if (left_out == 0) return;
  invocation.err() << "kvctl: " << left_out
                   << " of these keys hold the identities of the old cluster; "
                   << "they were left out (docs/security/tls.md)\n";
}

// A failure on the way: nothing is wrong with what was stored before, and again does no harm.
ExitCode ReportTransfer(Invocation& invocation, const absl::Status& status) {
  if (absl::IsInvalidArgument(status) && client::OutcomeOf(status) == client::Outcome::kUnknown) {
    return invocation.Misused(std::string(status.message()));
  }
  const bool own = absl::IsFailedPrecondition(status);
  const ExitCode code =
      invocation.Report(own ? client::WithOutcome(status, client::Outcome::kFailed) : status);
  invocation.err()
      << "You can run the command again; it overwrites the keys that it has already stored.\n";
  return code;
}

ExitCode ExportToCluster(Invocation& invocation, const KeyMap& map, int64_t revision) {
  KVCTL_PARSE_VALUE(invocation, other,
                    ConnectTo(invocation, invocation.flags().List("to"), "to-", true));
  PreflightSink preflight(map);
  const auto measured = CopyAll(invocation, invocation.client(), map.prefix, revision, preflight);
  if (!measured.ok()) return ReportTransfer(invocation, measured.status());
  const auto endpoints = ReadEndpoints(invocation.flags().List("to"));
  if (const auto code = preflight.Refuse(invocation, *other, *endpoints, false)) return *code;
  ClusterSink target(other->kv(), map);
  const auto tally = CopyAll(invocation, invocation.client(), map.prefix, revision, target);
  if (!tally.ok()) return ReportTransfer(invocation, tally.status());
  TellOfLeases(invocation, *tally);
  TellOfPeople(invocation, target.left_out());
  Show(invocation, *tally, "exported");
  return kOk;
}

ExitCode RunExport(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  KVCTL_PARSE_VALUE(invocation, map, ReadKeyMap(flags));
  const bool to_cluster = flags.Given("to");
  if (to_cluster != flags.arguments().empty()) {
    return invocation.Misused("export: give a FILE (- for the output) or --to");
  }
  const RevisionOrExit chosen = ChosenRevision(invocation);
  if (const auto* code = std::get_if<ExitCode>(&chosen)) return *code;
  const int64_t revision = std::get<int64_t>(chosen);
  if (to_cluster) return ExportToCluster(invocation, map, revision);
  if (flags.Given("dest-prefix") || flags.Bool("no-dest-prefix")) {
    return invocation.Misused(
        "export: keys cannot be renamed in a file; rename them with `kvctl import`");
  }
  const std::string& name = flags.arguments()[0];
  auto file = SaveFile::Create(name, invocation.out());
  if (!file.ok()) {
    return invocation.Report(client::WithOutcome(file.status(), client::Outcome::kFailed));
  }
  TextSink target(*std::move(file), flags.String("format") == "document");
  const auto tally = CopyAll(invocation, invocation.client(), map.prefix, revision, target);
  if (!tally.ok()) {
    const bool own = absl::IsFailedPrecondition(tally.status());
    return invocation.Report(own ? client::WithOutcome(tally.status(), client::Outcome::kFailed)
                                 : tally.status());
  }
  if (!IsStandardOutput(name)) Show(invocation, *tally, "exported");
  return kOk;
}

void ShowDryRun(Invocation& invocation, int64_t pairs) {
  invocation.writer().Show(
      {.plain = absl::StrCat("would import ", pairs, pairs == 1 ? " key" : " keys", "\n"),
       .columns = {"WOULD BE IMPORTED"},
       .rows = {{std::to_string(pairs)}},
       .json = JsonObject().Int("would_import", pairs).Done()});
}

// An export has no limit of its size, so a large input must prove to be one by its first key.
bool BeginsAsExport(const std::string& head) {
  // The head may end inside a character, and a character has up to four bytes.
  absl::StatusOr<std::string> text;
  for (size_t cut = 0; cut < 4 && !text.ok(); ++cut)
    text = TextOfFile(head.substr(0, head.size() - cut));
  // Parsing another large JSON document would need many times its size in memory.
  if (!text.ok() || text->find("\"key\"") > size_t{64} << 10) return false;
  const auto stop = [](const client::KeyValue&) { return absl::CancelledError(); };
  return absl::IsCancelled(ReadExport(*text, stop));
}

// Everything is checked before anything is stored, so a bad file changes nothing.
ExitCode ImportFile(Invocation& invocation, const std::string& name, const KeyMap& map) {
  const auto read = ReadTextInput(name, invocation.in(), [](const std::string& head) {
    return BeginsAsExport(head) ? SIZE_MAX : kMaxInputBytes;
  });
  if (!read.ok()) return invocation.Misused(std::string(read.status().message()));
  const std::string& text = *read;
  Tally tally;
  int64_t total = 0;
  PreflightSink preflight(map);
  const absl::Status checked = ReadExport(text, [&](const client::KeyValue& pair) {
    if (!absl::StartsWith(pair.key, map.prefix)) return absl::OkStatus();
    ++total;
    return preflight.Add(pair);
  });
  if (!checked.ok()) {
    return invocation.Misused(absl::StrCat(NameOfInput(name), checked.message()));
  }
  const bool dry_run = invocation.flags().Bool("dry-run");
  const auto refused =
      preflight.Refuse(invocation, invocation.client(), invocation.endpoints(), dry_run);
  if (refused) return *refused;
  if (dry_run) {
    ShowDryRun(invocation, total);
    return kOk;
  }
  ClusterSink target(invocation.client().kv(), map);
  absl::Status status;
  {
    ProgressLine line(invocation, ProgressLine::Unit::kKeys);
    status = ReadExport(text, [&](const client::KeyValue& pair) {
      if (!absl::StartsWith(pair.key, map.prefix)) return absl::OkStatus();
      ++tally.pairs;
      if (pair.lease != 0) ++tally.leased;
      line.Show(static_cast<uint64_t>(target.done()), static_cast<uint64_t>(total));
      return target.Add(pair);
    });
    if (status.ok()) status = target.End();
    line.Show(static_cast<uint64_t>(target.done()), static_cast<uint64_t>(total));
  }
  if (!status.ok()) return ReportTransfer(invocation, status);
  TellOfLeases(invocation, tally);
  TellOfPeople(invocation, target.left_out());
  Show(invocation, tally, "imported");
  return kOk;
}

ExitCode RunImport(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  KVCTL_PARSE_VALUE(invocation, map, ReadKeyMap(flags));
  const bool from_cluster = flags.Given("from");
  if (from_cluster != flags.arguments().empty()) {
    return invocation.Misused("import: give a FILE (- for the input) or --from");
  }
  if (from_cluster) {
    KVCTL_PARSE_VALUE(invocation, other, ConnectTo(invocation, flags.List("from"), "from-", true));
    PreflightSink preflight(map);
    KVCTL_TRY_VALUE(
        invocation, measured,
        CopyAll(invocation, *other, map.prefix, invocation.flags().Int("rev"), preflight));
    const bool dry_run = invocation.flags().Bool("dry-run");
    const auto refused =
        preflight.Refuse(invocation, invocation.client(), invocation.endpoints(), dry_run);
    if (refused) return *refused;
    if (dry_run) {
      ShowDryRun(invocation, measured.pairs);
      return kOk;
    }
    ClusterSink target(invocation.client().kv(), map);
    const auto tally =
        CopyAll(invocation, *other, map.prefix, invocation.flags().Int("rev"), target);
    if (!tally.ok()) return ReportTransfer(invocation, tally.status());
    TellOfLeases(invocation, *tally);
    TellOfPeople(invocation, target.left_out());
    Show(invocation, *tally, "imported");
    return kOk;
  }
  return ImportFile(invocation, flags.arguments()[0], map);
}

FlagSpec RevisionFlag() {
  return {.name = "rev",
          .kind = Kind::kInt,
          .value_name = "N",
          .help = "as it was at revision N (of a cluster)"};
}

}  // namespace

std::vector<Command> TransferCommands() {
  std::vector<FlagSpec> export_flags = KeyMapFlags();
  export_flags.push_back(RevisionFlag());
  export_flags.push_back(AtFlag());
  export_flags.push_back({.name = "format",
                          .kind = Kind::kString,
                          .value_name = "FORMAT",
                          .help = "lines (a JSON value a line) or document (one JSON value)",
                          .fallback = "lines",
                          .choices = {"lines", "document"}});
  export_flags.push_back({.name = "to",
                          .kind = Kind::kList,
                          .value_name = "HOST:PORT,...",
                          .help = "into this cluster, not into a file"});
  const std::vector<FlagSpec> to = OtherClusterFlags("to-", "for the cluster of --to");
  export_flags.insert(export_flags.end(), to.begin(), to.end());
  std::vector<FlagSpec> import_flags = KeyMapFlags();
  import_flags.push_back(RevisionFlag());
  import_flags.push_back({.name = "from",
                          .kind = Kind::kList,
                          .value_name = "HOST:PORT,...",
                          .help = "out of this cluster, not out of a file"});
  const std::vector<FlagSpec> from = OtherClusterFlags("from-", "for the cluster of --from");
  import_flags.insert(import_flags.end(), from.begin(), from.end());
  import_flags.push_back(
      {.name = "dry-run", .help = "only check the file, and count its keys", .fallback = "false"});
  return {{.name = "export",
           .arguments = "[FILE]",
           .summary = "Write keys and values into a JSON file, or into another cluster",
           .details =
               R"(All keys are read at one revision. FILE appears once it is complete; a pipe, a
device or - (the standard output) receives the data directly. Keys and values are in base64. Keys
are exported without their leases, which a warning reports. Either cluster may be etcd. The
certificates of this command are also used for --to, unless --to-cacert or --to-cert names others.
)",
           .examples = R"(  kvctl export all.jsonl
  kvctl export - --prefix /config/ --format document > config.json
  kvctl --endpoints etcd1:2379 export --to keelson1:2379
)",
           .flags = export_flags,
           .max_arguments = 1,
           .run = RunExport},
          {.name = "import",
           .arguments = "[FILE]",
           .summary = "Store the keys of an exported file or of another cluster",
           .details =
               R"(FILE (- for the input) is checked before anything is stored, and refused if it is
empty or cut off. `get -o json` writes such a file, too. Keys that exist are put again, others stay.
The largest pair and the total size are checked against the cluster's limits before the first
write. After a failure, the command can be run again. The certificates of this command are used for
--from, too, unless --from-cacert or --from-cert names others.
)",
           .examples = R"(  kvctl import all.jsonl
  kvctl import config.json --prefix /config/ --dest-prefix /old/config/
  kvctl import --from etcd1:2379,etcd2:2379
)",
           .flags = import_flags,
           .max_arguments = 1,
           .run = RunImport}};
}

}  // namespace keelson::kvctl
