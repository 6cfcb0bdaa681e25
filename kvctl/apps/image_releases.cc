#include "kvctl/apps/image_releases.h"

namespace keelson::kvctl {
namespace {

std::string PinnedIn(const model::Release& release, const std::string& image) {
  const JsonValue::Members& services = release.application.MembersOf("services");
  for (const auto& [name, spec] : services) {
    if (spec.TextOf("image") == image && spec.Find("pinned") != nullptr) {
      return spec.TextOf("pinned");
    }
  }
  return "";
}

}  // namespace

ImageReleases::ImageReleases(const model::ClusterView& view, const std::string& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.wanted) return;
  running_ = found->second.releases.find(found->second.wanted->release);
  if (running_ != found->second.releases.end()) all_ = &found->second.releases;
}

KnownImage ImageReleases::Of(const std::string& image) const {
  if (all_ == nullptr) return {};
  return {.reference = PinnedIn(running_->second, image), .since = running_->second.at};
}

model::Millis ImageReleases::Since(const std::string& image) const {
  model::Millis since = 0;
  if (all_ == nullptr) return since;
  const std::string now = PinnedIn(running_->second, image);
  for (auto release = running_; PinnedIn(release->second, image) == now; --release) {
    since = release->second.at;
    if (release == all_->begin()) break;
  }
  return since;
}

std::string ImageReleases::PinnedOf(const std::string& service) const {
  if (all_ == nullptr) return "";
  const JsonValue* const all = running_->second.application.Find("services");
  const JsonValue* const spec = all != nullptr ? all->Find(service) : nullptr;
  return spec != nullptr ? spec->TextOf("pinned") : "";
}

}  // namespace keelson::kvctl
