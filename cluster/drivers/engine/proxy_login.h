// The engine's API masks the login of its proxy, so the login comes from the engine's settings.
#pragma once

#include <string>

namespace keelson::engine {

struct EngineSettings {
  std::string daemon_json = {};
  std::string environment = {};  // Of the engine's process, with a zero byte after each variable.
};

// Reads them at Docker's default paths. A part that cannot be read is empty. Blocks.
EngineSettings ReadEngineSettings();

bool HasMaskedLogin(const std::string& proxy);

// Returns the URL in `settings` that has the host and port of `masked`, or else `masked`.
// The result is a secret.
std::string UnmaskedProxy(const std::string& masked, const EngineSettings& settings);

}  // namespace keelson::engine
