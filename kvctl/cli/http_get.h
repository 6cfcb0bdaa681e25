// An HTTP GET with libcurl, for the pages that members serve over HTTP only.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/options.h"

namespace keelson::kvctl {

struct HttpAnswer {
  int status = 0;
  std::string date = {};  // the header of that name; empty without
  std::string body = {};
};

// Requests `path` from `endpoint`: "host:port", optionally after "http://" or "https://". It uses no
// proxy and follows no redirect. Returns DeadlineExceeded after `timeout`, ResourceExhausted for a
// body above 32 MiB, and Unavailable if the connection fails. The message of a TLS failure contains
// " over TLS: " and OpenSSL's reason. Any thread.
absl::StatusOr<HttpAnswer> HttpGet(const std::string& endpoint, const std::string& path,
                                   absl::Duration timeout, const client::TlsOptions& tls = {});

}  // namespace keelson::kvctl
