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
// For a certificate that AddCertificate accepts, although some clients may refuse its chain.
std::optional<std::string> WarningOfChain(const std::string& pem);
// A name that a route has then gets an automatic one.
Future<Done> RemoveCertificate(const Context& context, std::string name);
// Asks for an attempt now, and waits for its result.
Future<model::Certificate> RenewCertificate(const Context& context, std::string name);

// The valid certificates that stay with their CA if `acme_url` becomes the setting. It fails if an
// older agent would replace them.
Future<std::vector<std::string>> FindCertificatesOfOtherCas(const Context& context,
                                                            std::string acme_url);
// Asks the present CA for a successor of each such certificate, and does not wait.
Future<Done> ReplaceCertificatesOfOtherCas(const Context& context);

// Applies `edit` atomically, and yields the result.
Future<model::IngressSetting> EditIngressSetting(const Context& context,
                                                 std::function<void(model::IngressSetting&)> edit);

}  // namespace keelson::control
