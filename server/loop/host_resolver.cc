#include "server/loop/host_resolver.h"

#include <netdb.h>

#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <cstring>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

namespace keelson::server {
namespace {

absl::StatusOr<HostResolver::Addresses> LookUpHost(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) {
    const bool is_absent = error == EAI_NONAME || error == EAI_NODATA;
    return absl::Status(is_absent ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
                        absl::StrCat("cannot resolve ", host, ": ", gai_strerror(error)));
  }
  HostResolver::Addresses addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    asio::ip::tcp::endpoint endpoint;
    if (one->ai_addrlen > endpoint.capacity()) continue;
    std::memcpy(endpoint.data(), one->ai_addr, one->ai_addrlen);
    addresses.push_back(endpoint.address());
  }
  freeaddrinfo(found);
  return addresses;
}

}  // namespace

// A lookup cannot be interrupted, so its thread may outlive the loop.
struct HostResolver::Inbox {
  void Deliver(const std::string& host, const absl::StatusOr<Addresses>& result) {
    const std::lock_guard lock(mutex);
    if (owner == nullptr) return;
    asio::post(owner->get_io_context(), [to = owner, host, result] { to->Finish(host, result); });
  }

  std::mutex mutex;
  HostResolver* owner = nullptr;  // guarded by `mutex`
};

HostResolver& HostResolver::Of(AsioLoop& loop) {
  return asio::use_service<HostResolver>(loop.context());
}

HostResolver::HostResolver(asio::io_context& context)
    : asio::io_context::service(context), inbox_(std::make_shared<Inbox>()) {
  inbox_->owner = this;
}

void HostResolver::shutdown() {
  const std::lock_guard lock(inbox_->mutex);
  inbox_->owner = nullptr;
  hosts_.clear();
}

void HostResolver::Resolve(const std::string& host, Done done) {
  std::vector<Done>& waiting = hosts_[host].waiting;
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  try {
    std::thread([inbox = inbox_, host] { inbox->Deliver(host, LookUpHost(host)); }).detach();
  } catch (const std::system_error& error) {
    inbox_->Deliver(
        host, absl::UnavailableError(absl::StrCat("cannot resolve ", host, ": ", error.what())));
  }
}

void HostResolver::Finish(const std::string& host, const absl::StatusOr<Addresses>& result) {
  Host& known = hosts_[host];
  if (!absl::IsUnavailable(result.status())) known.addresses = result.value_or(Addresses());
  for (const Done& done : std::exchange(known.waiting, {})) done(result);
}

}  // namespace keelson::server
