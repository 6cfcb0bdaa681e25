#include "cluster/kvagent/tunnel_keeper.h"

#include <filesystem>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/model/codec.h"
#include "cluster/net/commands.h"

namespace keelson::agent {
namespace {

bool PathExists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

// Creates the private key if the file is missing, or if a crash has left it empty.
absl::StatusOr<std::string> ReadPublicKey(const std::string& file) {
  net::SystemCommands commands;
  if (!PathExists(file) || ReadFileContent(file).value_or("unreadable").empty()) {
    KEELSON_TRY_VALUE(generated, commands.Run({"wg", "genkey"}, ""));
    KEELSON_TRY(WriteFileAtomically(file, generated));
  }
  KEELSON_TRY_VALUE(secret, ReadFileContent(file));
  auto public_key = commands.Run({"wg", "pubkey"}, secret);
  if (absl::IsFailedPrecondition(public_key.status())) {
    return absl::DataLossError(file + " is not a key; delete it, and the agent makes a new one");
  }
  if (public_key.ok()) absl::StripAsciiWhitespace(&*public_key);
  return public_key;
}

}  // namespace

TunnelKeeper::TunnelKeeper(Parts parts, const AgentFlags& flags)
    : parts_(std::move(parts)),
      name_(flags.name),
      range_(flags.range),
      key_{.file = TunnelKeyFile(flags)} {
  parts_.host.SetHasTunnelKey(PathExists(key_.file));
}

bool TunnelKeeper::awaits_key() const {
  return parts_.host.tunnel_mode() != model::TunnelMode::kOff && !key_.public_key && !key_error_;
}

Background TunnelKeeper::Run() {
  const auto read_device = [] {
    net::SystemCommands commands;
    return net::ReadTunnelDevice(commands, {});
  };
  while (true) {
    if (parts_.host.tunnel_mode() == model::TunnelMode::kOff) {
      KEELSON_AWAIT(SwitchOff());
    } else {
      if (!key_.public_key) KEELSON_AWAIT(EnsureKey());
      KEELSON_AWAIT_RESULT(device, parts_.workers.Run(read_device));
      Publish(device.value_or(net::TunnelDevice()));
    }
    KEELSON_AWAIT(parts_.loop.Sleep(absl::Seconds(1)));
  }
}

client::Future<Done> TunnelKeeper::EnsureKey() {
  const auto read = [file = key_.file] { return ReadPublicKey(file); };
  KEELSON_AWAIT_RESULT(public_key, parts_.workers.Run(read));
  if (public_key.ok()) {
    key_.public_key = *public_key;
    key_error_.reset();
    parts_.host.SetHasTunnelKey(true);
  } else {
    key_error_ = absl::StrCat(
        public_key.status().message(),
        absl::IsNotFound(public_key.status()) ? "; install the package wireguard-tools" : "");
  }
  parts_.key_changed();
  co_return Done();
}

client::Future<Done> TunnelKeeper::SwitchOff() {
  Host& host = parts_.host;
  if (!host.cache().is_complete() || parts_.network.encrypts()) co_return Done();
  if (model::FindTunnelReport(host.cache().view(), name_) != nullptr) {
    host.publisher().Set(model::KeyFor<model::TunnelReport>({.scope = name_}), std::nullopt);
  }
  key_.public_key.reset();
  key_error_.reset();
  if (!host.has_tunnel_key()) co_return Done();
  const auto remove = [file = key_.file] {
    std::error_code error;
    std::filesystem::remove(file, error);
    return error ? absl::UnknownError(error.message()) : absl::OkStatus();
  };
  KEELSON_AWAIT_OK(parts_.workers.Run(remove));
  host.SetHasTunnelKey(false);
  co_return Done();
}

void TunnelKeeper::Publish(const net::TunnelDevice& device) {
  Host& host = parts_.host;
  const int64_t subnet = host.local_state().subnet;
  const model::TunnelMode mode = host.tunnel_mode();
  // A view that lacks hosts would yield a report that the other hosts take for handshakes.
  if (!host.cache().is_complete() || subnet == 0 || mode == model::TunnelMode::kOff) return;
  const model::ClusterView& view = host.cache().view();
  // The network process keeps its state while the agent restarts.
  const model::TunnelReport* const stored = model::FindTunnelReport(view, name_);
  const bool encrypts = parts_.network.encrypts() || (stored != nullptr && stored->encrypts);
  // A device that is missing for a moment says nothing about the kernel.
  const bool userspace =
      device.port.empty() ? stored != nullptr && stored->userspace
                          : PathExists("/sys/class/net/" + net::Interfaces().tunnel + "/tun_flags");
  model::TunnelReport report{.public_key = key_.public_key,
                             .address = HostSubnet(range_, subnet).Address(0),
                             .userspace = userspace,
                             .encrypts = mode == model::TunnelMode::kOn && encrypts,
                             .error = key_error_ ? key_error_ : parts_.network.tunnel_problem()};
  AddHandshakes(view, name_, device, absl::Now(), report);
  host.publisher().Set(model::KeyFor<model::TunnelReport>({.scope = name_}),
                       model::EncodeText(report));
}

}  // namespace keelson::agent
