#include "kvctl/setup/session.h"

#include <algorithm>
#include <functional>
#include <mutex>
#include <ostream>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/escape.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/profile_edit.h"
#include "kvctl/cli/settings.h"
#include "kvctl/cli/ssh_route.h"
#include "kvctl/setup/gateway.h"

namespace keelson::kvctl {

std::vector<FlagSpec> SshFlags() {
  return {{"ssh-option", FlagSpec::Kind::kWords, "NAME=VALUE",
           "An option for ssh, such as IdentityFile=FILE or ProxyJump=HOST"},
          {"wait-timeout", FlagSpec::Kind::kDuration, "TIME",
           "How long a member or a host may take to become healthy", "2m"}};
}

std::string ProfileNameOf(const Invocation& invocation) {
  const std::string& name = invocation.flags().String("profile");
  return name.empty() ? "default" : name;
}

Settings ProfileOf(const Invocation& invocation) {
  return LoadProfiles(invocation.environment())
      .value_or(Profiles())
      .named[ProfileNameOf(invocation)];
}

setup::Context SetupContextOf(Invocation& invocation) {
  setup::Context context{.identity = IdentityOf(invocation.flags()),
                         .timeout = invocation.flags().Duration("wait-timeout")};
  const auto route = ReadSshRoute(invocation.flags(), context.identity);
  context.ssh.options = route.ok() ? route->options : invocation.flags().List("ssh-option");
  context.use_route = std::bind_front(UseRoute, std::cref(invocation));
  context.ssh.ask_password = [&invocation](const std::string& destination) {
    return AskPassword("Password for sudo on " + destination, invocation.environment());
  };
  context.progress = [&invocation,
                      mutex = std::make_shared<std::mutex>()](const std::string& line) {
    const std::lock_guard lock(*mutex);
    invocation.err() << EscapeMessage(line) + "\n" << std::flush;
  };
  context.save_endpoints = [&invocation,
                            identity = context.identity](const std::vector<std::string>& urls) {
    const std::string endpoints = absl::StrJoin(urls, ",");
    if (ProfileOf(invocation)["identity"] == identity) {
      return SaveProfile(ProfilesPath(invocation.environment().variables),
                         ProfileNameOf(invocation),
                         {{"endpoints", endpoints}, {"identity", identity}});
    }
    invocation.err() << "The store's endpoints are " << endpoints << "\n";
    return absl::OkStatus();
  };
  return context;
}

ExitCode ReportSetupFailure(Invocation& invocation, const absl::Status& status) {
  ExitCode code = kFailed;
  if (absl::IsFailedPrecondition(status)) {
    invocation.err() << "kvctl: ";
    for (const absl::string_view line : absl::StrSplit(status.message(), '\n')) {
      invocation.err() << EscapeMessage(std::string(line)) << "\n";
    }
  } else {
    code = invocation.Report(status);
  }
  invocation.err() << "Once the cause is removed, you can run the command again.\n";
  return code;
}

void WarnOfSingleMember(Invocation& invocation, const setup::Nodes& nodes) {
  if (std::ranges::count(nodes, true, &setup::Node::member) != 1) return;
  invocation.err() << "The store runs only on "
                   << std::ranges::find(nodes, true, &setup::Node::member)->name
                   << ". With three machines that are not behind NAT, it survives the loss of one: "
                      "see `kvctl help node add`.\n";
}

}  // namespace keelson::kvctl
