#include "cluster/mirror/aliases.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/volume_api.h"

namespace keelson::mirror {
namespace {

constexpr model::DataKind kLinked = model::DataKind::kProjectDirectory;

}  // namespace

std::string Aliases::LinkOf(const std::string& volume) const {
  return absl::StrCat(context_.data_directory, "/data/", volume);
}

std::optional<std::string> Aliases::MirrorOfLink(const std::string& volume) const {
  const std::string root = context_.MountPointOf("");
  const std::optional<std::string> target = context_.read_link(LinkOf(volume));
  if (!target || !target->starts_with(root)) return std::nullopt;
  return target->substr(root.size(), target->find('/', root.size()) - root.size());
}

std::optional<std::string> Aliases::MirrorOf(const std::string& volume) const {
  const auto found = known_.find(volume);
  return found != known_.end() ? std::optional(found->second.mirror) : std::nullopt;
}

Future<Done> Aliases::Discover() {
  KEELSON_AWAIT_VALUE(volumes, context_.link.Run(engine::ListVolumes()));
  for (const engine::Volume& volume : volumes) {
    if (volume.labels.contains(kMirrorLabel))
      known_.try_emplace(volume.name, Alias{volume.labels.at(kMirrorLabel)});
  }
  for (const std::string& name : context_.disk.List(context_.data_directory + "/data")) {
    if (const auto mirror = MirrorOfLink(name)) known_[name] = Alias{*mirror, kLinked};
  }
  co_return Done();
}

Future<Aliases::Found> Aliases::Inspect(std::string volume, model::DataKind kind) {
  std::optional<std::string> mirror;
  bool exists = false;
  if (kind == kLinked) {
    exists = context_.disk.Exists(LinkOf(volume));
    mirror = MirrorOfLink(volume);
  } else {
    KEELSON_AWAIT_RESULT(found, context_.link.Run(engine::InspectVolume(volume)));
    if (!found.ok() && !absl::IsNotFound(found.status())) co_return found.status();
    exists = found.ok();
    if (exists && found->labels.contains(kMirrorLabel)) mirror = found->labels.at(kMirrorLabel);
  }
  if (mirror) {
    known_[volume] = Alias{*mirror, kind};
    co_return Found::kAlias;
  }
  // An absent alias stays known: this response may be older than the Make of another caller.
  if (exists) known_.erase(volume);
  co_return exists ? Found::kPlainVolume : Found::kNothing;
}

Future<Done> Aliases::Make(std::string volume, std::string mirror, Content content) {
  KEELSON_AWAIT_VALUE(found, Inspect(volume, content.kind));
  if (found == Found::kAlias && MirrorOf(volume) == mirror) co_return Done();
  if (found == Found::kPlainVolume) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("an outdated copy of ", volume, " on ", context_.name(),
                     " hides the mirrored one; the agent moves it to the trash once all hosts have "
                     "reported their volumes, and no move uses it"));
  }
  if (found == Found::kAlias) KEELSON_AWAIT_OK(Remove(volume, content.kind));
  const std::string path = DataPath(context_.MountPointOf(mirror), volume);
  if (content.kind == kLinked) {
    const absl::Status linked = context_.disk.MakeLink(LinkOf(volume), path, {});
    if (!linked.ok() && MirrorOfLink(volume) != mirror) co_return linked;
  } else {
    engine::VolumeOptions options{.name = volume, .labels = content.labels};
    options.driver_options["type"] = "none";
    options.driver_options["o"] = "bind";
    options.driver_options["device"] = path;
    options.labels[kMirrorLabel] = mirror;
    KEELSON_AWAIT_OK(context_.link.Run(engine::CreateVolume(options)));
  }
  known_[volume] = Alias{mirror, content.kind};
  co_return Done();
}

Future<Done> Aliases::Remove(std::string volume, model::DataKind kind) {
  KEELSON_AWAIT_VALUE(found, Inspect(volume, kind));
  if (found == Found::kAlias && kind != kLinked)
    KEELSON_AWAIT_OK(context_.link.Run(engine::RemoveVolume(volume)));
  if (kind == kLinked && MirrorOfLink(volume)) context_.disk.RemoveAll(LinkOf(volume));
  known_.erase(volume);
  co_return Done();
}

}  // namespace keelson::mirror
