#include "cluster/drivers/engine/image_api.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/try.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/digest.h"

namespace keelson::engine {
namespace {

constexpr absl::Duration kTransferTimeout = absl::Minutes(30);

// Returns the error that one line of a progress stream reports. API 1.48 deprecates "error".
std::optional<std::string> StreamErrorOf(const JsonValue& line) {
  if (const JsonValue* const detail = line.Find("errorDetail")) {
    return detail->TextOf("message", line.TextOf("error", "the engine gives no reason"));
  }
  if (line.Find("error") != nullptr) return line.TextOf("error");
  return std::nullopt;
}

// Reads the lines that the engine sends during a pull. A failed pull has status 200, too.
class PullReader {
 public:
  explicit PullReader(ImageProgress progress) : progress_(std::move(progress)) {}

  void Add(std::string_view part) {
    rest_.append(part);
    for (size_t end = rest_.find('\n'); end != std::string::npos; end = rest_.find('\n')) {
      ReadLine(std::string_view(rest_).substr(0, end));
      rest_.erase(0, end + 1);
    }
    // The last line may lack its newline.
    if (absl::StrContains(rest_, "\"error")) ReadLine(rest_);
  }

  const std::string& error() const { return error_; }

 private:
  void ReadLine(std::string_view line) {
    const auto json = ParseJson(line);
    if (!json.ok()) return;
    if (const auto reported = StreamErrorOf(*json)) error_ = *reported;
    const JsonValue* const detail = json->Find("progressDetail");
    if (json->TextOf("status") != "Downloading" || detail == nullptr) return;
    layers_[json->TextOf("id")] = {detail->IntOf("current"), detail->IntOf("total")};
    int64_t done = 0;
    int64_t total = 0;
    for (const auto& [layer, bytes] : layers_) {
      done += bytes.first;
      total += bytes.second;
    }
    if (progress_) progress_(done, total);
  }

  const ImageProgress progress_;
  std::string rest_;  // an incomplete line
  std::string error_;
  std::map<std::string, std::pair<int64_t, int64_t>> layers_;  // bytes done and in total
};

absl::Status PullFailure(const std::string& error) {
  // An engine that does not know a layer's compression takes the layer for a plain archive.
  if (!absl::StrContains(error, "invalid tar header")) return absl::UnknownError(error);
  return absl::UnimplementedError(
      error + "; if the image is compressed with zstd, this host needs Docker 23 or skopeo");
}

absl::Time TimeOrEpoch(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) return absl::UnixEpoch();
  return std::max(time, absl::UnixEpoch());
}

// Attestations have the platform "unknown/unknown".
std::string PlatformName(const std::string& os, const std::string& architecture) {
  if (os.empty() || architecture.empty() || architecture == "unknown") return "";
  return absl::StrCat(os, "/", architecture);
}

// Engines differ in the order of members, and in whether they omit empty settings.
std::string FingerprintOf(const Image& image, const JsonValue& config) {
  JsonValue parts = JsonValue::Object(
      {{"Platform", JsonValue::Text(image.platform)}, {"Layers", JsonValue::Texts(image.layers)}});
  for (const char* name : {"Cmd", "Entrypoint", "Env", "ExposedPorts", "Healthcheck", "Labels",
                           "Shell", "StopSignal", "User", "Volumes", "WorkingDir"}) {
    JsonValue value = Field(config, name);
    if (value.text.empty() && value.items.empty() && value.members.empty()) continue;
    absl::c_sort(value.members, [](const auto& a, const auto& b) { return a.first < b.first; });
    parts.Set(name, std::move(value));
  }
  return model::HexDigest(ToJson(parts));
}

void AddLogin(const std::string& login, Request& request) {
  if (!login.empty()) request.headers.push_back("X-Registry-Auth: " + login);
}

bool ContainsAnyOf(const std::string& text, std::initializer_list<const char*> lowercase_parts) {
  const std::string lowercase = absl::AsciiStrToLower(text);
  return absl::c_any_of(lowercase_parts,
                        [&](const char* part) { return absl::StrContains(lowercase, part); });
}

// An engine that lacks a login responds with 500, as it does for a registry that is down. The word
// "auth" alone proves nothing: it is also in the address of Docker Hub's token server.
bool IsRefusal(int status, const std::string& error) {
  if (status == 408 || status == 429 || IsRateLimit(error)) return false;
  if (status >= 400 && status < 500) return true;
  return !absl::StrContains(error, "dial tcp") &&
         ContainsAnyOf(error, {"unauthorized", "denied", "forbidden", "auth credentials",
                               "authentication required", "authorization failed"});
}

absl::StatusOr<RegistryLookup> ReadLookup(const Reply& reply) {
  using Outcome = RegistryLookup::Outcome;
  const auto json = JsonOf(reply);
  if (const JsonValue* const descriptor = json.ok() ? json->Find("Descriptor") : nullptr) {
    std::set<std::string> platforms;
    for (const JsonValue& one : json->ItemsOf("Platforms")) {
      platforms.insert(PlatformName(one.TextOf("os"), one.TextOf("architecture")));
    }
    platforms.erase("");
    return RegistryLookup{.outcome = Outcome::kFound,
                          .digest = descriptor->TextOf("digest"),
                          .platforms = {platforms.begin(), platforms.end()}};
  }
  const std::string error(StatusOf(reply).message());
  const bool refused = IsRefusal(reply.status, error);
  return RegistryLookup{.outcome = refused ? Outcome::kRefused : Outcome::kUnreachable,
                        .error = error};
}

// Returns the name or id of the image that the response to a load reports.
absl::StatusOr<std::string> LoadedName(const Reply& reply) {
  KEELSON_TRY(StatusOf(reply));
  std::optional<std::string> name;
  for (const absl::string_view line : absl::StrSplit(reply.body, '\n', absl::SkipWhitespace())) {
    const auto json = ParseJson(std::string_view(line.data(), line.size()));
    if (!json.ok()) continue;
    // A full disk, for example, is reported this way with status 200.
    if (const auto error = StreamErrorOf(*json)) return absl::UnknownError(*error);
    const std::string stream = json->TextOf("stream");
    absl::string_view text = absl::StripAsciiWhitespace(stream);
    // The containerd store reports the image as loaded even if it cannot be run.
    if (absl::StartsWith(text, "Error unpacking image")) return absl::UnknownError(text);
    if (absl::ConsumePrefix(&text, "Loaded image ID: ") ||
        absl::ConsumePrefix(&text, "Loaded image: ")) {
      name = std::string(text);
    }
  }
  if (!name) return absl::UnknownError("the uploaded archive contains no image");
  return *name;
}

}  // namespace

