#include "cluster/control/adapters/grpc_data.h"

#include "base/check.h"
#include "cluster/content/directory.h"
#include "cluster/control/adapters/offload.h"

namespace keelson::control {

api::HostClient& GrpcData::hosts() {
  KEELSON_CHECK(agents_.has_value(), "a use case calls agents only if its context has them");
  return agents_->hosts();
}

Future<content::Manifest> GrpcData::Scan(std::string path, TransferCallback progress) {
  return Offload(client_, [=] {
    return content::Scan(path, [&](uint64_t bytes) { progress(static_cast<int64_t>(bytes), 0); });
  });
}

Future<content::Outcome> GrpcData::SendContent(api::HostAddress host, api::ContentOffer offer,
                                               TransferCallback progress) {
  return Offload(client_, [=, this] { return api::SendContent(hosts(), host, offer, progress); });
}

Future<Done> GrpcData::CreateVolume(api::HostAddress host, api::VolumeCreation volume) {
  return Offload(client_, [=, this] { return DoneIfOk(api::CreateVolume(hosts(), host, volume)); });
}

Future<std::vector<api::ComposeMount>> GrpcData::ListComposeMounts(api::HostAddress host, AppId app,
                                                                   api::ComposeAction action) {
  return Offload(client_, [=, this] { return api::ListComposeMounts(hosts(), host, app, action); });
}

}  // namespace keelson::control
