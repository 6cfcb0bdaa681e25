#include "tests/cluster/fake_images.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "tests/cluster/fake_replies.h"

namespace keelson::testing {

using engine::Reply;
using engine::Request;

void FakeImages::Add(const std::string& name, JsonValue config) {
  images_[name] =
      JsonValue::Object({{"Id", JsonValue::Text("sha256:" + name)}, {"Config", std::move(config)}});
}

void FakeImages::Load(const std::string& id) {
  images_[id] = JsonValue::Object({{"Id", JsonValue::Text(id)}, {"Config", JsonValue::Object()}});
}

const JsonValue* FakeImages::ImageOf(const std::string& name) const {
  for (const auto& [known, image] : images_) {
    if (known == name || known == name + ":latest" || image.TextOf("Id") == name) return &image;
  }
  return nullptr;
}

std::string FakeImages::IdOf(const std::string& image) const {
  const JsonValue* const found = ImageOf(image);
  return found != nullptr ? found->TextOf("Id") : "sha256:" + image;
}

Reply FakeImages::Pull(const Request& request) {
  const std::string tag = QueryOf(request, "tag");
  const char* const between = absl::StartsWith(tag, "sha256:") ? "@" : ":";
  const std::string name = absl::StrCat(QueryOf(request, "fromImage"), between, tag);
  login_ = request.headers.empty() ? "" : request.headers[0];
  const auto found = registry_.find(name);
  if (found == registry_.end()) {
    return {200, R"({"errorDetail":{"message":"not found"},"error":"not found"})"};
  }
  Load(found->second);
  images_[name] = images_.extract(found->second).mapped();
  return {
      200,
      "{\"status\":\"Downloading\",\"progressDetail\":{\"current\":5,\"total\":9},\"id\":\"a\"}\n"
      "{\"status\":\"Status: Downloaded newer image\"}\n"};
}

Reply FakeImages::Answer(const Request& request, const IsInUse& is_in_use) {
  if (request.path == "/images/create") return Pull(request);
  const std::string name(absl::StripSuffix(absl::StripPrefix(request.path, "/images/"), "/json"));
  const JsonValue* const found = ImageOf(name);
  if (found == nullptr) return ErrorReply(404, "No such image: " + name);
  const std::string id = found->TextOf("Id");
  JsonValue names = JsonValue::Array();
  for (const auto& [known, image] : images_) {
    if (known != id && image.TextOf("Id") == id) names.items.push_back(JsonValue::Text(known));
  }
  if (request.method != "DELETE") {
    if (damaged_.contains(name))
      return ErrorReply(500, "readlink /var/lib/docker/overlay2/l: invalid argument");
    JsonValue image = *found;
    image.Set("RepoTags", std::move(names));
    return JsonReply(200, image);
  }
  if (names.items.size() < 2 && is_in_use(id)) {
    return ErrorReply(409, "conflict: unable to remove " + name + ": a container uses it");
  }
  damaged_.erase(name);
  std::erase_if(images_, [&](const auto& one) {
    return one.first == name || (name == id && one.second.TextOf("Id") == id);
  });
  return JsonReply(200, JsonValue::Array());
}

}  // namespace keelson::testing
