// Stored events, alerts and webhooks. cluster/events/README.md describes the protocol.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/model/event.h"
#include "cluster/model/ingress_records.h"

namespace keelson::model {

struct StoredEvent {
  Millis time = 0;
  std::optional<AppId> app = {};
  std::string subject = {};  // "shop/web/1 on h2", "host h3" or "application shop"
  std::string what = {};
  std::string why = {};
  std::string alert = {};  // The kind of the alert that begins or ends, such as "host-lost".
  bool resolved = false;
  std::string occurrence = {};  // Tells one failure of a job or a backup from the next.
  std::string advice = {};
  friend bool operator==(const StoredEvent&, const StoredEvent&) = default;
};
void Describe(Fields<StoredEvent>& field);

// Has neither a time nor an application.
StoredEvent TextOf(const Event& event);

// The keys of one application's events, or of those of the cluster. They continue with EventStamp.
std::string EventsPrefix(const std::optional<AppId>& app);
// Stamps sort as their times do.
std::string EventStamp(Millis time);

// By host. The last alerts that the host has sent by itself, because the cluster could not.
struct OutageReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/outages";

  std::vector<StoredEvent> events = {};
};
void Describe(Fields<OutageReport>& field);

// The name in HostInfo::features of an agent that reports outages and knows Webhook::type.
inline constexpr char kAlertsFeature[] = "alerts";

// By the webhook's name. Admins write it.
struct Webhook {
  static constexpr const char* kKeys = cluster_keys::kWebhooks;
  // A heartbeat receives no alerts, but a request each minute while the cluster works.
  enum class Type { kGeneric, kSlack, kDiscord, kTeams, kGoogleChat, kNtfy, kHeartbeat };

  std::string host = {};          // Of the URL, whose other parts may be secret.
  SealedValue for_managers = {};  // The URL.
  Type type = Type::kGeneric;
  bool is_for_hosts = false;  // Hosts that are not managers may open the URL, too.
  friend bool operator==(const Webhook&, const Webhook&) = default;
};
std::span<const std::string_view> NamesOf(Webhook::Type);
void Describe(Fields<Webhook>& field);

// By the same name. The scheduler leader writes it after each attempt.
struct WebhookStatus {
  static constexpr char kKeys[] = "/keelson/places/_/webhooks/";

  Millis attempted = 0;
  int64_t failures = 0;  // In a row.
  std::optional<std::string> error = {};
};
void Describe(Fields<WebhookStatus>& field);

// The keys of the events that wait for a webhook. They continue with EventStamp.
std::string OutboxPrefix(const std::string& webhook);

}  // namespace keelson::model
