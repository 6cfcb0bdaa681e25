// A shared pointer of one word, for objects that carry their own count and are followed by their
// bytes. std::shared_ptr would add 16 bytes to each version, and 8 to each place that holds one.
#pragma once

#include <atomic>
#include <concepts>
#include <cstddef>
#include <new>
#include <type_traits>
#include <utility>

namespace keelson::storage {

// `Object` has an atomic member `references`, and lies at the start of memory from operator new.
template <typename Object>
class RefPtr {
 public:
  RefPtr() = default;
  RefPtr(std::nullptr_t) {}  // NOLINT(google-explicit-constructor): as any pointer
  // Takes over one reference.
  explicit RefPtr(const Object* object) : object_(object) {}
  RefPtr(const RefPtr& other) : object_(other.object_) {
    if (object_ != nullptr) object_->references.fetch_add(1, std::memory_order_relaxed);
  }
  RefPtr(RefPtr&& other) noexcept : object_(other.release()) {}
  template <std::derived_from<Object> Derived>
  // NOLINTNEXTLINE(google-explicit-constructor): as any pointer
  RefPtr(RefPtr<Derived> other) : object_(other.release()) {}
  RefPtr& operator=(RefPtr other) noexcept {
    std::swap(object_, other.object_);
    return *this;
  }
  ~RefPtr() {
    static_assert(std::is_trivially_destructible_v<Object>);
    if (object_ != nullptr && object_->references.fetch_sub(1, std::memory_order_acq_rel) == 1)
      Free(object_);
  }

  const Object* get() const { return object_; }
  const Object* release() { return std::exchange(object_, nullptr); }
  const Object& operator*() const { return *object_; }
  const Object* operator->() const { return object_; }
  explicit operator bool() const { return object_ != nullptr; }
  bool operator==(const RefPtr&) const = default;

 private:
  // If this is inlined, GCC takes the end of a second pointer for a use after free.
  [[gnu::noinline]] static void Free(const Object* object) {
    ::operator delete(const_cast<Object*>(object));
  }

  const Object* object_ = nullptr;
};

}  // namespace keelson::storage
