// Fetches the images that this host's containers need, and removes them again.
//
// An image comes from its registry or, failing that, from another host. A copy from a host loses
// its name, so the agent records names and ids in a file. The file also says which images the agent
// has fetched; it never removes any other image.
//
// Docker does not flush the layers that it unpacks, so a power loss can leave their files empty. An
// image therefore gets its id in the file only once it is on the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "cluster/agent/agent_log.h"
#include "cluster/agent/files/image_records.h"
#include "cluster/agent/saved_file.h"
#include "cluster/drivers/engine/image_api.h"
#include "cluster/drivers/engine/link.h"

namespace keelson::agent {

struct ImageRequest {
  std::string name = {};          // "nginx@sha256:...", "sha256:..." or "nginx:1.25"
  engine::PullOptions pull = {};  // without a login, the host's own is used
  // How long the image stays although no application refers to it yet.
  absl::Duration keep = absl::ZeroDuration();
  engine::ImageProgress progress = {};
};

// An image on another host.
struct ImageCopy {
  std::string host = {};
  std::string id = {};
};

// Loop thread only. It lives as long as the loop runs anything.
class Images {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Link& link;
    engine::Workers& workers;
    Disk& disk;
  };
  struct Options {
    std::string path = {};    // of the file with the records
    std::string logins = {};  // the directory of the host's registry logins
    std::function<client::Future<std::vector<ImageCopy>>(const std::string& name)> find_copies = {};
    // Loads a copy into this host's engine, and yields its id here.
    std::function<client::Future<std::string>(const ImageCopy& copy,
                                              const engine::ImageProgress& progress)>
        load_copy = {};
    // Pulls an image whose compression the engine does not know, and yields its id.
    std::function<client::Future<std::string>(const ImageRequest& request)> pull_decompressed = {};
    // Yields once the engine's files are on the disk.
    std::function<client::Future<Done>()> flush = {};
    std::function<int64_t()> now = {};  // milliseconds since 1970
    AgentLog log = {};
  };

  Images(const Parts& parts, Options options);

  // Yields the name under which the engine has the image. Concurrent requests for one image share
  // one transfer. Unavailable: the engine is down. Other errors say why neither the registry nor a
  // host delivered the image.
  client::Future<std::string> Fetch(ImageRequest request);

  // Records an image that a client has uploaded for an application that is to follow within `keep`.
  // `owned` is false if the engine had the image before.
  void RecordUpload(const std::string& id, bool owned, absl::Duration keep);

  // Makes the next Fetch replace the image. Returns false if that was planned already, if the image
  // belongs to the operator, or if several replacements have not helped.
  bool ReportDamage(const std::string& name);

  // Returns the id that is recorded for the name.
  std::optional<std::string> IdOf(const std::string& name) const;

  // Removes the fetched images that are not in `needed`. The engine keeps those that are in use.
  client::Future<Done> Sweep(std::set<std::string> needed);

 private:
  using Transfer = std::pair<std::string, std::string>;  // the name and the login
  struct Replacement {
    ImageRequest request;
    client::Promise<bool> discarded;
  };

  Background RunTransfer(ImageRequest request);
  client::Future<std::set<std::string>> ReplaceableNames(ImageRequest request);
  client::Future<bool> DiscardLayers(ImageRequest request);
  Background DiscardSuspects();
  client::Future<std::string> FindOrReplace(ImageRequest request);
  client::Future<std::string> FindOrDownload(ImageRequest request);
  client::Future<std::optional<std::string>> FindHere(ImageRequest request);
  client::Future<std::string> Pull(ImageRequest request);
  client::Future<std::string> CopyFromPeer(ImageRequest request);
  client::Future<std::optional<std::string>> RemovalTarget(std::string name, ImageRecord record);
  client::Future<Done> Remove(std::string name);
  void Record(const ImageRequest& request, const std::string& id, bool owned);
  void Forget(const std::string& name);

  const Parts parts_;
  const Options options_;
  ImageRecords records_;
  // The images that are damaged, or whose transfer was not on the disk when an earlier agent ended.
  std::set<std::string> suspects_;
  std::map<std::string, int> replacements_of_;  // by name, those that ReportDamage has caused
  std::vector<Replacement> replacements_;       // DiscardSuspects runs while there are any
  std::map<Transfer, std::vector<client::Promise<std::string>>> waiting_;
  SavedFile file_;
  Scope scope_;
};

}  // namespace keelson::agent
