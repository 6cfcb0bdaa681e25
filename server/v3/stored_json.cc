#include "server/v3/stored_json.h"

namespace keelson::server {

void PutStored(const JsonCodec& codec, const std::string& key,
               const google::protobuf::Message& value, etcdserverpb::TxnRequest* transaction) {
  auto* const put = transaction->add_success()->mutable_request_put();
  put->set_key(key);
  const auto json = codec.ToJson(value.GetTypeName(), value.SerializeAsString());
  put->set_value(json.ok() ? *json : "");
}

void ExpectStored(const std::string& key, int64_t mod_revision,
                  etcdserverpb::TxnRequest* transaction) {
  auto* const compare = transaction->add_compare();
  compare->set_key(key);
  compare->set_target(etcdserverpb::Compare::MOD);
  compare->set_mod_revision(mod_revision);
}

}  // namespace keelson::server
