#include "cluster/engine/image_api.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cluster/engine/image_name.h"

namespace keelson::engine {
namespace {

constexpr absl::Duration kTransferTimeout = absl::Minutes(30);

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
    if (absl::StrContains(rest_, "\"error\"")) ReadLine(rest_);
  }

  const std::string& error() const { return error_; }

 private:
  void ReadLine(std::string_view line) {
    const auto json = ParseJson(line);
    if (!json.ok()) return;
    if (json->Find("error") != nullptr) error_ = json->TextOf("error");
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

absl::Time TimeOrEpoch(const std::string& text) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, text, &time, nullptr)) return absl::UnixEpoch();
  return std::max(time, absl::UnixEpoch());
}

Image ReadImage(const JsonValue& json) {
  Image image{.id = json.TextOf("Id"),
              .tags = json.TextsOf("RepoTags"),
              .digests = json.TextsOf("RepoDigests"),
              .named_at = std::max(TimeOrEpoch(Field(json, "Metadata").TextOf("LastTagTime")),
                                   TimeOrEpoch(json.TextOf("Created")))};
  for (const auto& [path, empty] : Field(json, "Config").MembersOf("Volumes")) {
    image.volumes.push_back(path);
  }
  return image;
}

void AddLogin(const std::string& login, Request& request) {
  if (!login.empty()) request.headers.push_back("X-Registry-Auth: " + login);
}

absl::StatusOr<RegistryLookup> ReadLookup(const Reply& reply) {
  using Outcome = RegistryLookup::Outcome;
  const auto json = JsonOf(reply);
  if (const JsonValue* const descriptor = json.ok() ? json->Find("Descriptor") : nullptr) {
    return RegistryLookup{.outcome = Outcome::kFound, .digest = descriptor->TextOf("digest")};
  }
  const std::string error(StatusOf(reply).message());
  // An engine that lacks a login responds with 500, as it does for a registry that is down.
  const bool refused = (reply.status >= 400 && reply.status < 500) ||
                       absl::StrContains(error, "auth") || absl::StrContains(error, "denied");
  return RegistryLookup{.outcome = refused ? Outcome::kRefused : Outcome::kUnreachable,
                        .error = error};
}

// Returns the name or id of the image that the response to a load reports.
absl::StatusOr<std::string> LoadedName(const Reply& reply) {
  if (absl::Status status = StatusOf(reply); !status.ok()) return status;
  std::optional<std::string> name;
  for (const absl::string_view line : absl::StrSplit(reply.body, '\n', absl::SkipWhitespace())) {
    const auto json = ParseJson(std::string_view(line.data(), line.size()));
    if (!json.ok()) continue;
    // A full disk, for example, is reported this way with status 200.
    if (json->Find("error") != nullptr) return absl::UnknownError(json->TextOf("error"));
    const std::string stream = json->TextOf("stream");
    absl::string_view text = absl::StripAsciiWhitespace(stream);
    if (absl::ConsumePrefix(&text, "Loaded image ID: ") ||
        absl::ConsumePrefix(&text, "Loaded image: ")) {
      name = std::string(text);
    }
  }
  if (!name) return absl::UnknownError("the uploaded archive contains no image");
  return *name;
}

}  // namespace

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

Operation<client::Done> RemoveImage(const std::string& image) {
  return Command({.method = "DELETE", .path = "/images/" + image});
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
            if (absl::Status status = StatusOf(reply); !status.ok()) return status;
            if (!reader->error().empty()) return absl::UnknownError(reader->error());
            return client::Done();
          }};
}

Operation<RegistryLookup> LookUpInRegistry(const std::string& image, const std::string& login) {
  Request request{.path = absl::StrCat("/distribution/", image, "/json"),
                  .timeout = absl::Seconds(15)};
  AddLogin(login, request);
  return {std::move(request), ReadLookup};
}

absl::Status SaveImage(const Docker& docker, const std::string& image, const ByteSink& sink) {
  const auto known = docker.Run(InspectImage(image));
  if (!known.ok()) return known.status();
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
  const auto name = reply.ok() ? LoadedName(*reply) : reply.status();
  if (!name.ok()) return name.status();
  const auto image = docker.Run(InspectImage(*name));
  if (!image.ok()) return image.status();
  return image->id;
}

}  // namespace keelson::engine
