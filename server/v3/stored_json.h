// Records of the store whose values are JSON, so that people can read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/etcd/rpc.pb.h"
#include "server/api/json_codec.h"

namespace keelson::server {

// Whether `json` is such a message.
template <typename Message>
bool ReadStored(const JsonCodec& codec, std::string_view json, Message* message) {
  const auto bytes = codec.ToProto(message->GetTypeName(), json);
  return bytes.ok() && message->ParseFromString(*bytes);
}

// --- parts of transactions ---

void PutStored(const JsonCodec& codec, const std::string& key,
               const google::protobuf::Message& value, etcdserverpb::TxnRequest* transaction);

// It takes place only if the key was last changed at `mod_revision`; 0: never.
void ExpectStored(const std::string& key, int64_t mod_revision,
                  etcdserverpb::TxnRequest* transaction);

}  // namespace keelson::server
