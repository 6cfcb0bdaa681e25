// `kvagent net` by itself, for tests: net_process [--OPTION VALUE]... run|remove|await
#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/view.h"
#include "cluster/net/commands.h"
#include "cluster/net/firewall/firewall_keeper.h"
#include "cluster/net/network.h"

namespace {

// For tests on loopback, which need no network between hosts.
class NoKernel final : public keelson::net::Commands, public keelson::net::KernelTables {
 public:
  absl::StatusOr<std::string> Run(const std::vector<std::string>&, std::string_view) override {
    return std::string();
  }
  std::optional<int> TakeTransactionCount() override { return 0; }
  absl::Status AddClientSourceRule() override { return absl::OkStatus(); }
  absl::StatusOr<keelson::OwnedFd> CreateFlushGuard(const keelson::net::Subnet&) override {
    return keelson::OwnedFd();
  }
  absl::Status RestoreForwarding() override { return absl::OkStatus(); }
};

}  // namespace

int main(int count, char** words) {
  keelson::net::NetworkOptions options;
  NoKernel no_kernel;
  for (int i = 1; i + 1 < count; i += 2) {
    const std::string option = words[i], value = words[i + 1];
    if (option == "--control") options.control_socket = value;
    if (option == "--state") options.state_file = value;
    if (option == "--dns-port") options.dns_port = static_cast<uint16_t>(std::stoi(value));
    if (option == "--kernel" && value == "none") {
      options.commands = &no_kernel;
      options.tables = &no_kernel;
    }
  }
  options.log = [](std::string_view line) {
    std::fprintf(stderr, "%.*s\n", static_cast<int>(line.size()), line.data());
  };
  const std::string command = words[count - 1];
  if (command == "await") return keelson::net::AwaitEndOfService(options) ? 0 : 1;
  const absl::Status status = command == "remove" ? keelson::net::RemoveNetwork(options)
                                                  : keelson::net::RunNetwork(options);
  if (status.ok()) return 0;
  options.log(keelson::ToStd(status.message()));
  return 1;
}
