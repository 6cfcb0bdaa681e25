#include "kvctl/keys/at_time.h"

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/point_in_time.h"
#include "client/keelson/history.h"

namespace keelson::kvctl {

FlagSpec AtFlag() {
  return {.name = "at",
          .kind = FlagSpec::Kind::kString,
          .value_name = "TIME",
          .help = "as it was at TIME: \"10m ago\", \"13:23\" or 2030-01-02T13:23:37Z"};
}

RevisionOrExit RevisionAtTime(Invocation& invocation, const std::string& text, bool serializable) {
  const auto time = ParsePointInTime(text, absl::Now(), absl::LocalTimeZone());
  if (!time.ok()) return invocation.Misused(absl::StrCat("--at: ", time.status().message()));
  const client::History history(invocation.client().kv().core());
  KVCTL_TRY_VALUE(invocation, revision, history.RevisionAt(*time, serializable));
  return revision;
}

RevisionOrExit ChosenRevision(Invocation& invocation, bool serializable) {
  const ParsedFlags& flags = invocation.flags();
  if (!flags.Given("at")) return flags.Int("rev");
  if (flags.Given("rev")) return invocation.Misused("--at and --rev exclude each other");
  return RevisionAtTime(invocation, flags.String("at"), serializable);
}

}  // namespace keelson::kvctl
