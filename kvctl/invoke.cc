#include "kvctl/invoke.h"

#include <ostream>
#include <thread>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_replace.h"
#include "base/escape.h"
#include "client/keelson/detour.h"
#include "client/keelson/identity.h"
#include "kvctl/access/login_advice.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cli/stop.h"
#include "kvctl/cluster_choice.h"
#include "kvctl/members/doctor.h"
#include "kvctl/output/text.h"
#include "kvctl/setup/gateway.h"

namespace keelson::kvctl {
namespace {

OutputFormat FormatOf(const ParsedFlags& flags, const Command& command) {
  const std::string& name = flags.String("output");
  if (name == "json") return OutputFormat::kJson;
  if (name == "table") return OutputFormat::kTable;
  if (name == "yaml") return OutputFormat::kYaml;
  if (name == "fields") return OutputFormat::kFields;
  if (name == "simple") return OutputFormat::kSimple;
  return command.default_output;
}

// Where a failure to renew ends the command, its own call says so.
void RenewIdentity(const ParsedFlags& flags, const std::vector<std::string>& endpoints,
                   const Environment& environment) {
  const std::string directory = IdentityOf(flags);
  if (directory.empty()) return;
  const auto former = client::LoadIdentity(directory);
  const auto identity =
      client::RenewIdentity(directory, endpoints, {.timeout = flags.Duration("dial-timeout")});
  if (identity.ok()) {
    // A renewal is rare enough for a further call.
    if (former.ok() && former->expires != identity->expires) RefreshProfile(flags, environment);
    return;
  }
  *environment.err << "kvctl: the certificate in " << directory << " could not be renewed: "
                   << PlainFailure(std::string(identity.status().message())) << "\n";
}

// Renews the certificate while a command runs, since a console or a watch may outlast it.
class IdentityRenewer {
 public:
  IdentityRenewer(std::string directory, std::vector<std::string> endpoints)
      : directory_(std::move(directory)), endpoints_(std::move(endpoints)) {
    if (!directory_.empty()) thread_ = std::thread([this] { Run(); });
  }
  ~IdentityRenewer() {
    ended_.Set();
    if (thread_.joinable()) thread_.join();
  }
  IdentityRenewer(const IdentityRenewer&) = delete;
  IdentityRenewer& operator=(const IdentityRenewer&) = delete;

 private:
  // Only a due renewal asks the store. A failed one is retried, and the command reports its effect.
  void Run() {
    while (!ended_.Wait(absl::Seconds(5))) {
      client::RenewIdentity(directory_, endpoints_, {.timeout = absl::Seconds(2)}).IgnoreError();
    }
  }

  const std::string directory_;
  const std::vector<std::string> endpoints_;
  Event ended_;
  std::thread thread_;
};

// The library's names of options as kvctl's.
std::string InFlags(const std::string& message) {
  return absl::StrReplaceAll(message, {{"ClientOptions::tls.ca_file", "--cacert"},
                                       {"ClientOptions::tls.cert_file", "--cert"},
                                       {"ClientOptions::tls.key_file", "--key"},
                                       {"tls.key_file", "--key"}});
}

ExitCode ReportNoConnection(const Command& command, const ParsedFlags& flags,
                            const Environment& environment, const absl::Status& status,
                            const char* advice) {
  const std::string what(status.message());
  if (absl::IsInvalidArgument(status)) return UsageError(environment, what, "help flags");
  if (command.name == "doctor")
    ShowUnreachable(flags, what, advice,
                    *MakeWriter(FormatOf(flags, command), {}, *environment.out));
  *environment.err << "kvctl: " << EscapeMessage(what) << "\n" << advice << "\n";
  return environment.dialect == Dialect::kCompose ? kFailed : kUnavailable;
}

}  // namespace

ExitCode UsageError(const Environment& environment, const std::string& what,
                    const std::string& help) {
  *environment.err << "kvctl: " << EscapeMessage(what) << "\nTry: kvctl " << help << "\n";
  return environment.dialect == Dialect::kCompose ? kFailed : kUsage;
}

ExitCode RunCommand(const Command& command, const ParsedFlags& flags,
                    const Environment& environment) {
  const auto endpoints = ResolveEndpoints(flags);
  if (!endpoints.ok()) {
    return ReportNoConnection(command, flags, environment, endpoints.status(),
                              "Name the members with --endpoints instead.");
  }
  AnnounceCluster(command, flags, *endpoints, environment);
  const absl::Cleanup end_detour = [] { client::SetDetour(nullptr); };
  const auto preferred = OpenGatewayFor(command, flags, *endpoints, environment);
  if (!preferred.ok()) {
    return ReportNoConnection(command, flags, environment, preferred.status(),
                              "kvctl reaches this cluster through SSH. --via USER@HOST names "
                              "another machine, and --via none connects directly.");
  }
  if (command.asks_members) RenewIdentity(flags, *preferred, environment);
  const IdentityRenewer renewer(command.asks_members ? IdentityOf(flags) : "", *preferred);
  const client::TlsOptions tls = command.asks_members ? TlsOf(flags) : client::TlsOptions();
  if (tls.skip_verify) {
    *environment.err
        << "kvctl: --insecure-skip-tls-verify does not verify the members' certificates\n";
  }
  Credentials who;
  if (command.asks_members) {
    auto given = CredentialsOf(flags, {.user = NameOfGlobal(command, "user")}, environment);
    if (!given.ok()) {
      return UsageError(environment, std::string(given.status().message()), "help flags");
    }
    who = *std::move(given);
  }
  auto client = client::Client::Create({.endpoints = *preferred,
                                        .timeout = flags.Duration("command-timeout"),
                                        .dial_timeout = flags.Duration("dial-timeout"),
                                        .tls = tls,
                                        .user = who.user,
                                        .password = who.password});
  if (!client.ok()) {
    return UsageError(environment, InFlags(std::string(client.status().message())), "help flags");
  }
  const WriteOptions options{
      .hex = flags.Bool("hex"),
      .colour = environment.out_is_terminal && environment.variables.count("NO_COLOR") == 0,
      .width = environment.out_width};
  const auto writer = MakeWriter(FormatOf(flags, command), options, *environment.out);
  Invocation invocation(environment, flags,
                        {.client = **client, .endpoints = *endpoints, .password = who.password},
                        *writer);
  return command.run(invocation);
}

}  // namespace keelson::kvctl
