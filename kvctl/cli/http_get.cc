#include "kvctl/cli/http_get.h"

#include <netdb.h>
#include <sys/socket.h>

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "kvctl/cli/http_socket.h"

namespace keelson::kvctl {
namespace {

struct Address {
  std::string host;
  std::string port;
  bool tls = false;
};

absl::StatusOr<Address> Split(std::string endpoint, bool tls) {
  if (absl::StartsWith(endpoint, "http://")) {
    endpoint.erase(0, 7);
    tls = false;
  } else if (absl::StartsWith(endpoint, "https://")) {
    endpoint.erase(0, 8);
    tls = true;
  }
  while (!endpoint.empty() && endpoint.back() == '/') endpoint.pop_back();
  const size_t colon = endpoint.rfind(':');
  if (colon == std::string::npos || absl::StrContains(endpoint, "://")) {
    return absl::InvalidArgumentError(absl::StrCat(endpoint, " is not HOST:PORT"));
  }
  std::string host = endpoint.substr(0, colon);
  if (host.size() > 2 && host[0] == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  return Address{.host = host, .port = endpoint.substr(colon + 1), .tls = tls};
}

absl::StatusOr<HttpAnswer> Parse(const std::string& text) {
  HttpAnswer answer;
  const size_t end = text.find("\r\n\r\n");
  const std::vector<std::string> lines = absl::StrSplit(text.substr(0, end), "\r\n");
  const std::vector<std::string> words = absl::StrSplit(lines[0], ' ');
  const bool http = absl::StartsWith(text, "HTTP/1.") && words.size() >= 2 &&
                    absl::SimpleAtoi(words[1], &answer.status);
  if (!http || end == std::string::npos) return absl::UnavailableError("this is no HTTP answer");
  for (const std::string& line : lines) {
    const std::pair<std::string, std::string> field = absl::StrSplit(line, absl::MaxSplits(':', 1));
    if (absl::EqualsIgnoreCase(field.first, "date")) {
      answer.date = std::string(absl::StripAsciiWhitespace(field.second));
    }
  }
  answer.body = text.substr(end + 4);
  return answer;
}

}  // namespace

absl::StatusOr<HttpAnswer> HttpGet(const std::string& endpoint, const std::string& path,
                                   absl::Duration timeout, const client::TlsOptions& tls) {
  const absl::Time deadline = absl::Now() + timeout;
  const auto address = Split(endpoint, tls.wanted());
  if (!address.ok()) return address.status();
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(address->host.c_str(), address->port.c_str(), &hints, &found);
  if (error != 0) return absl::UnavailableError(absl::StrCat(endpoint, ": ", gai_strerror(error)));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, freeaddrinfo);
  absl::Status status = absl::UnavailableError("no address");
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const auto socket = HttpSocket::Connect(*one, deadline);
    status = socket.status();
    if (status.ok() && address->tls) status = (*socket)->Secure(tls, address->host);
    if (!status.ok()) continue;
    // HTTP/1.0: the answer comes whole, not in chunks, and the connection is closed behind it.
    status = (*socket)->Send(absl::StrCat("GET ", path, " HTTP/1.0\r\nHost: ", address->host, ":",
                                          address->port, "\r\nConnection: close\r\n\r\n"));
    if (!status.ok()) continue;
    const auto answer = (*socket)->ReadAll();
    return answer.ok() ? Parse(*answer) : answer.status();
  }
  return status;
}

}  // namespace keelson::kvctl