Image ReadImage(const JsonValue& json) {
  Image image{.id = json.TextOf("Id"),
              .tags = json.TextsOf("RepoTags"),
              .digests = json.TextsOf("RepoDigests"),
              .named_at = std::max(TimeOrEpoch(Field(json, "Metadata").TextOf("LastTagTime")),
                                   TimeOrEpoch(json.TextOf("Created"))),
              .platform = PlatformName(json.TextOf("Os"), json.TextOf("Architecture")),
              .layers = Field(json, "RootFS").TextsOf("Layers")};
  for (const auto& [path, empty] : Field(json, "Config").MembersOf("Volumes")) {
    image.volumes.push_back(path);
  }
  if (!image.layers.empty()) image.fingerprint = FingerprintOf(image, Field(json, "Config"));
  return image;
}

Operation<Image> InspectImage(const std::string& image) {
  return Query({.path = absl::StrCat("/images/", image, "/json")}, ReadImage);
}

Operation<std::vector<std::string>> ListImageIds(ImageSet set) {
  Request request{.path = "/images/json"};
  if (set == ImageSet::kWithIntermediate) request.query = {{"all", "1"}};
  return Query(std::move(request), [](const JsonValue& list) {
    std::vector<std::string> ids;
    ids.reserve(list.items.size());
    for (const JsonValue& item : list.items) ids.push_back(item.TextOf("Id"));
    return ids;
  });
}

Operation<ImageStore> InspectImageStore() {
  return Query({.path = "/info"}, [](const JsonValue& info) {
    for (const JsonValue& pair : info.ItemsOf("DriverStatus")) {
      if (pair.items.size() == 2 && pair.items[1].text == "io.containerd.snapshotter.v1") {
        return ImageStore::kContainerd;
      }
    }
    return ImageStore::kClassic;
  });
}

Operation<client::Done> RemoveImage(const std::string& image) {
  return Command({.method = "DELETE", .path = "/images/" + image});
}

bool IsDamagedLayer(const absl::Status& status) {
  const auto has = [&status](const char* text) {
    return absl::StrContains(status.message(), text);
  };
  return absl::IsUnknown(status) && ((has("readlink ") && has(": invalid argument")) ||
                                     (has("RWLayer of container ") && has(" is unexpectedly nil")));
}

Operation<client::Done> PullImage(const std::string& image, const PullOptions& options,
                                  ImageProgress progress) {
  Request request{.method = "POST", .path = "/images/create", .timeout = kTransferTimeout};
  // Without a tag, Docker would pull every tag of the repository.
  const ImageName name = ReadImageName(image);
  request.query = {{"fromImage", name.repository},
                   {"tag", name.digest.empty() ? name.tag : name.digest}};
  if (!options.platform.empty()) request.query.emplace_back("platform", options.platform);
  AddLogin(options.login, request);
  const auto reader = std::make_shared<PullReader>(std::move(progress));
  request.take = [reader](std::string_view part) { reader->Add(part); };
  return {std::move(request), [reader](const Reply& reply) -> absl::StatusOr<client::Done> {
            KEELSON_TRY(StatusOf(reply));
            if (!reader->error().empty()) return PullFailure(reader->error());
            return client::Done();
          }};
}

Operation<RegistryLookup> LookUpInRegistry(const std::string& image, const std::string& login) {
  Request request{.path = absl::StrCat("/distribution/", image, "/json"),
                  .timeout = absl::Seconds(15)};
  AddLogin(login, request);
  return {std::move(request), ReadLookup};
}

bool IsRateLimit(const std::string& error) {
  return ContainsAnyOf(error, {"toomanyrequests", "too many requests", "http 429"});
}

absl::Status SaveImage(const Docker& docker, const std::string& image, const ByteSink& sink) {
  KEELSON_TRY(docker.Run(InspectImage(image)).status());
  return docker.Receive(
      {.path = absl::StrCat("/images/", image, "/get"), .timeout = kTransferTimeout}, sink);
}

absl::StatusOr<std::string> LoadImage(const Docker& docker, const ByteSource& source) {
  const Request request{.method = "POST",
                        .path = "/images/load",
                        .query = {{"quiet", "1"}},
                        .type = "application/x-tar",
                        .timeout = kTransferTimeout};
  const auto reply = docker.Upload(request, source);
  KEELSON_TRY_VALUE(name, reply.ok() ? LoadedName(*reply) : reply.status());
  KEELSON_TRY_VALUE(image, docker.Run(InspectImage(name)));
  return image.id;
}

}  // namespace keelson::engine
