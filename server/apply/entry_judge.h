// The permissions of an entry's caller, at the entry's place in the log.
#pragma once

#include "server/access/judge.h"

namespace keelson::storage {
class ApplyBatch;
}

namespace keelson::server {

class EntryJudge {
 public:
  // `access` and `batch` outlive it.
  EntryJudge(const AccessTable& access, const v1::LogEntry& entry, storage::ApplyBatch& batch,
             uint32_t cluster_version);
  EntryJudge(const EntryJudge&) = delete;
  EntryJudge& operator=(const EntryJudge&) = delete;

  const Judge& get() const { return judge_; }
  // The first error of the batch that the judge has met. Code that goes on after a refusal must
  // return it, because members reach the limit of work at different points.
  const absl::Status& read_status() const { return read_status_; }

 private:
  const Caller caller_;
  absl::Status read_status_;
  const Judge judge_;
};

}  // namespace keelson::server
