#include "client/keelson/detour.h"

#include <mutex>

namespace keelson::client {
namespace {

struct DetourSetting {
  std::mutex mutex;
  Detour detour;
};

DetourSetting& DetourOfProcess() {
  static auto* const setting = new DetourSetting;
  return *setting;
}

Detour CurrentDetour() {
  const std::lock_guard lock(DetourOfProcess().mutex);
  return DetourOfProcess().detour;
}

}  // namespace

void SetDetour(Detour detour) {
  const std::lock_guard lock(DetourOfProcess().mutex);
  DetourOfProcess().detour.swap(detour);
}

bool HasDetour() { return CurrentDetour() != nullptr; }

std::optional<std::string> DetourTo(const std::string& address, const TlsOptions& tls) {
  const Detour detour = CurrentDetour();
  const bool joins = tls.skip_verify && tls.ca_file.empty();
  if (!detour || (tls.server_name.empty() && !joins) || address.starts_with("unix:"))
    return std::nullopt;
  return detour(address);
}

}  // namespace keelson::client
