// What admins do with the certificates of routes, and with the settings for them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/route_health.h"

namespace keelson::control {

// Stores a chain with its key under each of its names, and yields those.
Future<std::vector<std::string>> AddCertificate(const Context& context, std::string pem);
// A name that a route has then gets an automatic one.
Future<Done> RemoveCertificate(const Context& context, std::string name);
// Asks for an attempt now, and waits for its result.
Future<model::Certificate> RenewCertificate(const Context& context, std::string name);

// Applies `edit` atomically, and yields the result.
Future<model::IngressSetting> EditIngressSetting(const Context& context,
                                                 std::function<void(model::IngressSetting&)> edit);

}  // namespace keelson::control
