// Asks agents about images. Blocking calls; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/api/host_client.h"

namespace keelson::api {

struct FoundImage {
  enum class Registry { kNotAsked, kKnows, kRefuses, kSilent };

  // By which every host can mean the same image: "nginx@sha256:...", or "sha256:..." for one that
  // no registry has. Empty if neither the registry nor the host knows the name.
  std::string reference = {};
  std::string id = {};   // on that host; "": it doesn't have it
  int64_t named_at = 0;  // when it got its name there, in milliseconds since 1970; 0: not known
  Registry registry = Registry::kNotAsked;
  std::string registry_error = {};
  std::vector<std::string> registry_platforms = {};  // empty if the registry did not list them
  // Of the image on that host, as in engine::Image. Agents of earlier versions report none of them.
  std::string platform = {};
  std::string fingerprint = {};
  std::vector<std::string> layers = {};
};

// What a name means on `host` alone.
absl::StatusOr<FoundImage> FindImageOn(HostClient& hosts, const HostAddress& host,
                                       const std::string& name);

// What a name means by its registry, which `host` asks with `login` (engine::LoginFor), or with its
// own if that is empty. If the name still has `expected_digest`, the lookup uses no pull quota.
absl::StatusOr<FoundImage> FindImageBy(HostClient& hosts, const HostAddress& host,
                                       const std::string& name, const std::string& login,
                                       const std::optional<std::string>& expected_digest);

struct ImagePull {
  std::string name = {};      // "nginx@sha256:...", "sha256:..."
  std::string platform = {};  // "linux/arm64"; "": the host's own
  std::string login = {};     // engine::LoginFor; "": the host's own
};

// Brings an image to `host`: from its registry, or from another host. Once `progress` returns false
// the host goes on alone.
absl::Status PullImageOn(HostClient& hosts, const HostAddress& host, const ImagePull& pull,
                         const std::function<bool(int64_t done, int64_t all)>& progress);

// Gives the parts of an image, as `docker save` writes it, to `take` until that returns false.
using ImageWriter =
    std::function<absl::Status(const std::function<bool(std::string_view part)>& take)>;

// Sends an image to `host`. Returns its id there.
absl::StatusOr<std::string> PutImageOn(HostClient& hosts, const HostAddress& host,
                                       const ImageWriter& image);

}  // namespace keelson::api
