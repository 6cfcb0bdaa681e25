#include "cluster/setup/ssh_forwarder.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/os.h"
#include "base/subprocess.h"
#include "base/try.h"
#include "cluster/web/client_hello.h"

namespace keelson::setup {
namespace {

// Of two values for one option, ssh takes the first. With -N, the account needs no shell.
std::vector<std::string> ForwarderArguments(const SshForwarder::Options& options) {
  std::vector<std::string> words = {"-NTax",
                                    "-oControlMaster=yes",
                                    "-oControlPersist=no",
                                    "-oControlPath=" + options.control_path,
                                    "-oRemoteCommand=none",
                                    "-oClearAllForwardings=yes",
                                    "-oStreamLocalBindUnlink=yes",
                                    "-oLogLevel=info"};
  for (const std::string& option : options.ssh_options) words.insert(words.end(), {"-o", option});
  words.insert(words.end(), {"-oServerAliveInterval=3", "--", options.machine});
  return words;
}

// ssh accepts every connection, so only a response shows that a member was reached. The first
// message of TLS gets one without a certificate or a quorum, and the member logs no warning.
OwnedFd SendProbe(const std::string& path, const std::string& hello) {
  OwnedFd probe = os::Socket(AF_UNIX, SOCK_STREAM);
  sockaddr_un target{};
  target.sun_family = AF_UNIX;
  path.copy(target.sun_path, sizeof target.sun_path - 1);
  if (connect(probe.get(), reinterpret_cast<sockaddr*>(&target), sizeof target) != 0 ||
      send(probe.get(), hello.data(), hello.size(), MSG_NOSIGNAL) < 0) {
    return OwnedFd();
  }
  return probe;
}

int PollFor(std::span<pollfd> ends, absl::Duration timeout) {
  const int millis = std::max(0, static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  return os::Uninterrupted(
      [&] { return poll(ends.data(), static_cast<nfds_t>(ends.size()), millis); });
}

}  // namespace

absl::StatusOr<std::unique_ptr<SshForwarder>> SshForwarder::Start(Options options) {
  unlink(options.control_path.c_str());
  KEELSON_TRY_VALUE(errors, OpenPipe());
  KEELSON_TRY_VALUE(ssh, CleanupShell::Start({.start = R"(ssh "$@" </dev/null &)",
                                              .cleanup = "kill $!; wait",
                                              .arguments = ForwarderArguments(options),
                                              .errors = errors.write_end.get()}));
  errors.write_end = OwnedFd();
  std::unique_ptr<SshForwarder> forwarder(new SshForwarder(std::move(options)));
  forwarder->ssh_ = std::move(ssh);
  forwarder->errors_ = std::move(errors.read_end);

  // ssh reports a login only by creating its control socket.
  while (!forwarder->IsLoggedIn()) {
    if (forwarder->ReadMessages(absl::Milliseconds(5))) continue;
    const std::string text(absl::StripAsciiWhitespace(forwarder->messages_));
    return absl::UnavailableError(text.empty() ? "ssh ended without a message"
                                               : text.substr(text.rfind('\n') + 1));
  }
  return forwarder;
}

absl::Status SshForwarder::Forward(const std::string& path, const std::string& address) const {
  return Request({absl::StrCat(path, ":", address)});
}

// The user's configuration would add its own forwardings to the request.
absl::Status SshForwarder::Request(const std::vector<std::string>& forwardings) const {
  std::vector<std::string> words = {"ssh", "-F/dev/null", "-S" + options_.control_path,
                                    "-Oforward"};
  for (const std::string& forwarding : forwardings) words.push_back("-L" + forwarding);
  words.emplace_back("gateway");
  KEELSON_TRY_VALUE(result, RunSubprocess(words, {.timeout = absl::Seconds(5)}));
  if (result.end == SubprocessResult::End::kSucceeded) return absl::OkStatus();
  return absl::UnavailableError(result.last_error_line);
}

std::set<std::string> SshForwarder::Probe(const std::vector<std::string>& members, size_t enough,
                                          absl::Duration timeout) {
  if (members.empty()) return {};
  const auto path = [this](size_t i) { return absl::StrCat(options_.control_path, "-", i); };
  if (!has_probe_sockets_) {
    std::vector<std::string> forwardings(members.size());
    for (size_t i = 0; i < members.size(); ++i) forwardings[i] = path(i) + ":" + members[i];
    has_probe_sockets_ = Request(forwardings).ok();
  }

  const std::string hello = web::NewClientHello();
  std::vector<OwnedFd> probes;
  std::vector<pollfd> ends;
  for (size_t i = 0; i < members.size(); ++i) {
    probes.push_back(SendProbe(path(i), hello));
    ends.push_back({probes.back().get(), POLLIN, 0});
  }
  ends.push_back({options_.stop, POLLIN, 0});

  std::set<std::string> reached;
  const absl::Time deadline = absl::Now() + timeout;
  while (reached.size() < enough && std::ranges::any_of(probes, &OwnedFd::ok)) {
    if (PollFor(ends, deadline - absl::Now()) <= 0 || ends.back().revents != 0) break;
    for (size_t i = 0; i < members.size(); ++i) {
      if (ends[i].revents == 0) continue;
      if (char byte = 0; read(ends[i].fd, &byte, 1) == 1) reached.insert(members[i]);
      probes[i] = OwnedFd();
      ends[i].fd = -1;
    }
  }
  return reached;
}

bool SshForwarder::ReadMessages(absl::Duration timeout) {
  std::array<pollfd, 2> ends = {{{options_.stop, POLLIN, 0}, {errors_.get(), POLLIN, 0}}};
  if (PollFor(ends, timeout) <= 0) return true;
  if (ends[0].revents != 0) return false;
  std::array<char, 4096> bytes{};
  const ssize_t count = read(errors_.get(), bytes.data(), bytes.size());
  if (count <= 0) return false;
  if (messages_.size() > bytes.size()) messages_.erase(0, messages_.size() - bytes.size());
  messages_.append(bytes.data(), static_cast<size_t>(count));
  return true;
}

bool SshForwarder::IsLoggedIn() const { return access(options_.control_path.c_str(), F_OK) == 0; }

bool SshForwarder::RefusesToForward() const {
  return absl::StrContains(messages_, "administratively prohibited");
}

}  // namespace keelson::setup
