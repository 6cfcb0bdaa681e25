#include "cluster/model/service_address.h"

#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<ServiceAddress>& field) {
  field("app", &ServiceAddress::app, kRequired);
  field("service", &ServiceAddress::service, kRequired);
  field("networks", &ServiceAddress::networks);
  field("idle", &ServiceAddress::idle);
}

std::string ToJson(const ServiceAddress& address) { return EncodeText(address); }

absl::StatusOr<ServiceAddress> ReadServiceAddress(std::string_view json) {
  return DecodeText<ServiceAddress>(json, KeepOrigin::kIfUnknown);
}

}  // namespace keelson::model
