#include "cluster/agent/files/manifest.h"

#include "cluster/model/codec.h"

namespace keelson::agent {

void Describe(model::Fields<ManifestEntry>& field) {
  field("path", &ManifestEntry::path, model::kRequired);
  field("link", &ManifestEntry::link);
  field("file", &ManifestEntry::file);
  field("mode", &ManifestEntry::mode);
  field("uid", &ManifestEntry::uid);
  field("gid", &ManifestEntry::gid);
}

absl::StatusOr<std::vector<ManifestEntry>> ReadManifest(std::string_view json) {
  return model::DecodeText<std::vector<ManifestEntry>>(json);
}

}  // namespace keelson::agent
