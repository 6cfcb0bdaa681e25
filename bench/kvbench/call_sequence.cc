#include "bench/kvbench/call_sequence.h"

#include "bench/kvbench/decode.h"

namespace keelson::kvbench {

std::string& CallSequence::Next(Method method) {
  method_ = method;
  request_.clear();
  return request_;
}

void CallSequence::Begin(OpKind kind, std::string_view key, std::string_view value, int64_t ttl) {
  kind_ = kind;
  key_ = key;
  value_ = value;
  if (kind == OpKind::kLock && session_) return EncodeLock(key_, *session_, Next(Method::kLock));
  EncodeLeaseGrant(ttl, Next(Method::kLeaseGrant));
}

bool CallSequence::OnGranted(std::string_view response) {
  lease_ = DecodeLease(response).value_or(LeaseResult()).id;
  if (lease_ == 0) return false;
  if (kind_ == OpKind::kLock) {
    session_ = lease_;
    EncodeLock(key_, lease_, Next(Method::kLock));
  } else {
    EncodePut(key_, value_, lease_, Next(Method::kPut));
  }
  return true;
}

bool CallSequence::OnResponse(std::string_view response) {
  constexpr int kKeyOfLock = 2;
  if (method_ == Method::kLeaseGrant) return OnGranted(response);
  if (method_ == Method::kLock) {
    for (ProtoReader reader(response); reader.Next();) {
      if (reader.field() == kKeyOfLock) EncodeUnlock(reader.bytes(), Next(Method::kUnlock));
    }
    return method_ == Method::kUnlock;
  }
  if (method_ == Method::kPut) {
    EncodeLeaseRevoke(lease_, Next(Method::kLeaseRevoke));
  } else {
    method_.reset();
  }
  return DecodeHeaderRevision(response).value_or(0) > 0;
}

}  // namespace keelson::kvbench
