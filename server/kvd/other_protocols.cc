#include "server/kvd/other_protocols.h"

#include <utility>

#include "base/try.h"
#include "server/kvd/process_stats.h"
#include "server/kvd/zookeeper_flags.h"
#include "server/v2/endpoints.h"

namespace keelson::server {

absl::StatusOr<OtherProtocols> OtherProtocols::Open(const KvdFlags& flags, const World& world) {
  OtherProtocols protocols;
  if (flags.enable_v2) {
    protocols.v2 = std::make_unique<v2::Endpoints>(world.node, world.passwords,
                                                   v2::Endpoints::Hooks{world.admit, world.audit});
  }
  if (SplitUrls(flags.listen_zookeeper_urls).empty()) return protocols;
  KEELSON_TRY_VALUE(options, ZooKeeperOptionsOf(flags));
  options.admit = [admit = world.admit](const CallerCertificate* certificate) {
    return admit(certificate, Right::kUser);
  };
  options.on_trouble = world.on_trouble;
  options.audit = world.audit;
  options.open_files = [] {
    const ProcessStats process = ReadProcessStats();
    return zookeeper::OpenFiles{process.open_fds, process.max_fds};
  };
  protocols.zookeeper = std::make_unique<zookeeper::Port>(world.node, std::move(options));
  return protocols;
}

}  // namespace keelson::server
