// Decides the changes of one revert, without making them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "proto/keelson/history.pb.h"
#include "server/apply/revert_source.h"

namespace keelson::server {

// The directories and TTLs of the v2 API are records outside the prefix.
enum class V2Records {
  kIgnore,  // as entries before kV2RevertVersion do
  kRefuse,  // the same changes, or an error if they would lose a directory or a TTL
  kRestore,
};

class RevertPlan {
 public:
  struct Step {
    std::string key;
    std::optional<std::string> value = {};  // none: the key is deleted
    int64_t lease = 0;
  };

  // The arguments outlive the plan. REQUIRES: `response` has the previous revision.
  RevertPlan(const v1::RevertRequest& request, V2Records v2_records, RevertSource& source,
             v1::RevertResponse* response)
      : request_(request), v2_records_(v2_records), source_(source), response_(response) {}

  // Finds the steps, and lists the changes in the response.
  absl::Status Make();

  const std::vector<Step>& steps() const { return steps_; }
  // The bytes by which the store grows, at most.
  int64_t growth() const;
  bool has_puts() const;

 private:
  using Pair = storage::KeyValuePtr;
  using Action = v1::RevertResponse::Change::Action;

  bool reads_v2_records() const {
    return v2_records_ != V2Records::kIgnore && request_.prefix().starts_with('/');
  }
  absl::Status CheckUnchanged();
  absl::Status AddKey(const Pair& then, const Pair& now);
  absl::Status AddTtlOfFile(const storage::KeyValueRef& file);
  absl::Status AddParents();
  absl::Status AddDirectory(const Pair& old_record, const Pair& record);
  absl::Status CheckDirectoryIsImplied(const std::string& path, const Pair& then, const Pair& now);
  absl::StatusOr<bool> HasEnded(int64_t lease);
  int64_t LeaseOfSkippedParent(const std::string& key) const;
  absl::Status Note(const std::string& key, Action action, int64_t ended_lease,
                    std::optional<Step> step);

  const v1::RevertRequest& request_;
  const V2Records v2_records_;
  RevertSource& source_;
  v1::RevertResponse* response_;
  std::vector<Step> steps_;
  std::map<int64_t, bool> ended_;
  // The prefixes of directories that stay deleted, with their ended leases. None contains another.
  std::map<std::string, int64_t> skipped_;
  int64_t bytes_ = 0;
};

}  // namespace keelson::server
