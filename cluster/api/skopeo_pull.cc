#include "cluster/api/skopeo_pull.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/api/tar_stream.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/proxy_login.h"
#include "cluster/drivers/engine/registry.h"
#include "cluster/drivers/engine/tool.h"

namespace keelson::api {
namespace {

// Returns the login in the format of containers-auth.json(5).
std::string SkopeoAuthFile(const std::string& registry, const std::string& login) {
  std::string text;
  if (login.empty() || !absl::WebSafeBase64Unescape(login, &text)) return "{}";
  const JsonValue json = ParseJson(text).value_or(JsonValue());
  const std::string pair = absl::StrCat(json.TextOf("username"), ":", json.TextOf("password"));
  const JsonValue entry =
      JsonValue::Object({{"auth", JsonValue::Text(absl::Base64Escape(pair))},
                         {"identitytoken", JsonValue::Text(json.TextOf("identitytoken"))}});
  return ToJson(JsonValue::Object({{"auths", JsonValue::Object({{registry, entry}})}}));
}

absl::Status RunSkopeo(const engine::ImageName& name, const engine::PullOptions& options,
                       engine::RegistryAccess access, const std::string& directory) {
  // The standard input is a file in memory, so the login reaches no disk and no command line.
  std::vector<std::string> words = {"skopeo",
                                    "copy",
                                    "--quiet",
                                    "--dest-decompress",
                                    "--remove-signatures",
                                    "--src-authfile=/dev/stdin"};
  if (access.insecure) words.emplace_back("--src-tls-verify=false");
  const std::vector<std::string> platform = absl::StrSplit(options.platform, '/');
  if (platform.size() > 1) words.push_back("--override-arch=" + platform[1]);
  if (platform.size() > 2) words.push_back("--override-variant=" + platform[2]);
  words.push_back(absl::StrCat("docker://", name.repository,
                               name.digest.empty() ? ":" + name.tag : "@" + name.digest));
  words.push_back("dir:" + directory);

  if (engine::HasMaskedLogin(access.proxy))
    access.proxy = engine::UnmaskedProxy(access.proxy, engine::ReadEngineSettings());
  absl::Status status = engine::RunTool(
      words, {.input = SkopeoAuthFile(name.registry, options.login),
              .variables = {"HTTPS_PROXY=" + access.proxy, "NO_PROXY=" + access.no_proxy},
              .timeout = absl::Minutes(30)});
  if (!absl::IsNotFound(status)) return status;
  return absl::FailedPreconditionError("skopeo is not installed");
}

// Replaces skopeo's manifest by that of `docker load`, and returns the names of the needed files.
absl::StatusOr<std::set<std::string>> ConvertSkopeoManifest(const std::string& directory) {
  KEELSON_TRY_VALUE(text, ReadFileContent(directory + "/manifest.json"));
  KEELSON_TRY_VALUE(manifest, ParseJson(text));
  std::set<std::string> files = {"manifest.json"};
  const auto add_file = [&files](const JsonValue& blob) {
    const std::string digest = blob.TextOf("digest");
    return JsonValue::Text(*files.insert(digest.substr(digest.find_last_of(":/") + 1)).first);
  };
  JsonValue layers = JsonValue::Array();
  for (const JsonValue& layer : manifest.ItemsOf("layers")) layers.items.push_back(add_file(layer));
  const JsonValue image = JsonValue::Object(
      {{"Config", add_file(engine::Field(manifest, "config"))}, {"Layers", std::move(layers)}});
  KEELSON_TRY(WriteFileAtomically(directory + "/manifest.json", ToJson(JsonValue::Array({image}))));
  return files;
}

// Deletes the file, so that its space is free once the engine has a copy.
absl::StatusOr<std::optional<TarFile>> TakeDownloadedFile(const std::filesystem::path& path) {
  const auto file = std::make_shared<std::ifstream>(path, std::ios::binary | std::ios::ate);
  if (!*file) return absl::ErrnoToStatus(errno, "cannot open " + path.string());
  const int64_t size = file->tellg();
  file->seekg(0);
  unlink(path.c_str());
  const auto read_part = [file, path]() -> absl::StatusOr<std::string> {
    std::string part(size_t{256} << 10, '\0');
    file->read(part.data(), std::ssize(part));
    if (file->bad()) return absl::DataLossError("cannot read " + path.string());
    part.resize(static_cast<size_t>(file->gcount()));
    return part;
  };
  return std::optional(TarFile{path.filename().string(), size, read_part});
}

}  // namespace

absl::StatusOr<std::string> PullWithSkopeo(const engine::Docker& docker, const std::string& image,
                                           const engine::PullOptions& options,
                                           const std::string& scratch) {
  KEELSON_TRY(CreatePrivateDirectory(scratch));
  std::string directory = scratch + "/XXXXXX";
  if (mkdtemp(directory.data()) == nullptr)
    return absl::ErrnoToStatus(errno, "cannot create a directory in " + scratch);
  const absl::Cleanup remove_directory = [&directory] {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  };

  const engine::ImageName name = engine::ReadImageName(image);
  KEELSON_TRY_VALUE(access, docker.Run(engine::InspectRegistryAccess(name.registry)));
  KEELSON_TRY(RunSkopeo(name, options, std::move(access), directory));
  KEELSON_TRY_VALUE(files, ConvertSkopeoManifest(directory));
  const auto next_file = [&]() -> absl::StatusOr<std::optional<TarFile>> {
    if (files.empty()) return std::nullopt;
    return TakeDownloadedFile(directory + "/" + files.extract(files.begin()).value());
  };
  return engine::LoadImage(docker, WriteTar(next_file, TarCompression::kNone));
}

}  // namespace keelson::api
