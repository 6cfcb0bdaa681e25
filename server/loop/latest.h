// The latest value that one thread has published for others.
#pragma once

#include <mutex>

namespace keelson::server {

template <typename T>
class Latest {
 public:
  void Set(const T& value) {
    const std::lock_guard lock(mutex_);
    value_ = value;
  }

  T Get() const {
    const std::lock_guard lock(mutex_);
    return value_;
  }

 private:
  mutable std::mutex mutex_;
  T value_{};
};

}  // namespace keelson::server
