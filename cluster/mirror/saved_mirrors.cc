#include "cluster/mirror/saved_mirrors.h"

#include "absl/strings/strip.h"
#include "base/await.h"
#include "cluster/model/codec.h"

namespace keelson::mirror {

void Describe(model::Fields<SavedMirrors>& field) {
  field("host", &SavedMirrors::host, model::kRequired);
  field("mirrors", &SavedMirrors::mirrors);
}

std::string SavedMirrorsPath(const std::string& data_directory) {
  return data_directory + "/mirrors.json";
}

std::string ToJson(const SavedMirrors& saved) { return model::EncodeText(saved); }

absl::StatusOr<SavedMirrors> LoadMirrors(const agent::Disk& disk,
                                         const std::string& data_directory) {
  const auto text = disk.Read(SavedMirrorsPath(data_directory));
  return text.ok() ? model::DecodeText<SavedMirrors>(*text) : text.status();
}

client::Future<client::Done> HandleFence(const client::Client& client, const agent::Disk& disk,
                                         std::string data_directory, std::string resource,
                                         model::Millis now) {
  const auto saved = LoadMirrors(disk, data_directory);
  if (!saved.ok()) co_return saved.status();
  const auto found = saved->mirrors.find(std::string(absl::StripPrefix(resource, kResourcePrefix)));
  if (found == saved->mirrors.end())
    co_return absl::NotFoundError("this host has no mirror " + resource);
  const Claim claim{found->first, saved->host, found->second.started_term, found->second.record};
  const client::EventLoop loop(client);
  const client::EventLoop::Instant deadline = loop.Now() + absl::Seconds(20);
  while (true) {
    KEELSON_AWAIT_RESULT(fenced, Fence(client.kv(), claim, now));
    if (fenced.ok() || absl::IsFailedPrecondition(fenced.status()) || loop.Now() >= deadline)
      co_return fenced;
    KEELSON_AWAIT(loop.Sleep(absl::Milliseconds(100)));
  }
}

}  // namespace keelson::mirror
