#include "cluster/drivers/dns/programs.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/subprocess.h"
#include "base/try.h"

namespace keelson::dns {
namespace {

// Resolvers keep the address of a lost host for this many seconds.
constexpr int kRecordTtl = 10;

std::string WithoutSecret(std::string line, const std::string& secret) {
  constexpr size_t kMaxLine = 300;
  for (const absl::string_view part : absl::StrSplit(secret, '\n', absl::SkipWhitespace()))
    absl::StrReplaceAll({{part, "..."}}, &line);
  return line.empty() ? "it prints no error" : line.substr(0, kMaxLine);
}

class UpdatedZone final : public Zone {
 public:
  UpdatedZone(std::string name, model::DnsZone record, std::string secret)
      : zone_(std::move(name)), record_(std::move(record)), secret_(std::move(secret)) {}

  absl::Status AddText(const std::string& name, const std::string& text) override {
    return Send(absl::StrCat("update add ", name, ". ", kRecordTtl, " TXT \"", text, "\"\n"));
  }

  absl::Status RemoveText(const std::string& name, const std::string& text) override {
    return Send(absl::StrCat("update delete ", name, ". TXT \"", text, "\"\n"));
  }

  // A server applies one message atomically (RFC 2136, 3.7). It would silently ignore an address
  // beside an alias (3.4.2.2).
  absl::Status SetAddresses(const std::string& name,
                            const std::set<std::string>& addresses) override {
    std::string updates =
        absl::StrCat("prereq nxrrset ", name, ". CNAME\nupdate delete ", name, ". A\n");
    for (const std::string& address : addresses)
      absl::StrAppend(&updates, "update add ", name, ". ", kRecordTtl, " A ", address, "\n");
    absl::Status status = Send(updates);
    if (!absl::StrContains(status.message(), "YXRRSET")) return status;
    return absl::FailedPreconditionError(name + " has a CNAME record; remove that first");
  }

 private:
  absl::Status Send(const std::string& updates) const {
    const std::string script = absl::StrCat(
        "server ", record_.server, " ", record_.port, "\nzone ", zone_, ".\nkey ",
        record_.algorithm, ":", record_.key_name, " ", secret_, "\n", updates, "send\n");
    const auto result = RunSubprocess({"knsupdate", "-v", "-t", "10"},
                                      {.input = script, .timeout = absl::Seconds(30)});
    if (absl::IsNotFound(result.status())) {
      return absl::UnavailableError(
          "the scheduler's host lacks knsupdate; install the package knot-dnsutils (RPM: "
          "knot-utils) on all managers");
    }
    KEELSON_TRY(result.status());
    if (result->end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
    const char* const advice =
        absl::StrContains(result->first_error_line, "TSIG")
            ? "; check the secret, --key-name, --key-algorithm, and that the server has this zone"
            : "";
    return absl::UnavailableError(
        absl::StrCat("the update of ", zone_, " at ", record_.server,
                     " fails: ", WithoutSecret(result->first_error_line, secret_), advice));
  }

  const std::string zone_;
  const model::DnsZone record_;
  const std::string secret_;
};

class ScriptedZone final : public Zone {
 public:
  ScriptedZone(std::string name, std::string command, std::string secret)
      : zone_(std::move(name)), command_(std::move(command)), secret_(std::move(secret)) {}

  absl::Status AddText(const std::string& name, const std::string& text) override {
    return Run("add", name, "TXT", text);
  }

  absl::Status RemoveText(const std::string& name, const std::string& text) override {
    return Run("remove", name, "TXT", text);
  }

  absl::Status SetAddresses(const std::string& name,
                            const std::set<std::string>& addresses) override {
    return Run("set", name, "A", absl::StrJoin(addresses, " "));
  }

 private:
  absl::Status Run(const std::string& action, const std::string& name, const std::string& type,
                   const std::string& values) const {
    return RunUsersCommand(
        command_,
        {"KEELSON_ACTION=" + action, "KEELSON_ZONE=" + zone_, "KEELSON_NAME=" + name,
         "KEELSON_TYPE=" + type, "KEELSON_VALUES=" + values},
        secret_);
  }

  const std::string zone_;
  const std::string command_;
  const std::string secret_;
};

}  // namespace

std::unique_ptr<Zone> Rfc2136Zone(std::string name, model::DnsZone record, std::string secret) {
  return std::make_unique<UpdatedZone>(std::move(name), std::move(record), std::move(secret));
}

std::unique_ptr<Zone> CommandZone(std::string name, std::string command, std::string secret) {
  return std::make_unique<ScriptedZone>(std::move(name), std::move(command), std::move(secret));
}

absl::Status RunUsersCommand(const std::string& command, std::vector<std::string> variables,
                             const std::string& secret) {
  constexpr int kSeconds = 30;
  const absl::Time deadline = absl::Now() + absl::Seconds(kSeconds);
  const std::string input = secret.empty() ? "" : secret + "\n";
  // `timeout` also ends the shell's children, which could otherwise undo a later call.
  KEELSON_TRY_VALUE(
      result, RunSubprocess({"timeout", "-s", "KILL", absl::StrCat(kSeconds), "sh", "-c", command},
                            {.variables = std::move(variables),
                             .input = input,
                             .timeout = absl::Seconds(kSeconds + 5)}));
  if (result.end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  if (absl::Now() >= deadline)
    return absl::UnavailableError(
        absl::StrCat("the command has not ended within ", kSeconds, " s"));
  return absl::UnavailableError("the command fails: " +
                                WithoutSecret(result.last_error_line, secret));
}

}  // namespace keelson::dns
