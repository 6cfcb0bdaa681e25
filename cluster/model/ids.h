// Identifiers of the cluster's objects. Each is a type of its own, so that one cannot be passed in
// place of another. ToString() and Parse() convert to and from the stored form.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace keelson::model {

// Milliseconds since 1970, by the clock of the writer.
using Millis = int64_t;

// An application, named by its compose project: "shop".
class AppId {
 public:
  AppId() = default;
  explicit AppId(std::string name) : name_(std::move(name)) {}

  const std::string& str() const { return name_; }
  std::string ToString() const { return name_; }
  static std::optional<AppId> Parse(std::string_view text);
  friend auto operator<=>(const AppId&, const AppId&) = default;

 private:
  std::string name_;
};

// A service or a job of an application: "shop/web".
struct ServiceId {
  AppId app = {};
  std::string name = {};

  std::string ToString() const;
  friend auto operator<=>(const ServiceId&, const ServiceId&) = default;
};

// One replica of a service, whichever container fills it at the moment: "shop/web/1".
struct SlotId {
  // The number of a global service's slot. Each host has its own container in that slot.
  static constexpr int64_t kGlobal = 0;

  ServiceId service = {};
  int64_t number = kGlobal;  // Replicas count from 1.

  const AppId& app() const { return service.app; }
  bool is_global() const { return number == kGlobal; }
  std::string ToString() const;
  static std::optional<SlotId> Parse(std::string_view text);
  friend auto operator<=>(const SlotId&, const SlotId&) = default;
};

// One container that the scheduler has placed: "shop-web-1-2f".
class AllocationId {
 public:
  AllocationId() = default;
  explicit AllocationId(std::string text) : text_(std::move(text)) {}
  // `revision` is the store's revision at the decision, so that no id is used twice.
  static AllocationId New(const SlotId& slot, const std::string& host, int64_t revision);

  // The revision that New() was given. A younger allocation has a higher one.
  uint64_t revision() const;

  const std::string& str() const { return text_; }
  std::string ToString() const { return text_; }
  static std::optional<AllocationId> Parse(std::string_view text);
  friend auto operator<=>(const AllocationId&, const AllocationId&) = default;

 private:
  std::string text_;
};

// An allocation on its host. Tasks sort by host.
struct TaskId {
  std::string host = {};
  AllocationId allocation = {};

  friend auto operator<=>(const TaskId&, const TaskId&) = default;
};

// A port of one protocol: "80/tcp".
struct PortId {
  int64_t number = 0;
  std::string protocol = "tcp";

  std::string ToString() const;
  // Accepts "80" as "80/tcp".
  static std::optional<PortId> Parse(std::string_view text);
  friend auto operator<=>(const PortId&, const PortId&) = default;
};

}  // namespace keelson::model
