// Carries out the orders that the scheduler leader gives to this host, and reports their results.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/agent/store/publisher.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/backup/work.h"

namespace keelson::backup {

// Encrypts or decrypts as much of the end of `text` as `pad`, which is in base64, is long.
std::string WithPad(std::string text, const std::string& pad);

// Loop thread only.
class OrderRunner {
 public:
  // `publisher`, `work` and `trash` outlive it.
  OrderRunner(std::string host, agent::Publisher& publisher, Work& work,
              agent::Trash* trash = nullptr)
      : host_(std::move(host)), publisher_(publisher), work_(work), trash_(trash) {}

  // Call it several times a second, while `view` is complete.
  void Reconcile(const model::ClusterView& view);

 private:
  struct Entry {
    model::BackupReport report = {};
    std::shared_ptr<Step> step = {};  // Null once it has ended.
  };

  void Begin(const model::ClusterView& view, const model::RecordName& name,
             const model::BackupOrder& order);
  agent::Background Execute(model::RecordName name);
  void Publish(const model::RecordName& name);

  const std::string host_;
  agent::Publisher& publisher_;
  Work& work_;
  agent::Trash* const trash_;
  std::map<model::RecordName, Entry> entries_;
  std::optional<std::set<int64_t>> kept_runs_;
  agent::Scope scope_;
};

}  // namespace keelson::backup
