#include "kvctl/transfer/follow_session.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <ostream>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/escape.h"
#include "base/os.h"
#include "base/owned_fd.h"
#include "client/keelson/detour.h"
#include "client/keelson/raw_calls.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/settings.h"
#include "kvctl/transfer/transfer.h"

namespace keelson::kvctl {
namespace {

class ClientLink final : public follow::Link {
 public:
  explicit ClientLink(const client::Client& client)
      : calls_(client.kv().core(),
               {{"keelson-follow", "true"}, {"keelson-snapshot-format", "etcd"}}) {}

  follow::Pending<std::string> Start(const std::string& endpoint, const std::string& method,
                                     std::string request, absl::Duration timeout) override {
    const auto call = std::make_shared<client::Future<std::string>>(
        calls_.CallAsync(endpoint, method, std::move(request), timeout));
    return [call] { return call->Get(); };
  }
  std::unique_ptr<follow::Stream> Open(const std::string& endpoint,
                                       const std::string& method) override {
    return calls_.Open(endpoint, method);
  }

 private:
  const client::RawCalls calls_;
};

// The target gets the source's passwords at some moment. It is reached with its own login until
// that is refused, and then with the source's. Thread-safe.
class TwoLogins final : public follow::Link {
 public:
  TwoLogins(const client::Client& own, const client::Client& of_source)
      : own_(own), of_source_(of_source) {}

  follow::Pending<std::string> Start(const std::string& endpoint, const std::string& method,
                                     std::string request, absl::Duration timeout) override {
    if (is_own_refused_) return of_source_.Start(endpoint, method, std::move(request), timeout);
    return [=, this, first = own_.Start(endpoint, method, request, timeout)] {
      absl::StatusOr<std::string> response = first();
      if (!absl::StrContains(response.status().message(), "authentication failed")) return response;
      is_own_refused_ = true;
      return of_source_.Start(endpoint, method, request, timeout)();
    };
  }
  std::unique_ptr<follow::Stream> Open(const std::string& endpoint,
                                       const std::string& method) override {
    return (is_own_refused_ ? of_source_ : own_).Open(endpoint, method);
  }

 private:
  ClientLink own_;
  ClientLink of_source_;
  std::atomic<bool> is_own_refused_ = false;
};

client::ClientOptions OptionsOf(const Invocation& invocation) {
  return client::RawCalls(invocation.client().kv().core(), {}).options();
}

// Both sides have the same users, so one login, or one KVCTL_PASSWORD, serves both.
absl::StatusOr<Credentials> LoginOfSource(const Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  const std::string& user = flags.String("from-user");
  Credentials own = {.user = OptionsOf(invocation).user, .password = invocation.password()};
  if (!flags.Given("from-password")) {
    if (user.empty() || user == own.user) return own;
    if (own.user.empty() && !absl::StrContains(user, ':') && !flags.String("password").empty())
      return Credentials{.user = user, .password = flags.String("password")};
  }
  return CredentialsOf(flags, {.user = "from-user", .password = "from-password"},
                       invocation.environment());
}

absl::Status ScratchError(const std::string& directory) {
  return absl::FailedPreconditionError(absl::StrCat(
      "a temporary file in ", directory, " failed: ", std::generic_category().message(errno),
      ". The directory needs room for a snapshot of the source; TMPDIR names another one"));
}

class UnlinkedFile final : public follow::Scratch {
 public:
  UnlinkedFile(OwnedFd file, std::string directory)
      : file_(std::move(file)), directory_(std::move(directory)) {}

