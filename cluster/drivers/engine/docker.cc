#include "cluster/drivers/engine/docker.h"

#include <curl/curl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/os.h"
#include "base/try.h"

namespace keelson::engine {
namespace {

struct FreeHandle {
  void operator()(CURL* handle) const { curl_easy_cleanup(handle); }
};
struct FreeList {
  void operator()(curl_slist* list) const { curl_slist_free_all(list); }
};

std::string Encoded(const std::string& text) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || absl::StrContains("-_.~", absl::string_view(&c, 1))) {
      out += c;
    } else {
      out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return out;
}

std::string TargetOf(const Request& request) {
  std::string target = request.path;
  char separator = '?';
  for (const auto& [name, value] : request.query) {
    absl::StrAppend(&target, absl::string_view(&separator, 1), name, "=", Encoded(value));
    separator = '&';
  }
  return target;
}

absl::Status Unreachable(const std::string& socket, absl::string_view why) {
  return absl::UnavailableError(
      absl::StrCat("the container engine at ", socket, " can't be reached: ", why));
}

}  // namespace

struct Docker::Transfer {
  std::function<bool(std::string_view)> take = {};
  std::function<size_t(char*, size_t)> give = {};
  std::function<bool()> is_cancelled = {};
  Reply reply = {};
  std::string api_version = {};

  static size_t OnBody(char* bytes, size_t one, size_t count, void* self) {
    auto* const transfer = static_cast<Transfer*>(self);
    const std::string_view part(bytes, one * count);
    if (transfer->take == nullptr || transfer->reply.status >= 300) {
      transfer->reply.body.append(part);
    } else if (!transfer->take(part)) {
      return 0;
    }
    return part.size();
  }

  static size_t OnHeader(char* bytes, size_t one, size_t count, void* self) {
    constexpr absl::string_view kVersion = "api-version:";
    auto* const transfer = static_cast<Transfer*>(self);
    const absl::string_view line(bytes, one * count);
    if (absl::StartsWith(line, "HTTP/1.") && line.size() > 12) {
      transfer->reply.status = 0;
      if (!absl::SimpleAtoi(line.substr(9, 3), &transfer->reply.status)) return 0;
    } else if (absl::StartsWithIgnoreCase(line, kVersion)) {
      transfer->api_version = std::string(absl::StripAsciiWhitespace(line.substr(kVersion.size())));
    }
    return line.size();
  }

  static int OnProgress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return static_cast<Transfer*>(self)->is_cancelled() ? 1 : 0;
  }

  static size_t OnSend(char* space, size_t one, size_t count, void* self) {
    return static_cast<Transfer*>(self)->give(space, one * count);
  }
};

Docker::Docker(std::string socket) : socket_(std::move(socket)) {
  static const CURLcode once = curl_global_init(CURL_GLOBAL_NOTHING);
  (void)once;
}

absl::Status Docker::Perform(const Request& request, Transfer* transfer) const {
  const std::unique_ptr<CURL, FreeHandle> handle(curl_easy_init());
  if (handle == nullptr) return absl::ResourceExhaustedError("no memory for a request");
  CURL* const curl = handle.get();
  std::unique_ptr<curl_slist, FreeList> headers;
  const auto add = [&headers](const std::string& header) {
    curl_slist* const list = curl_slist_append(headers.get(), header.c_str());
    (void)headers.release();
    headers.reset(list);
  };
  add("Expect:");
  add(absl::StrCat("Content-Type: ", request.type));
  for (const std::string& header : request.headers) add(header);
  curl_easy_setopt(curl, CURLOPT_URL, absl::StrCat("http://engine", TargetOf(request)).c_str());
  curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, socket_.c_str());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  if (request.timeout < absl::InfiniteDuration()) {
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS,
                     static_cast<long>(absl::ToInt64Milliseconds(request.timeout)));
  }
  if (transfer->give) {
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, Transfer::OnSend);
    curl_easy_setopt(curl, CURLOPT_READDATA, transfer);
  } else if (request.method != "GET" && request.method != "HEAD") {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.data());
  }
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, Transfer::OnBody);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, Transfer::OnHeader);
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, transfer);
  if (transfer->is_cancelled) {
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, Transfer::OnProgress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, transfer);
  }
  const CURLcode code = curl_easy_perform(curl);
  if (code == CURLE_OK || code == CURLE_WRITE_ERROR) return absl::OkStatus();
  if (code == CURLE_ABORTED_BY_CALLBACK) {
    return absl::CancelledError("the request to the container engine was interrupted");
  }
  {
    // Another engine may be there next time.
    const std::lock_guard lock(mutex_);
    version_.clear();
  }
  if (code == CURLE_OPERATION_TIMEDOUT) {
    return absl::DeadlineExceededError(absl::StrCat("the container engine did not respond within ",
                                                    absl::FormatDuration(request.timeout)));
  }
  return Unreachable(socket_, curl_easy_strerror(code));
}

