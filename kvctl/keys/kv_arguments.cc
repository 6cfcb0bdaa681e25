#include "kvctl/keys/kv_arguments.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/glob.h"
#include "base/try.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::KeyRange;
using client::SortOrder;
using client::SortTarget;
using Kind = FlagSpec::Kind;

FlagSpec Switch(const char* name, const char* help) {
  return {.name = name, .help = help, .fallback = "false"};
}

// The choices of --order and --sort-by are accepted in any case, as etcdctl does.
absl::StatusOr<SortOrder> ReadOrder(const std::string& text) {
  const std::string order = absl::AsciiStrToUpper(text);
  if (order == "ASCEND") return SortOrder::kAscending;
  if (order == "DESCEND") return SortOrder::kDescending;
  if (order.empty()) return SortOrder::kNone;
  return absl::InvalidArgumentError("--order=" + text + ": give ASCEND or DESCEND");
}

absl::StatusOr<SortTarget> ReadSortTarget(const std::string& text) {
  const std::string target = absl::AsciiStrToUpper(text);
  if (target.empty() || target == "KEY") return SortTarget::kKey;
  if (target == "VERSION") return SortTarget::kVersion;
  if (target == "CREATE") return SortTarget::kCreateRevision;
  if (target == "MODIFY" || target == "MOD") return SortTarget::kModRevision;
  if (target == "VALUE") return SortTarget::kValue;
  return absl::InvalidArgumentError("--sort-by=" + text +
                                    ": give CREATE, KEY, MODIFY, VALUE or VERSION");
}

absl::StatusOr<bool> ReadSerializable(const ParsedFlags& flags) {
  const std::string& consistency = flags.String("consistency");
  if (consistency != "l" && consistency != "s") {
    return absl::InvalidArgumentError("--consistency=" + consistency + ": give l or s");
  }
  return flags.Bool("serializable") || consistency == "s";
}

absl::StatusOr<KeyRange> ReadKeys(const ParsedFlags& flags) {
  if (!flags.Bool("glob"))
    return ReadRange(flags.arguments(), flags.Bool("prefix"), flags.Bool("from-key"));
  if (flags.Bool("from-key"))
    return absl::InvalidArgumentError("--glob and --from-key exclude each other");
  return ReadPattern(flags);
}

}  // namespace

FlagSpec GlobFlag() {
  return Switch("glob", "KEY is a pattern: ? and * match within one level, ** across levels");
}

absl::StatusOr<KeyRange> ReadPattern(const ParsedFlags& flags) {
  if (flags.Bool("prefix")) {
    return absl::InvalidArgumentError(
        "--glob and --prefix exclude each other; end the pattern in **");
  }
  if (flags.arguments().size() != 1) {
    return absl::InvalidArgumentError(
        "--glob takes one pattern; put it in quotes, so that the shell does not expand it");
  }
  KEELSON_TRY(Glob::Parse(flags.arguments()[0]).status());
  return KeyRange::Glob(flags.arguments()[0]);
}

absl::Status ExplainPatternRefusal(const absl::Status& status, const KeyRange& range) {
  const bool is_refusal = absl::StrContains(status.message(), "key is not provided") ||
                          absl::StrContains(status.message(), "watcher range is empty");
  if (range.glob().empty() || !is_refusal) return status;
  return client::WithOutcome(
      absl::FailedPreconditionError(
          "the server does not support --glob; upgrade kvd, or use --prefix"),
      client::Outcome::kFailed);
}

std::vector<FlagSpec> GetFlags() {
  return {
      Switch("prefix", "every key that begins with KEY (all keys for \"\")"),
      Switch("from-key", "every key from KEY on, in byte order"),
      GlobFlag(),
      {.name = "rev", .kind = Kind::kInt, .value_name = "N", .help = "as it was at revision N"},
      {.name = "limit", .kind = Kind::kInt, .value_name = "N", .help = "at most N pairs"},
      {.name = "sort-by",
       .kind = Kind::kString,
       .value_name = "WHAT",
       .help = "CREATE, KEY, MODIFY, VALUE or VERSION"},
      {.name = "order", .kind = Kind::kString, .value_name = "HOW", .help = "ASCEND or DESCEND"},
      Switch("keys-only", "leave the values out"),
      Switch("count-only", "print only the number of keys"),
      Switch("print-value-only", "values without keys (simple output)"),
      Switch("serializable", "read from one member; works without a quorum, and may be stale"),
      {.name = "consistency",
       .kind = Kind::kString,
       .value_name = "l|s",
       .help = "linearizable or serializable, as etcdctl spells it",
       .fallback = "l"},
  };
}

