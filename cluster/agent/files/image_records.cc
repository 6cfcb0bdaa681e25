#include "cluster/agent/files/image_records.h"

#include "cluster/model/codec.h"

namespace keelson::agent {

void Describe(model::Fields<ImageRecord>& field) {
  field("id", &ImageRecord::id, model::kAlways);
  field("brought", &ImageRecord::owned, model::kAlways);
  field("kept_until", &ImageRecord::kept_until, model::kAlways);
}

std::string ToJson(const ImageRecords& records) { return model::EncodeText(records); }

absl::StatusOr<ImageRecords> ReadImageRecords(std::string_view json) {
  return model::DecodeText<ImageRecords>(json);
}

}  // namespace keelson::agent
