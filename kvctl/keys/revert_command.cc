// revert.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "base/point_in_time.h"
#include "client/keelson/history.h"
#include "kvctl/cli/command.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::RevertOptions;
using client::RevertResult;

absl::StatusOr<RevertOptions> ReadRevertOptions(const ParsedFlags& flags) {
  RevertOptions options{.dry_run = flags.Bool("dry-run"),
                        .if_unchanged_since = flags.Int("if-unchanged-since")};
  if (flags.Given("if-unchanged-since") && options.if_unchanged_since < 1) {
    return absl::InvalidArgumentError("--if-unchanged-since must be a positive revision");
  }
  const std::string& leases = flags.String("ended-leases");
  if (leases == "skip") {
    options.ended_leases = RevertOptions::EndedLeases::kSkip;
  } else if (leases == "detach") {
    options.ended_leases = RevertOptions::EndedLeases::kDetach;
  } else if (leases != "refuse") {
    return absl::InvalidArgumentError("--ended-leases must be refuse, skip or detach");
  }
  return options;
}

Answer RevertAnswer(const RevertResult& result, int64_t target, const ParsedFlags& flags) {
  constexpr const char* kActions[] = {"none", "create", "update", "delete"};
  constexpr const char* kSigns[] = {"!", "+", "~", "-"};
  Answer answer{.columns = {"ACTION", "KEY", "ENDED LEASE"}};
  JsonArray changes;
  for (const RevertResult::Change& change : result.changes) {
    const size_t action = static_cast<size_t>(change.action) % std::size(kActions);
    const std::string key = flags.Bool("hex") ? HexBytes(change.key) : Escaped(change.key);
    const std::string lease = change.ended_lease == 0 ? "" : LeaseText(change.ended_lease);
    absl::StrAppend(&answer.plain, kSigns[action], " ", key,
                    lease.empty() ? "" : " (its lease " + lease + " has ended)", "\n");
    answer.rows.push_back({kActions[action], key, lease});
    changes.Raw(JsonObject()
                    .Text("action", kActions[action])
                    .Raw("key", JsonBase64(change.key))
                    .SomeText("ended_lease_hex", lease)
                    .Done());
  }
  answer.json = JsonObject()
                    .Int("to_revision", target)
                    .Int("previous_revision", result.previous_revision)
                    .Int("revision", result.revision)
                    .Bool("dry_run", flags.Bool("dry-run"))
                    .Bool("refused", result.refused)
                    .Raw("changes", changes.Done())
                    .Done();
  return answer;
}

std::string RevertSummary(const RevertResult& result, int64_t target, const ParsedFlags& flags) {
  if (result.refused) {
    return "nothing was changed, because the keys marked with ! had leases that have ended. Add "
           "--ended-leases skip to leave these keys as they are, or --ended-leases detach to "
           "restore them without a lease.";
  }
  if (flags.Bool("dry-run")) {
    return absl::StrCat(
        "this dry run changed nothing. To make exactly these changes, use --to ", target,
        " --if-unchanged-since ", result.previous_revision,
        flags.Given("ended-leases") ? " --ended-leases " + flags.String("ended-leases") : "", ".");
  }
  if (result.revision == result.previous_revision) return "no key needed a change.";
  return absl::StrCat("revision ", result.revision, " reverted the keys to revision ", target,
                      ". To undo it, revert with --to ", result.previous_revision, ".");
}

ExitCode RunRevert(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  if (!flags.Given("to")) return invocation.Misused("revert: give --to REVISION or --to TIME");
  const auto to = ParseNumberOrTime(flags.String("to"), absl::Now(), absl::LocalTimeZone());
  if (!to.ok()) return invocation.Misused(absl::StrCat("--to: ", to.status().message()));
  KVCTL_PARSE_VALUE(invocation, options, ReadRevertOptions(flags));
  const client::History history(invocation.client().kv().core());
  const absl::Time* const time = std::get_if<absl::Time>(&*to);
  const absl::StatusOr<int64_t> target =
      time != nullptr ? history.RevisionAt(*time) : absl::StatusOr<int64_t>(std::get<int64_t>(*to));
  if (!target.ok()) return invocation.Report(target.status());
  KVCTL_TRY_VALUE(invocation, result, history.Revert(invocation.arguments()[0], *target, options));
  invocation.writer().Show(RevertAnswer(result, *target, flags));
  invocation.err() << "kvctl: " << RevertSummary(result, *target, flags) << "\n";
  return result.refused ? kFailed : kOk;
}

}  // namespace

std::vector<Command> RevertCommands() {
  using Kind = FlagSpec::Kind;
  return {
      {.name = "revert",
       .arguments = "PREFIX",
       .summary = "Give all keys below a prefix their earlier values, atomically",
       .details =
           R"(Prints + for a key that is created again, ~ for one that gets its old value, and - for one that
is deleted. All changes form one new revision, so a revert can be undone. The prefix may hold up to
100,000 keys, and the changes up to 32 MiB. A prefix that covers /keelson/ is refused.
)",
       .examples = R"(  kvctl revert /config/ --to "10m ago" --dry-run
  kvctl revert /config/ --to 120
)",
       .flags = {{.name = "to",
                  .kind = Kind::kString,
                  .value_name = "REVISION|TIME",
                  .help = "a revision, or a time such as \"10m ago\""},
                 {.name = "dry-run", .help = "only print the changes", .fallback = "false"},
                 {.name = "ended-leases",
                  .kind = Kind::kString,
                  .value_name = "HOW",
                  .help = "for keys whose lease has ended: refuse, skip or detach",
                  .fallback = "refuse"},
                 {.name = "if-unchanged-since",
                  .kind = Kind::kInt,
                  .value_name = "N",
                  .help = "fail if a key below PREFIX differs from revision N"}},
       .min_arguments = 1,
       .max_arguments = 1,
       .run = RunRevert}};
}

}  // namespace keelson::kvctl
