// What stands before every plain HTTP request on the client port: the list of hosts, CORS, and
// which part of the server answers.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/call/http.h"

namespace keelson::server {

struct HttpPortOptions {
  // Origins whose scripts may use the port; "*", or none: all. As --cors.
  std::vector<std::string> cors = {"*"};
  // Names in Host that are served without TLS; "*", or none: all. As --host-whitelist.
  std::vector<std::string> host_whitelist = {"*"};
};

// Pages that not everybody may see. Thread of its endpoints.
class GuardedPages final : public HttpEndpoints {
 public:
  // Whether who has this certificate may; null: nobody has asked for one.
  using Admit = std::function<absl::Status(const CallerCertificate*)>;

  // `pages` outlives it. Without `admit` all may see them.
  GuardedPages(HttpEndpoints& pages, Admit admit) : pages_(pages), admit_(std::move(admit)) {}

  void Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) override;

 private:
  HttpEndpoints& pages_;
  const Admit admit_;
};

// Loop thread only.
class HttpPort final : public HttpEndpoints {
 public:
  // All outlive it. `gateway` answers what is below /v3/, and `v2` below /v2/; null: nobody does.
  HttpPort(HttpPortOptions options, HttpEndpoints* gateway, HttpEndpoints& rest,
           HttpEndpoints* v2 = nullptr)
      : options_(std::move(options)), gateway_(gateway), v2_(v2), rest_(rest) {}

  void Handle(const HttpRequest& request, std::shared_ptr<HttpReply> reply) override;

 private:
  // The value of Access-Control-Allow-Origin; empty: the field is left out.
  std::string_view AllowedOrigin(const HttpRequest& request) const;

  const HttpPortOptions options_;
  HttpEndpoints* const gateway_;
  HttpEndpoints* const v2_;
  HttpEndpoints& rest_;
};

}  // namespace keelson::server
