// HTTP requests of the agents, by libcurl. Every function blocks. Any thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson::web {

struct Request {
  std::string url = {};
  std::optional<std::string> body = {};  // Makes it a POST.
  std::string content_type = "application/json";
  std::optional<std::string> ca = {};       // PEM, in place of the system's CAs.
  std::optional<std::string> address = {};  // Connects there, without DNS and without a proxy.
  absl::Duration timeout = absl::Seconds(15);
  struct Identity {
    std::string certificate_file;
    std::string key_file;
  };
  std::optional<Identity> identity = {};   // For a server that asks for a client certificate.
  std::optional<std::string> method = {};  // In place of GET or POST.
  std::optional<std::string> bearer_token = {};
  bool accepts_any_certificate = false;
};

struct Response {
  int64_t status = 0;
  std::map<std::string, std::string> headers = {};  // The names are in lower case.
  std::string body = {};                            // At most 1 MiB.
  std::optional<std::string> redirect = {};         // The absolute URL of a redirect.
};

// Follows no redirect. An error does not quote the URL, which may be secret.
absl::StatusOr<Response> Fetch(const Request& request);
// The seam for Fetch.
using Fetcher = std::function<absl::StatusOr<Response>(const Request&)>;

// Returns nothing unless it is a URL with http or https.
std::optional<std::string> HostOfUrl(const std::string& url);

// The name's IPv4 and IPv6 addresses.
absl::StatusOr<std::vector<std::string>> Resolve(const std::string& name);

// Whether this machine has a route to the address. It sends nothing.
bool HasRouteTo(const std::string& address);

}  // namespace keelson::web
