#include "kvctl/apps/image_mounts.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/finalized.h"

namespace keelson::kvctl {

absl::Status CheckImageMounts(const Session& session, const model::ApplicationSpec& application) {
  const auto user = absl::c_find_if(application.services, [](const auto& service) {
    return absl::c_any_of(service.second->mounts,
                          [](const auto& mount) { return mount.type == model::MountType::kImage; });
  });
  if (user == application.services.end()) return absl::OkStatus();
  const auto refusal = [&user](const std::string& reason) {
    return control::Refused(absl::FailedPreconditionError(
        absl::StrCat("services.", user->first, " mounts an image, ", reason)));
  };
  KEELSON_TRY_VALUE(view, control::ReadCluster(session.context(), application.name).Get());
  for (const auto& [name, host] : view.hosts()) {
    if (host.info && !host.info->features.contains(model::kImageMountsFeature))
      return refusal(absl::StrCat("which the agent of ", name, " cannot do; run `kvctl upgrade`"));
  }
  KEELSON_TRY_VALUE(is_finalized, control::IsFinalized(session.context().client));
  if (is_finalized) return absl::OkStatus();
  return refusal("which the previous release cannot do; run `kvctl upgrade --finalize` first");
}

}  // namespace keelson::kvctl
