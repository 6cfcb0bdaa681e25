// The front ends that follow what a member applies.
#pragma once

#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "server/node/apply_observer.h"

namespace keelson::server {

// Loop thread only.
class ApplyObservers {
 public:
  void Add(ApplyObserver* observer) { observers_.push_back(observer); }
  void Remove(ApplyObserver* observer) { std::erase(observers_, observer); }
  void SetAccessObserver(std::function<void()> changed) { access_changed_ = std::move(changed); }

  void BeginSlice(std::span<const storage::Change> changes) const {
    for (ApplyObserver* const observer : observers_) observer->BeginSlice(changes);
  }
  void EndSlice() const {
    for (ApplyObserver* const observer : observers_) observer->EndSlice();
  }
  std::vector<storage::KeyRange> BeginLongSlice(const LongSlice& slice) const {
    std::vector<storage::KeyRange> all;
    for (ApplyObserver* const observer : observers_) {
      for (storage::KeyRange& range : observer->BeginLongSlice(slice))
        all.push_back(std::move(range));
    }
    return all;
  }
  void OnPart(std::span<const storage::Change> changes) const {
    for (ApplyObserver* const observer : observers_) observer->OnPart(changes);
  }
  void OnCutOff() const {
    for (ApplyObserver* const observer : observers_) observer->OnCutOff();
  }
  void OnDiscontinuity() const {
    for (ApplyObserver* const observer : observers_) observer->OnDiscontinuity();
  }
  void OnAccessChanged() const {
    if (access_changed_) access_changed_();
  }

 private:
  std::vector<ApplyObserver*> observers_;
  std::function<void()> access_changed_;
};

}  // namespace keelson::server
