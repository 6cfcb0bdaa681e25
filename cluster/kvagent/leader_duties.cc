#include "cluster/kvagent/leader_duties.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/events/alerter.h"
#include "cluster/events/recorder.h"
#include "cluster/events/webhooks.h"
#include "cluster/jobs/leader.h"
#include "cluster/targets/definition.h"
#include "cluster/web/http.h"

namespace keelson::agent {
namespace {

absl::Status PostToWebhook(const client::Kv& kv, const model::Webhook& webhook,
                           const std::string& body) {
  web::Request request{.body = body};
  KEELSON_TRY(targets::OpenValue(kv, webhook.for_managers, &request.url));
  KEELSON_TRY_VALUE(response, web::Fetch(request));
  if (response.status / 100 == 2) return absl::OkStatus();
  const bool refuses_body =
      response.status == 400 || response.status == 413 || response.status == 422;
  return {refuses_body ? absl::StatusCode::kInvalidArgument : absl::StatusCode::kUnavailable,
          absl::StrCat("the receiver responds with ", response.status)};
}

}  // namespace

void LeaderDuties::Start() {
  const auto post = [this](const model::Webhook& webhook, const std::string& body) {
    return senders_.Run(
        [kv = context_.client.kv(), webhook, body] { return PostToWebhook(kv, webhook, body); });
  };
  ingress_.Start();
  scope_.Spawn(jobs::RunSchedules(context_, jobs::SystemZone));
  scope_.Spawn(events::RunRecorder(context_));
  scope_.Spawn(events::RunPruner(context_));
  scope_.Spawn(events::RunAlerter(context_));
  scope_.Spawn(events::RunWebhooks(context_, post));
}

}  // namespace keelson::agent
