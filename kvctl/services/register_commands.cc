// service register, deregister: programs outside the cluster.
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "client/keelson/recipes/registration.h"
#include "kvctl/apps/edge_output.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/services/commands.h"

namespace keelson::kvctl {
namespace {

using client::recipes::ServiceInstance;

absl::StatusOr<int64_t> WholeSeconds(const ParsedFlags& flags, const char* name) {
  const int64_t seconds = absl::ToInt64Seconds(flags.Duration(name));
  if (seconds > 0 && absl::Seconds(seconds) == flags.Duration(name)) return seconds;
  return absl::InvalidArgumentError(
      absl::StrCat("--", name, " must be whole seconds, such as 10s"));
}

absl::Status ReadCheckFlags(const ParsedFlags& flags, ServiceInstance& instance) {
  if (!flags.Bool("check-tcp") && !flags.Given("check-http")) {
    if (!flags.Given("check-interval") && !flags.Given("check-timeout")) return absl::OkStatus();
    return absl::InvalidArgumentError("an interval or a timeout needs --check-tcp or --check-http");
  }
  KEELSON_TRY_VALUE(interval, WholeSeconds(flags, "check-interval"));
  KEELSON_TRY_VALUE(timeout, WholeSeconds(flags, "check-timeout"));
  instance.check = {std::nullopt, interval, timeout};
  if (flags.Given("check-http")) instance.check->http = flags.String("check-http");
  return absl::OkStatus();
}

absl::StatusOr<ServiceInstance> ReadInstance(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const std::vector<std::string> parts =
      absl::StrSplit(invocation.arguments()[1], absl::ByAnyChar(":/"));
  ServiceInstance instance{.service = absl::AsciiStrToLower(invocation.arguments()[0]),
                           .address = parts[0],
                           .tags = flags.List("tag")};
  if (parts.size() < 2 || parts.size() > 3 || !absl::SimpleAtoi(parts[1], &instance.port))
    return absl::InvalidArgumentError(
        "the address is IPV4:PORT or IPV4:PORT/udp, such as 192.0.2.7:5432");
  if (parts.size() == 3) instance.protocol = absl::AsciiStrToLower(parts[2]);
  instance.id = flags.Given("id") ? flags.String("id") : absl::StrCat(parts[0], ":", instance.port);
  for (const std::string& pair : flags.List("meta")) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) return absl::InvalidArgumentError("--meta takes NAME=VALUE");
    instance.meta[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  KEELSON_TRY(ReadCheckFlags(flags, instance));
  return instance;
}

absl::Status StayRegistered(Invocation& invocation, const ServiceInstance& instance,
                            const std::string& message) {
  KEELSON_TRY_VALUE(ttl, WholeSeconds(invocation.flags(), "ttl"));
  Event stopped;
  const Stop::Listener listener(invocation.stop(), [&stopped] { stopped.Set(); });
  KEELSON_TRY_VALUE(registration,
                    client::recipes::Registration::Start(invocation.client(), instance, ttl));
  ShowOutcome(invocation, absl::OkStatus(), message);
  invocation.out().flush();
  for (absl::Status last; !stopped.Wait(absl::Seconds(1));) {
    const absl::Status now = registration->status();
    if (std::exchange(last, now).code() == now.code()) continue;
    invocation.err() << (now.ok() ? "The instance is registered again."
                                  : "The registration is not confirmed: ")
                     << now.message() << std::endl;
  }
  return absl::OkStatus();
}

ExitCode RunRegister(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, instance, ReadInstance(invocation));
  const std::string message =
      absl::StrCat("The instance ", *instance.id, " of ", instance.service, " is registered.");
  const bool stays = invocation.flags().Given("ttl");
  const absl::Status status = stays ? StayRegistered(invocation, instance, message)
                                    : RegisterService(invocation.client().kv(), instance);
  if (absl::IsInvalidArgument(status)) return Misused(invocation, status);
  return stays && status.ok() ? kOk : ShowOutcome(invocation, status, message);
}

ExitCode RunDeregister(Invocation& invocation) {
  const std::vector<std::string>& words = invocation.arguments();
  return ShowOutcome(invocation,
                     client::recipes::DeregisterService(invocation.client().kv(),
                                                        absl::AsciiStrToLower(words[0]), words[1]),
                     "The instance is removed.");
}

}  // namespace

std::vector<Command> RegisterCommands() {
  using Kind = FlagSpec::Kind;
  return {
      {.name = "service register",
       .arguments = "SERVICE IP:PORT",
       .summary = "Add a program outside the cluster to the registry",
       .details =
           R"(The instance stays until it is deregistered. With --ttl, it stays while this command runs.
A manager runs the health check, and the instance gets clients only while the check passes.
)",
       .examples = R"(  kvctl service register orders-db 192.0.2.7:5432 --tag primary --check-tcp
  kvctl service register api 192.0.2.8:8000 --check-http /health --ttl 10s
)",
       .flags = {{"id", Kind::kString, "ID", "The name of the instance (default: IP:PORT)"},
                 {"tag", Kind::kList, "TAG", "Also resolve TAG.SERVICE.service.keelson"},
                 {"meta", Kind::kWords, "NAME=VALUE", "Metadata for templates and Prometheus"},
                 {"check-tcp", Kind::kBool, "", "Check that the port accepts connections"},
                 {"check-http", Kind::kString, "PATH", "Check that the path responds with 2xx"},
                 {"check-interval", Kind::kDuration, "TIME", "The time between checks", "5s"},
                 {"check-timeout", Kind::kDuration, "TIME", "The timeout of a check", "2s"},
                 {"ttl", Kind::kDuration, "TIME",
                  "Keep running; the instance expires this long after a crash", "0s"}},
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunRegister},
      {.name = "service deregister",
       .arguments = "SERVICE ID",
       .summary = "Remove a program from the registry",
       .details = "A program that still renews its registration adds it again. A container leaves "
                  "when it stops.\n",
       .examples = "  kvctl service deregister orders-db 192.0.2.7:5432\n",
       .min_arguments = 2,
       .max_arguments = 2,
       .run = RunDeregister}};
}

}  // namespace keelson::kvctl
