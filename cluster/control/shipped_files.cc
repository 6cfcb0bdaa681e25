#include "cluster/control/shipped_files.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

// Below the store's limit for one request.
constexpr size_t kPartBytes = 1'000'000;

Future<std::string> ReadContent(const Context& context, const compose::ShippedFile& file) {
  if (file.path.empty()) co_return file.content;
  KEELSON_CHECK(context.workstation != nullptr, "a file on disk is read from a workstation");
  KEELSON_AWAIT_VALUE(content, context.workstation->ReadFile(file.path));
  if (content.size() == file.size) co_return std::move(content);
  co_return absl::AbortedError(
      absl::StrCat(file.path, ": the file changed during the deployment; try again"));
}

Future<Done> UploadFile(const Context& context, const compose::ShippedFile& file) {
  const client::Kv kv = context.client.kv();
  const auto parts =
      static_cast<int64_t>(std::max<size_t>((file.size + kPartBytes - 1) / kPartBytes, 1));
  // The mark comes first, so that the collector of unused files leaves the parts alone.
  KEELSON_AWAIT_OK(kv.PutAsync(model::FileUsedKey(file.sha256), std::to_string(context.now())));
  const std::string prefix = model::FilePrefix(file.sha256);
  KEELSON_AWAIT_VALUE(stored, kv.GetAsync(client::KeyRange::Prefix(prefix), {.count_only = true}));
  if (stored.count == parts + 1) co_return Done();
  KEELSON_AWAIT_VALUE(content, ReadContent(context, file));
  for (int64_t part = 0; part < parts; ++part) {
    KEELSON_AWAIT_OK(
        kv.PutAsync(model::FilePartKey(file.sha256, part),
                    content.substr(static_cast<size_t>(part) * kPartBytes, kPartBytes)));
  }
  co_return Done();
}

}  // namespace

void MarkSealed(const std::map<std::string, std::string>& names,
                model::ApplicationSpec* application) {
  for (auto& [service, shared] : application->services) {
    model::ServiceSpec spec = *shared;
    for (model::MountSpec& mount : spec.mounts) {
      const auto name = names.find(mount.source);
      if (!mount.secret || name == names.end()) continue;
      mount.source = name->second;
      mount.sealed = true;
    }
    if (spec != *shared) shared = std::move(spec);
  }
}

Future<Done> SealSecrets(const Context& context, compose::Package* package) {
  std::map<std::string, std::string> names;
  for (compose::ShippedFile& file : package->files) {
    if (!file.secret) continue;
    KEELSON_CHECK(context.authority != nullptr, "secrets are sealed by an authority");
    KEELSON_AWAIT_VALUE(content, ReadContent(context, file));
    KEELSON_AWAIT_RESULT(sealed, context.authority->SealSecret(std::move(content)));
    if (absl::IsUnimplemented(sealed.status())) {
      co_return Refused(absl::UnimplementedError(
          "this cluster cannot encrypt the secrets of applications, so nothing was stored; upgrade "
          "kvd on all members, and start it with --cluster-secret-file"));
    }
    if (!sealed.ok()) co_return sealed.status();
    names[file.sha256] = sealed->name;
    file = {.sha256 = sealed->name,
            .size = sealed->content.size(),
            .content = std::move(sealed->content)};
  }
  MarkSealed(names, &package->application);
  co_return Done();
}

Future<Done> UploadFiles(const Context& context, std::vector<compose::ShippedFile> files) {
  TransferProgress progress;
  for (const compose::ShippedFile& file : files) progress.total += file.size;
  absl::StatusOr<Done> result = Done();
  for (const compose::ShippedFile& file : files) {
    KEELSON_CHECK(!file.secret, "a secret never reaches the store unencrypted");
    KEELSON_AWAIT_RESULT(uploaded, UploadFile(context, file));
    result = uploaded;
    if (!result.ok()) break;
    progress.done += file.size;
    context.Report(progress);
  }
  context.Report(TransferEnded());
  co_return result;
}

}  // namespace keelson::control
