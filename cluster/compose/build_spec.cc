#include "cluster/compose/build_spec.h"

#include <utility>

#include "cluster/model/codec.h"

namespace keelson::compose {

void Describe(model::Fields<BuildSpec>& field) {
  field("context", &BuildSpec::context);
  field("dockerfile", &BuildSpec::dockerfile);
  field("dockerfile_inline", &BuildSpec::dockerfile_inline);
  field("args", &BuildSpec::args);
  field("labels", &BuildSpec::labels);
  field("cache_from", &BuildSpec::cache_from);
  field("no_cache", &BuildSpec::no_cache);
  field("pull", &BuildSpec::pull);
  field("network", &BuildSpec::network);
  field("target", &BuildSpec::target);
  field("shm_size", &BuildSpec::shm_size);
  field("extra_hosts", &BuildSpec::extra_hosts);
  field("tags", &BuildSpec::tags);
  field("platforms", &BuildSpec::platforms);
  field("ulimits", &BuildSpec::ulimits);
}

absl::StatusOr<BuildSpec> ReadBuildSpec(JsonValue json) {
  return model::Decode<BuildSpec>(std::move(json));
}

}  // namespace keelson::compose
