#include "kvctl/apps/provider_input.h"

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/control/finalized.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/text_input.h"

namespace keelson::kvctl {

absl::Status CheckFinalizedForDns(const Invocation& invocation) {
  return control::RequireFinalized(invocation.client(),
                                   "the previous release would ignore this setting");
}

absl::StatusOr<std::string> ReadProviderSecret(Invocation& invocation, const std::string& what) {
  KEELSON_TRY_VALUE(text, invocation.in_is_terminal()
                              ? AskPassword(what, invocation.environment()).value_or("")
                              : ReadTextInput("-", invocation.in()));
  return std::string(absl::StripAsciiWhitespace(text));
}

absl::StatusOr<std::string> ReadCommandSecret(Invocation& invocation) {
  if (!invocation.flags().Bool("secret-stdin")) return std::string();
  KEELSON_TRY_VALUE(secret, ReadProviderSecret(invocation, "Secret"));
  if (secret.empty()) return absl::InvalidArgumentError("--secret-stdin: the input is empty");
  return secret;
}

std::string DomainArgument(const Invocation& invocation) {
  return absl::AsciiStrToLower(absl::StripSuffix(invocation.arguments()[0], "."));
}

ExitCode ShowDnsOutcome(Invocation& invocation, const absl::Status& status,
                        const std::string& message) {
  if (absl::IsInvalidArgument(status)) return invocation.Misused(std::string(status.message()));
  return ShowOutcome(invocation, status, message);
}

FlagSpec SecretStdinFlag() {
  return {"secret-stdin", FlagSpec::Kind::kBool, "",
          "Store the standard input encrypted, as the standard input of the command"};
}

}  // namespace keelson::kvctl
