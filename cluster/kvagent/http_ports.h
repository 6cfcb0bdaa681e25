// Plain HTTP with one request on each connection: the metrics port, and the socket of the plugin.
// Each port has one thread, and serves for as long as the process lives.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"

namespace keelson::agent {

struct HttpCall {
  std::string head = {};
  std::string method = {};
  std::string target = {};
  std::string body = {};
};
// Returns the whole response.
using HttpHandler = std::function<std::string(const HttpCall&)>;

std::string JsonResponse(const char* status, const std::string& json);

// `address` is "127.0.0.1:7601". The error names the flag.
absl::Status ServeMetricsPort(const std::string& address, HttpHandler handler);

// Only the process's own user can connect.
absl::Status ServeUnixSocket(const std::string& path, HttpHandler handler);

}  // namespace keelson::agent