std::vector<FlagSpec> PutFlags() {
  return {
      {.name = "lease",
       .kind = Kind::kString,
       .value_name = "ID",
       .help = "attach the key to this lease (hexadecimal)"},
      Switch("prev-kv", "print the previous value"),
      Switch("ignore-value", "keep the stored value (change the lease only)"),
      Switch("ignore-lease", "keep the key's lease"),
  };
}

std::vector<FlagSpec> DeleteFlags() {
  return {
      Switch("prefix", "every key that begins with KEY (all keys for \"\")"),
      Switch("from-key", "every key from KEY on, in byte order"),
      GlobFlag(),
      Switch("prev-kv", "print the pairs that were deleted"),
  };
}

absl::StatusOr<KeyRange> ReadRange(const std::vector<std::string>& arguments, bool prefix,
                                   bool from_key) {
  if (arguments.empty()) return absl::InvalidArgumentError("no key was given");
  const std::string& key = arguments[0];
  if (prefix && from_key) {
    return absl::InvalidArgumentError("--prefix and --from-key exclude each other");
  }
  if (arguments.size() > 1) {
    if (prefix || from_key) {
      return absl::InvalidArgumentError(
          "a range end and --prefix or --from-key exclude each other");
    }
    // As for --prefix, "" is before all keys.
    return KeyRange::Encoded(key.empty() ? std::string(1, '\0') : key, arguments[1]);
  }
  if (prefix) return KeyRange::Prefix(key);
  if (from_key) return KeyRange::From(key);
  return KeyRange::Key(key);
}

absl::StatusOr<GetArguments> ReadGetArguments(const ParsedFlags& flags) {
  KEELSON_TRY_VALUE(range, ReadKeys(flags));
  KEELSON_TRY_VALUE(order, ReadOrder(flags.String("order")));
  KEELSON_TRY_VALUE(target, ReadSortTarget(flags.String("sort-by")));
  KEELSON_TRY_VALUE(serializable, ReadSerializable(flags));
  if (flags.Bool("keys-only") && flags.Bool("count-only")) {
    return absl::InvalidArgumentError("--keys-only and --count-only exclude each other");
  }
  GetArguments result{.range = range};
  result.options.revision = flags.Int("rev");
  result.options.limit = flags.Int("limit");
  result.options.sort_by = target;
  // Keys come in ascending order by themselves; another target needs an order to be sorted by.
  const bool needs_order = flags.Given("sort-by") && order == SortOrder::kNone;
  result.options.order = needs_order ? SortOrder::kAscending : order;
  result.options.serializable = serializable;
  result.options.keys_only = flags.Bool("keys-only");
  result.options.count_only = flags.Bool("count-only");
  return result;
}

absl::StatusOr<PutArguments> ReadPutArguments(const ParsedFlags& flags) {
  const std::vector<std::string>& arguments = flags.arguments();
  if (arguments.empty()) return absl::InvalidArgumentError("no key was given");
  PutArguments result{.key = arguments[0]};
  if (arguments.size() > 1) result.value = arguments[1];
  result.options.prev_kv = flags.Bool("prev-kv");
  result.options.ignore_value = flags.Bool("ignore-value");
  result.options.ignore_lease = flags.Bool("ignore-lease");
  if (result.options.ignore_value) {
    if (result.value)
      return absl::InvalidArgumentError("--ignore-value and a value exclude each other");
    result.value = "";
  }
  if (flags.Given("lease")) {
    KEELSON_TRY_VALUE(lease, ParseLeaseId(flags.String("lease")));
    result.options.lease = lease;
  }
  return result;
}

absl::StatusOr<DeleteArguments> ReadDeleteArguments(const ParsedFlags& flags) {
  KEELSON_TRY_VALUE(range, ReadKeys(flags));
  return DeleteArguments{.range = range, .options = {.prev_kv = flags.Bool("prev-kv")}};
}

}  // namespace keelson::kvctl
