// Deletes the files from the store that no release, job or allocation refers to.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "client/keelson/kv.h"
#include "cluster/agent/background.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class FileCollector {
 public:
  struct Options {
    std::function<int64_t()> now = {};  // milliseconds since 1970
    std::function<void(int64_t files)> removed = {};
  };

  FileCollector(client::Kv kv, Options options)
      : kv_(std::move(kv)), options_(std::move(options)) {}

  // Deletes an unreferenced file an hour after a deployment last relied on it. Deletes nothing if
  // any record is unreadable, because that record may refer to any file. `view` outlives the
  // future; releases and jobs are read from the store itself.
  client::Future<Done> Collect(const model::ClusterView& view, int64_t fence);

 private:
  struct References {
    std::set<std::string> files = {};
    std::set<std::string> trees = {};  // the digests of their manifests

    void Add(const model::ServiceSpec& spec);
    absl::Status AddRecord(const client::KeyValue& record);
  };

  client::Future<std::set<std::string>> ReferencedFiles(const model::ClusterView& view);
  client::Future<std::set<std::string>> FilesOfTree(std::string manifest);
  // `used_revision` is that of the file's `used` key when the files were listed, or 0.
  client::Future<Done> DeleteIfExpired(std::string digest, int64_t used_revision, int64_t fence);

  const client::Kv kv_;
  const Options options_;
  std::map<std::string, std::set<std::string>> trees_;  // a cache of FilesOfTree
};

}  // namespace keelson::agent