absl::StatusOr<std::string> Docker::Negotiate() const {
  Transfer transfer;
  KEELSON_TRY(Perform({.path = "/_ping", .timeout = absl::Seconds(10)}, &transfer));
  int minor = 0;
  absl::string_view version = transfer.api_version;
  if (!absl::ConsumePrefix(&version, "1.") || !absl::SimpleAtoi(version, &minor)) {
    return Unreachable(socket_, "the server on this socket is not a Docker engine");
  }
  if (minor < kMinMinor) {
    return absl::FailedPreconditionError(absl::StrCat("the engine speaks version 1.", minor,
                                                      " of Docker's API, and 1.", kMinMinor,
                                                      " or later is required: update the engine"));
  }
  return absl::StrCat("/v1.", std::min(minor, kMaxMinor));
}

absl::StatusOr<std::string> Docker::Version() const {
  {
    const std::lock_guard lock(mutex_);
    if (!version_.empty()) return version_;
  }
  auto version = Negotiate();
  if (!version.ok()) return version;
  const std::lock_guard lock(mutex_);
  version_ = *version;
  return version;
}

absl::Status Docker::PerformVersioned(Request request, Transfer* transfer) const {
  KEELSON_TRY_VALUE(version, Version());
  request.path = absl::StrCat(version, request.path);
  int minor = 0;
  if (absl::SimpleAtoi(absl::StripPrefix(version, "/v1."), &minor) &&
      minor < request.old_below_minor) {
    request.body = std::move(request.old_body);
  }
  return Perform(request, transfer);
}

absl::StatusOr<Reply> Docker::Call(const Request& request) const {
  Transfer transfer;
  if (request.take) {
    transfer.take = [&request](std::string_view part) {
      request.take(part);
      return true;
    };
  }
  KEELSON_TRY(PerformVersioned(request, &transfer));
  return std::move(transfer.reply);
}

absl::Status Docker::Receive(const Request& request, const ByteSink& sink,
                             const std::function<bool()>& is_cancelled) const {
  Transfer transfer{.take = sink, .is_cancelled = is_cancelled};
  const absl::Status status = PerformVersioned(request, &transfer);
  return status.ok() ? StatusOf(transfer.reply) : status;
}

absl::StatusOr<Reply> Docker::Upload(const Request& request, const ByteSource& source) const {
  absl::StatusOr<std::string> part = "";
  size_t sent = 0;
  Transfer transfer{.give = [&](char* space, size_t size) -> size_t {
    if (sent == part->size()) {
      part = source();
      sent = 0;
      if (!part.ok()) return CURL_READFUNC_ABORT;
    }
    const size_t count = part->copy(space, size, sent);
    sent += count;
    return count;
  }};
  const absl::Status status = PerformVersioned(request, &transfer);
  if (!part.ok()) return part.status();
  if (!status.ok()) return status;
  return std::move(transfer.reply);
}

absl::StatusOr<Docker::Stream> Docker::Hijack(const Request& request) const {
  KEELSON_TRY_VALUE(version, Version());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (socket_.size() >= sizeof(address.sun_path))
    return Unreachable(socket_, "the path is too long");
  std::memcpy(address.sun_path, socket_.data(), socket_.size());
  Stream stream{.descriptor = os::Socket(AF_UNIX, SOCK_STREAM).Release()};
  const auto fail = [&](const absl::Status& status) {
    close(stream.descriptor);
    return status;
  };
  if (connect(stream.descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) !=
      0) {
    return fail(Unreachable(socket_, std::generic_category().message(errno)));
  }
  const std::string head =
      absl::StrCat(request.method, " ", version, TargetOf(request), " HTTP/1.1\r\nHost: engine\r\n",
                   "Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Type: ", request.type,
                   "\r\nContent-Length: ", request.body.size(), "\r\n\r\n", request.body);
  if (send(stream.descriptor, head.data(), head.size(), MSG_NOSIGNAL) !=
      static_cast<ssize_t>(head.size())) {
    return fail(Unreachable(socket_, std::generic_category().message(errno)));
  }
  std::string answer;
  size_t end = std::string::npos;
  while (end == std::string::npos) {
    constexpr size_t kLongestHead = 64 << 10;
    char part[4096];
    const ssize_t count = recv(stream.descriptor, part, sizeof(part), 0);
    if (count <= 0 || answer.size() > kLongestHead) {
      return fail(Unreachable(socket_, "it closed the connection"));
    }
    answer.append(part, static_cast<size_t>(count));
    end = answer.find("\r\n\r\n");
  }
  Reply reply{.body = answer.substr(end + 4)};
  if (answer.size() > 12 && absl::SimpleAtoi(answer.substr(9, 3), &reply.status) &&
      (reply.status == 101 || reply.status == 200)) {
    stream.early = std::move(reply.body);
    return stream;
  }
  const absl::Status refused = StatusOf(reply);
  return fail(refused.ok() ? Unreachable(socket_, "unexpected response") : refused);
}

}  // namespace keelson::engine
