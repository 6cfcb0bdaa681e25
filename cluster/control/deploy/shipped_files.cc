#include "cluster/control/deploy/shipped_files.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/content/manifest.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

// Below the store's limit for one request.
constexpr size_t kPartBytes = 1'000'000;

Future<std::string> ReadContent(const Context& context, const compose::ShippedFile& file) {
  if (file.path.empty()) co_return file.content;
  KEELSON_CHECK(context.workstation != nullptr, "a file on disk is read from a workstation");
  KEELSON_AWAIT_VALUE(content, context.workstation->ReadFile(file.path));
  if (content::DigestOf(content) == file.sha256) co_return std::move(content);
  co_return absl::AbortedError(
      absl::StrCat(file.path, ": the file changed during the deployment; try again"));
}

// Returns the parts by their numbers, as far as an agent would read them.
Future<std::map<int64_t, std::string>> ReadFileParts(client::Kv kv, std::string name) {
  KEELSON_AWAIT_VALUE(stored, kv.GetAsync(client::KeyRange::Prefix(model::FilePrefix(name))));
  std::map<std::string, std::string> values;
  for (client::KeyValue& pair : stored.kvs) values[pair.key] = std::move(pair.value);
  std::map<int64_t, std::string> parts;
  for (int64_t part = 0; part < std::ssize(values); ++part) {
    const auto found = values.find(model::FilePartKey(name, part));
    if (found != values.end()) parts[part] = std::move(found->second);
  }
  co_return std::move(parts);
}

absl::Status WrongStoredBytes(const compose::ShippedFile& file) {
  return Refused(absl::DataLossError(absl::StrCat(
      "the store has wrong bytes in place of ", file.path.empty() ? "a shipped file" : file.path,
      "; let an admin run `kvctl del --prefix ", model::FilePrefix(file.sha256),
      "`, and try again")));
}

// Any deployer may have written the stored parts, so they count only after a comparison.
Future<Done> UploadFile(const Context& context, const compose::ShippedFile& file) {
  const client::Kv kv = context.client.kv();
  // The mark comes first, so that the collector of unused files leaves the parts alone.
  KEELSON_AWAIT_OK(kv.PutAsync(model::FileUsedKey(file.sha256), std::to_string(context.now())));
  KEELSON_AWAIT_VALUE(stored, ReadFileParts(kv, file.sha256));
  std::string bytes;
  for (const auto& part : stored) bytes += part.second;
  if (content::DigestOf(bytes) != file.sha256) {
    KEELSON_AWAIT_VALUE(read, ReadContent(context, file));
    bytes = std::move(read);
  }
  // The last part is never a full one, since the store lets deployers continue such a file.
  const int64_t last = std::max(static_cast<int64_t>(bytes.size() / kPartBytes),
                                stored.empty() ? 0 : stored.rbegin()->first);
  for (int64_t part = 0; part <= last; ++part) {
    const std::string value =
        bytes.substr(std::min(static_cast<size_t>(part) * kPartBytes, bytes.size()), kPartBytes);
    const bool exists = stored.contains(part);
    if (exists && stored.at(part) == value) continue;
    KEELSON_AWAIT_RESULT(put, kv.PutAsync(model::FilePartKey(file.sha256, part), value));
    if (exists && absl::IsPermissionDenied(put.status())) co_return WrongStoredBytes(file);
    if (!put.ok()) co_return put.status();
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
