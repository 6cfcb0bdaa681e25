#include "cluster/recovery/release_import.h"

#include <filesystem>
#include <fstream>
#include <map>

#include "base/files.h"
#include "base/try.h"
#include "client/keelson/recovery.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/deploy/shipped_files.h"
#include "cluster/recovery/app_plan.h"
#include "cluster/recovery/release_export.h"

namespace keelson::recovery {
namespace {

class Importer {
 public:
  Importer(const control::Context& context, api::HostClient& agents, const std::string& directory,
           const std::string& recovery_key)
      : context_(context), agents_(agents), directory_(directory), recovery_key_(recovery_key) {}

  absl::StatusOr<model::Release> Run() {
    const auto text = ReadFileContent(directory_ + "/release.json");
    auto release = text.ok() ? model::ReadRelease(*text) : text.status();
    if (!release.ok()) return release;
    RequireReadOnlyPaths(&release->application);
    for (auto& [name, shared] : release->application.services) {
      model::ServiceSpec spec = *shared;
      KEELSON_TRY(ImportService(&spec));
      if (spec != *shared) shared = std::move(spec);
    }
    std::error_code error;
    for (std::filesystem::directory_iterator it(directory_ + "/files", error), end; it != end;
         it.increment(error)) {
      files_.push_back({it->path().filename(), it->file_size(error), it->path()});
    }
    if (error)
      return absl::DataLossError("can't list the files of the release: " + error.message());
    KEELSON_TRY(control::UploadFiles(context_, std::move(files_)).Get().status());
    return release;
  }

 private:
  absl::Status ImportService(model::ServiceSpec* spec) {
    for (model::MountSpec& mount : spec->mounts) {
      // The files that were delivered come back with the volume. No host has their manifest.
      if (mount.content) mount.content->manifest.reset();
      if (!mount.sealed) continue;
      KEELSON_TRY(Reseal(&mount.source));
    }
    const auto file = ImageFileOf(ImageOf(*spec));
    if (!file) return absl::OkStatus();
    if (!image_ids_.contains(*file)) {
      KEELSON_TRY_VALUE(id, SendImage(directory_ + "/" + *file));
      image_ids_[*file] = id;
    }
    spec->pinned = image_ids_[*file];  // Another image store gives the image another id.
    return absl::OkStatus();
  }

  absl::Status Reseal(std::string* name) {
    const std::string path = directory_ + "/secrets/" + *name;
    const auto saved = ReadFileContent(path);
    KEELSON_TRY_VALUE(key, saved.ok() ? ReadFileContent(path + ".key") : saved.status());
    const auto content = client::Recovery::OpenSecret({*name, *saved}, key, recovery_key_);
    KEELSON_TRY_VALUE(
        sealed, content.ok() ? context_.authority->SealSecret(*content).Get() : content.status());
    *name = sealed.name;
    files_.push_back({.sha256 = *name, .size = sealed.content.size(), .content = sealed.content});
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> SendImage(const std::string& path) const {
    const api::ImageWriter write = [&path](const auto& take) {
      std::ifstream file(path, std::ios::binary);
      std::string part(256 << 10, '\0');
      while (file.read(part.data(), std::ssize(part)).gcount() > 0 &&
             take(std::string_view(part.data(), static_cast<size_t>(file.gcount())))) {
      }
      return file.eof() ? absl::OkStatus() : absl::DataLossError("can't read " + path);
    };
    KEELSON_TRY_VALUE(view, control::ReadCluster(context_).Get());
    absl::StatusOr<std::string> id = absl::FailedPreconditionError("no host has a running engine");
    for (const api::HostAddress& host : control::AgentsWithEngine(view)) {
      if (!id.ok()) id = api::PutImageOn(agents_, host, write);
    }
    return id;
  }

  const control::Context& context_;
  api::HostClient& agents_;
  const std::string& directory_;
  const std::string& recovery_key_;
  std::vector<compose::ShippedFile> files_;
  std::map<std::string, std::string> image_ids_;  // By file.
};

}  // namespace

absl::StatusOr<model::Release> ImportRelease(const control::Context& context,
                                             api::HostClient& agents, const std::string& directory,
                                             const std::string& recovery_key) {
  return Importer(context, agents, directory, recovery_key).Run();
}

}  // namespace keelson::recovery
