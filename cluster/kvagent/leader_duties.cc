#include "cluster/kvagent/leader_duties.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/events/alerter.h"
#include "cluster/events/recorder.h"
#include "cluster/events/webhooks.h"
#include "cluster/jobs/leader.h"
#include "cluster/kvagent/log.h"
#include "cluster/targets/definition.h"
#include "cluster/web/http.h"

namespace keelson::agent {
namespace {

absl::StatusOr<std::string> OpenWebhookUrl(const client::Kv& kv, const model::Webhook& webhook) {
  std::string url;
  KEELSON_TRY(targets::OpenValue(kv, webhook.for_managers, &url));
  return url;
}

absl::Status SendToReceiver(const events::Receiver& receiver, const std::string& body) {
  using Type = model::Webhook::Type;
  web::Request request{.url = receiver.url};
  // Some monitoring services accept only GET.
  if (receiver.webhook.type != Type::kHeartbeat) request.body = body;
  if (receiver.webhook.type == Type::kNtfy) request.content_type = "text/plain; charset=utf-8";
  KEELSON_TRY_VALUE(response, web::Fetch(request));
  if (response.status / 100 == 2) return absl::OkStatus();
  const bool refuses_body =
      response.status == 400 || response.status == 413 || response.status == 422;
  return {refuses_body ? absl::StatusCode::kInvalidArgument : absl::StatusCode::kUnavailable,
          absl::StrCat("the receiver responds with ", response.status)};
}

absl::Status PostToWebhook(const client::Kv& kv, const model::Webhook& webhook,
                           const std::string& body) {
  KEELSON_TRY_VALUE(url, OpenWebhookUrl(kv, webhook));
  return SendToReceiver({webhook, url}, body);
}

absl::StatusOr<events::MemberPage> FetchMemberPage(const std::string& url,
                                                   const client::TlsOptions& tls) {
  const std::optional<std::string> host = web::HostOfUrl(url);
  if (!host) return absl::InvalidArgumentError("its client URL is neither http nor https");
  web::Request request{.url = url + "/metrics",
                       .address = absl::StrReplaceAll(*host, {{"[", ""}, {"]", ""}}),
                       .timeout = absl::Seconds(4)};
  if (!tls.server_name.empty())
    absl::StrReplaceAll({{"//" + *host, "//" + tls.server_name}}, &request.url);
  if (!tls.cert_file.empty())
    request.identity = web::Request::Identity{tls.cert_file, tls.key_file};
  if (!tls.ca_file.empty()) {
    KEELSON_TRY_VALUE(ca, ReadFileContent(tls.ca_file));
    request.ca = std::move(ca);
  }

  const absl::Time asked = absl::Now();
  KEELSON_TRY_VALUE(response, web::Fetch(request));
  if (response.status != 200)
    return absl::UnavailableError(absl::StrCat("it responds with ", response.status));
  return events::MemberPage{status::Metrics::Parse(response.body),
                            status::ClockAhead(response.headers["date"], asked, absl::Now())};
}

}  // namespace

LeaderDuties::LeaderDuties(const Host::Parts& parts, Host& host,
                           events::OutageReporter::Options outages, const client::TlsOptions& tls)
    : context_(host.leader_context()),
      observations_(host.observations()),
      senders_(client::EventLoop(parts.client)),
      ingress_(context_),
      dns_(context_),
      entries_(parts.client, host, outages.name, outages.run_directory),
      outages_(parts, host, WithNetwork(std::move(outages), tls)) {}

events::OutageReporter::Options LeaderDuties::WithNetwork(events::OutageReporter::Options options,
                                                          const client::TlsOptions& tls) {
  options.open = [this](const model::Webhook& webhook) {
    return senders_.Run(
        [kv = context_.client.kv(), webhook] { return OpenWebhookUrl(kv, webhook); });
  };
  options.send = [this](const events::Receiver& receiver, const std::string& body) {
    return senders_.Run([receiver, body] { return SendToReceiver(receiver, body); });
  };
  if (!options.is_manager) return options;
  options.read_page = [this, tls](const std::string& url) {
    return senders_.Run([url, tls] {
      auto page = FetchMemberPage(url, tls);
      if (!page.ok())
        AgentLog(Log).Warn("can't read a member's metrics", page.status(),
                           JsonObject().Text("member", url));
      return page;
    });
  };
  return options;
}

void LeaderDuties::Start() {
  const auto post = [this](const model::Webhook& webhook, const std::string& body) {
    return senders_.Run(
        [kv = context_.client.kv(), webhook, body] { return PostToWebhook(kv, webhook, body); });
  };
  ingress_.Start();
  dns_.Start();
  entries_.Start();
  outages_.Start();
  scope_.Spawn(events::RunOutageRecorder(context_));
  scope_.Spawn(jobs::RunSchedules(context_, jobs::SystemZone));
  scope_.Spawn(events::RunRecorder(context_));
  scope_.Spawn(events::RunPruner(context_));
  scope_.Spawn(events::RunAlerter(context_, observations_));
  scope_.Spawn(events::RunWebhooks(context_, post));
}

}  // namespace keelson::agent
