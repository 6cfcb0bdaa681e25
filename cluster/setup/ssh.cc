#include "cluster/setup/ssh.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "base/subprocess.h"
#include "base/try.h"

namespace keelson::setup {
namespace {

// Separates the output of a step from that of the login scripts.
constexpr char kOutputMark[] = "keelson-output-follows\n";
constexpr char kEndConnection[] = R"(ssh -F /dev/null -S "$1/socket" -O exit machine; rm -rf "$1")";
constexpr size_t kMaxOutput = 16 << 20;

std::string SshAdvice(const std::string& error) {
  if (absl::StrContains(error, "Host key verification failed")) {
    return " Log in once with ssh, which explains how to accept or replace the machine's key.";
  }
  if (absl::StrContains(error, "Permission denied (")) {
    return " Name the key in ~/.ssh/config, or pass --ssh-option IdentityFile=FILE.";
  }
  return "";
}

std::optional<net::Ipv4> ResolveIpv4(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_INET;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return std::nullopt;
  const uint32_t bits = ntohl(reinterpret_cast<sockaddr_in*>(found->ai_addr)->sin_addr.s_addr);
  freeaddrinfo(found);
  return net::Ipv4{bits};
}

}  // namespace

Ssh::Ssh(std::string destination, const std::string& directory, const SshOptions& options)
    : destination_(std::move(destination)) {
  // Of two values for one option, ssh takes the first.
  ssh_ = {"ssh",
          "-T",
          "-oControlMaster=auto",
          "-oControlPersist=20m",
          "-oControlPath=" + directory + "/socket",
          "-oRemoteCommand=none",
          "-oClearAllForwardings=yes"};
  for (const std::string& option : options.options) ssh_.insert(ssh_.end(), {"-o", option});
  ssh_.insert(ssh_.end(), {"-oConnectTimeout=15", "-oServerAliveInterval=15", "-oLogLevel=error"});
}

absl::StatusOr<std::unique_ptr<Ssh>> Ssh::Connect(const std::string& destination,
                                                  const SshOptions& options,
                                                  std::optional<std::string>* password) {
  KEELSON_TRY_VALUE(directory, CreateSocketDirectory());
  KEELSON_TRY_VALUE(cleanup,
                    CleanupShell::Start({.cleanup = kEndConnection, .arguments = {directory}}));
  std::unique_ptr<Ssh> ssh(new Ssh(destination, directory, options));
  ssh->cleanup_ = std::move(cleanup);
  KEELSON_TRY_VALUE(login, ssh->Execute("echo $UID $SSH_CONNECTION\n"));
  const std::vector<std::string> words = absl::StrSplit(login, ' ');
  if (words.size() > 3) ssh->address_ = net::Ipv4::Parse(words[3]);

  const absl::Time before = absl::Now();
  KEELSON_TRY_VALUE(clock, ssh->Execute("date +%s.%N\n"));
  if (double seconds = 0; absl::SimpleAtod(clock, &seconds)) {
    const absl::Time there = absl::UnixEpoch() + absl::Seconds(seconds);
    ssh->clock_ahead_ = there - std::max(before, std::min(there, absl::Now()));
  }
  if (words[0] != "0") KEELSON_TRY(ssh->FindSudo(options, password));
  return ssh;
}

absl::Status Ssh::FindSudo(const SshOptions& options, std::optional<std::string>* password) {
  shell_ = "env LC_ALL=C sudo -k -n bash -s";
  const absl::Status status = Execute("").status();
  if (status.ok()) return absl::OkStatus();
  // The second text is that of sudo-rs.
  if (!absl::StrContains(status.message(), "password is required") &&
      !absl::StrContains(status.message(), "authentication is required")) {
    return absl::FailedPreconditionError(
        absl::StrCat("the user is not root and cannot use sudo: ", status.message()));
  }
  // With -k, sudo reads the first line every time, so the shell never takes it for a command.
  shell_ = "sudo -k -S -p '' bash -s";
  const auto accepts = [this](const std::optional<std::string>& candidate) {
    // sudo-rs 0.2.5 reads 8 KiB at once, and discards whatever follows the password in them.
    password_line_ = candidate.value_or("") + std::string(8192, '\n');
    return candidate && Execute("").ok();
  };
  if (accepts(*password)) return absl::OkStatus();
  if (const auto typed = options.ask_password(destination_)) {
    if (!accepts(typed))
      return absl::FailedPreconditionError("sudo refuses the password or the user");
    *password = typed;
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "sudo needs a password; use a terminal, or pass the password on the standard input");
}

absl::StatusOr<std::string> Ssh::Execute(const std::string& script) const {
  std::vector<std::string> words = ssh_;
  words.insert(words.end(), {"--", destination_, shell_});
  const std::string input = absl::StrCat(password_line_, "echo ", kOutputMark, script);
  std::string output;
  const auto collect = [&output](std::string_view part) {
    return output.append(part).size() < kMaxOutput;
  };
  KEELSON_TRY_VALUE(
      result,
      RunSubprocess(words, {.input = input, .on_output = collect, .timeout = absl::Minutes(45)}));
  const size_t mark = output.find(kOutputMark);
  if (result.end == SubprocessResult::End::kSucceeded && mark != std::string::npos) {
    output.erase(0, mark + sizeof(kOutputMark) - 1);
    absl::StripAsciiWhitespace(&output);
    return output;
  }
  std::string error = result.last_error_line;
  // Cloud images refuse root with a message on the standard output.
  if (error.empty() && mark == std::string::npos) error = output.substr(0, output.find('\n'));
  if (error.empty()) error = "the connection or the step ended without a message";
  if (result.end == SubprocessResult::End::kKilled) error = "timeout after 45 minutes";
  return absl::FailedPreconditionError(error + SshAdvice(error));
}

absl::StatusOr<std::string> Ssh::Call(const std::vector<std::string>& words,
                                      std::string_view input) const {
  // The braces make a call that was cut off a syntax error. bash reads no further than their line.
  std::string script = absl::StrCat(MachineScript(), "{");
  for (const std::string& word : words) {
    absl::StrAppend(&script, " '", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
  }
  return Execute(script.append(" 3<&0 </dev/null; exit; }\n").append(input));
}

bool Ssh::ForwardsTo(const std::string& target) const {
  std::vector<std::string> words = ssh_;
  words.insert(words.end(), {"-W", target, "--", destination_});
  const auto result = RunSubprocess(words, {.timeout = absl::Seconds(10)});
  return result.ok() && result->end == SubprocessResult::End::kSucceeded;
}

std::optional<net::Ipv4> Ssh::DialedAddress() const {
  std::vector<std::string> words = ssh_;
  words.insert(words.end(), {"-G", "--", destination_});
  std::string output;
  const auto collect = [&output](std::string_view part) {
    return output.append(part).size() < kMaxOutput;
  };
  RunSubprocess(words, {.on_output = collect, .timeout = absl::Seconds(10)}).IgnoreError();
  std::map<std::string, std::string> settings;
  for (const absl::string_view line : absl::StrSplit(output, '\n')) {
    const size_t blank = line.find(' ');
    settings.emplace(line.substr(0, blank), line.substr(blank + 1));
  }
  const bool proxied = settings.contains("proxyjump") || settings.contains("proxycommand");
  return proxied || !settings.contains("hostname") ? std::nullopt
                                                   : ResolveIpv4(settings["hostname"]);
}

}  // namespace keelson::setup