  absl::Status Append(std::string_view bytes) override {
    if (!file_.WriteAll(bytes)) return ScratchError(directory_);
    size_ += bytes.size();
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(uint64_t offset, size_t size, char* into) const override {
    const ssize_t got = os::Uninterrupted(
        [&] { return ::pread(file_.get(), into, size, static_cast<off_t>(offset)); });
    if (got < 0) return ScratchError(directory_);
    return static_cast<size_t>(got);
  }
  uint64_t size() const override { return size_; }

 private:
  const OwnedFd file_;
  const std::string directory_;
  uint64_t size_ = 0;
};

}  // namespace

std::vector<FlagSpec> SourceFlags() {
  std::vector<FlagSpec> flags = OtherClusterFlags("from-", "for the source");
  flags.insert(flags.begin(), {.name = "from",
                               .kind = FlagSpec::Kind::kList,
                               .value_name = "HOST:PORT,...",
                               .help = "the members of the source, written as for --endpoints"});
  return flags;
}

absl::StatusOr<std::unique_ptr<FollowSession>> FollowSession::Open(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  std::unique_ptr<FollowSession> session(new FollowSession(invocation));
  KEELSON_TRY_VALUE(endpoints, ReadEndpoints(flags.List("from")));
  KEELSON_TRY_VALUE(who, LoginOfSource(invocation));
  session->source_options_ = {.endpoints = std::move(endpoints),
                              .dial_timeout = flags.Duration("dial-timeout"),
                              .tls = TlsOf(flags, "from-"),
                              .user = who.user,
                              .password = who.password};
  KEELSON_TRY(session->ConnectToTarget());
  return session;
}

absl::Status FollowSession::ConnectToTarget() {
  client::ClientOptions options = OptionsOf(invocation_);
  const bool has_own_login = !options.user.empty();
  if (options.user == source_options_.user && invocation_.password() == source_options_.password) {
    target_link_ = std::make_unique<ClientLink>(invocation_.client());
  } else {
    options.user = source_options_.user;
    options.password = source_options_.password;
    KEELSON_TRY_VALUE(client, client::Client::Create(std::move(options)));
    target_client_ = std::move(client);
    target_link_ = std::make_unique<TwoLogins>(
        has_own_login ? invocation_.client() : *target_client_, *target_client_);
  }
  target_.emplace(*this, *target_link_, "the target", invocation_.endpoints(),
                  invocation_.flags().Duration("command-timeout"));
  return absl::OkStatus();
}

absl::StatusOr<follow::Side*> FollowSession::Source() {
  if (source_) return &*source_;
  std::vector<std::string>& endpoints = source_options_.endpoints;
  if (endpoints.empty()) {
    KEELSON_TRY_VALUE(status, target_->ReadStatus());
    const auto& recorded = status.record().note().peer_endpoints();
    endpoints.assign(recorded.begin(), recorded.end());
  }
  if (endpoints.empty()) {
    return absl::InvalidArgumentError(
        "the cluster of --endpoints has no record of a source; name it with --from HOST:PORT,...");
  }
  // Behind this cluster's SSH connection, the same addresses may belong to other machines.
  client::ExemptFromDetour(endpoints, invocation_.endpoints());
  KEELSON_TRY_VALUE(client, client::Client::Create(source_options_));
  source_client_ = std::move(client);
  source_link_ = std::make_unique<ClientLink>(*source_client_);
  source_.emplace(*this, *source_link_, "the source", endpoints,
                  invocation_.flags().Duration("command-timeout"));
  return &*source_;
}

absl::Duration FollowSession::Now() const {
  return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

void FollowSession::Wait(absl::Duration duration) { absl::SleepFor(duration); }

// /tmp is often kept in memory, and a snapshot can be larger than that.
absl::StatusOr<std::unique_ptr<follow::Scratch>> FollowSession::NewScratch() {
  const auto& variables = invocation_.environment().all_variables;
  const auto chosen = variables.find("TMPDIR");
  const std::string directory =
      chosen == variables.end() || chosen->second.empty() ? "/var/tmp" : chosen->second;
  std::string path = directory + "/kvctl-follow-XXXXXX";
  OwnedFd file(::mkostemp(path.data(), O_CLOEXEC));
  if (!file.ok() || ::unlink(path.c_str()) != 0) return ScratchError(directory);
  return std::make_unique<UnlinkedFile>(std::move(file), directory);
}

void FollowSession::Say(const std::string& text) {
  progress_.reset();
  invocation_.err() << EscapeMessage(text) << "\n" << std::flush;
}

void FollowSession::ShowProgress(uint64_t done, uint64_t total) {
  if (!progress_) progress_.emplace(invocation_, ProgressLine::Unit::kBytes);
  progress_->Show(done, total);
}

void FollowSession::ListenForSignals() {
  listener_.emplace(invocation_.stop(), [this] { stopped_.Set(); });
}

}  // namespace keelson::kvctl
