// The body in which each type of receiver gets an alert.
#pragma once

#include <string>

#include "cluster/model/event_records.h"

namespace keelson::events {

// Returns plain text for ntfy, nothing for a heartbeat, and otherwise JSON. An event may quote a
// container's output, which becomes neither markup nor a mention.
std::string WebhookBody(model::Webhook::Type type, const std::string& id,
                        const model::StoredEvent& event);

}  // namespace keelson::events
