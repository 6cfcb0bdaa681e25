// Lists the objects that changed recently in a ClusterView, so that a reader with its own indexes
// does not have to scan the whole view.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "cluster/model/ids.h"

namespace keelson::model {

class ChangeLog {
 public:
  struct HostName {
    std::string name = {};
  };
  struct VolumeName {
    std::string name = {};
  };
  // A change of a task also adds an entry for its application.
  using Entry = std::variant<HostName, TaskId, AppId, VolumeName>;

  // A reader's position.
  class Mark {
    friend class ChangeLog;
    std::shared_ptr<const char> log_ = {};
    uint64_t next_ = 0;
  };

  ChangeLog() = default;
  // A copy is a new log: marks of the original are not valid in it.
  ChangeLog(const ChangeLog& /*other*/) : ChangeLog() {}
  ChangeLog& operator=(const ChangeLog& other) {
    if (this == &other) return *this;
    log_ = std::make_shared<const char>();
    entries_.clear();
    return *this;
  }

  // Keeps the newest `max` entries.
  void Add(Entry entry, size_t max) {
    entries_.push_back(std::move(entry));
    ++end_;
    while (entries_.size() > max) entries_.pop_front();
  }

  // Calls `visit` with each entry since `mark`, and moves the mark to the end. If some entries
  // were dropped, returns false without a call; the reader must then scan the whole view.
  template <typename Visit>
  bool Read(Mark* mark, Visit visit) const {
    const uint64_t begin = end_ - entries_.size();
    const bool complete = mark->log_ == log_ && mark->next_ >= begin;
    if (complete) {
      for (uint64_t at = mark->next_; at < end_; ++at) visit(entries_[at - begin]);
    }
    mark->log_ = log_;
    mark->next_ = end_;
    return complete;
  }

 private:
  std::shared_ptr<const char> log_ = std::make_shared<const char>();
  std::deque<Entry> entries_;
  uint64_t end_ = 0;
};

}  // namespace keelson::model
