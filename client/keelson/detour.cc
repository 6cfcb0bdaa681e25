#include "client/keelson/detour.h"

#include <mutex>
#include <set>

#include "client/keelson/internal/endpoint_set.h"

namespace keelson::client {
namespace {

struct DetourSetting {
  std::mutex mutex;
  Detour detour;
  std::set<std::string> exempt;
};

DetourSetting& DetourOfProcess() {
  static auto* const setting = new DetourSetting;
  return *setting;
}

Detour CurrentDetour() {
  const std::lock_guard lock(DetourOfProcess().mutex);
  return DetourOfProcess().detour;
}

bool IsExemptFromDetour(const std::string& address) {
  const std::lock_guard lock(DetourOfProcess().mutex);
  return DetourOfProcess().exempt.contains(address);
}

// Client::Create reports an invalid endpoint.
std::string BareAddressOf(const std::string& endpoint) {
  std::string address = internal::ParseEndpoint(endpoint).value_or(endpoint);
  internal::TakeTlsMark(&address);
  return address;
}

}  // namespace

void SetDetour(Detour detour) {
  const std::lock_guard lock(DetourOfProcess().mutex);
  DetourOfProcess().detour.swap(detour);
  DetourOfProcess().exempt.clear();
}

void ExemptFromDetour(const std::vector<std::string>& endpoints,
                      const std::vector<std::string>& own) {
  DetourSetting& setting = DetourOfProcess();
  const std::lock_guard lock(setting.mutex);
  for (const std::string& endpoint : endpoints) setting.exempt.insert(BareAddressOf(endpoint));
  for (const std::string& endpoint : own) setting.exempt.erase(BareAddressOf(endpoint));
}

bool HasDetour() { return CurrentDetour() != nullptr; }

std::optional<std::string> DetourTo(const std::string& address, const TlsOptions& tls) {
  const Detour detour = CurrentDetour();
  const bool joins = tls.skip_verify && tls.ca_file.empty();
  if (!detour || (tls.server_name.empty() && !joins) || address.starts_with("unix:"))
    return std::nullopt;
  if (IsExemptFromDetour(address)) return std::nullopt;
  return detour(address);
}

}  // namespace keelson::client
