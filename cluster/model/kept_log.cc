#include "cluster/model/kept_log.h"

#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<KeptLog>& field) {
  field("container", &KeptLog::container, kRequired);
  field("slot", &KeptLog::slot, kRequired);
  field("allocation", &KeptLog::allocation, kRequired);
  field("failed", &KeptLog::failed);
  field("removed", &KeptLog::removed, kAlways);
  field("bytes", &KeptLog::bytes, kAlways);
}

std::string ToJson(const KeptLog& log) { return EncodeText(log); }
absl::StatusOr<KeptLog> ReadKeptLog(std::string_view json) { return DecodeText<KeptLog>(json); }

}  // namespace keelson::model
