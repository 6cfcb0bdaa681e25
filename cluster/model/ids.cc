#include "cluster/model/ids.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"

namespace keelson::model {

std::optional<AppId> AppId::Parse(std::string_view text) {
  if (text.empty() || text.find('/') != std::string_view::npos) return std::nullopt;
  return AppId(std::string(text));
}

std::string ServiceId::ToString() const { return absl::StrCat(app.str(), "/", name); }

std::string SlotId::ToString() const {
  return absl::StrCat(app().str(), "/", service.name, "/", number);
}

std::optional<SlotId> SlotId::Parse(std::string_view text) {
  std::vector<std::string> parts = absl::StrSplit(ToAbsl(text), '/');
  int64_t number = 0;
  if (parts.size() != 3 || parts[0].empty() || !absl::SimpleAtoi(parts[2], &number) || number < 0) {
    return std::nullopt;
  }
  return SlotId{{AppId(std::move(parts[0])), std::move(parts[1])}, number};
}

AllocationId AllocationId::New(const SlotId& slot, const std::string& host, int64_t revision) {
  return AllocationId(absl::StrCat(slot.app().str(), "-", slot.service.name, "-",
                                   slot.is_global() ? host : std::to_string(slot.number), "-",
                                   absl::Hex(revision)));
}

uint64_t AllocationId::revision() const {
  uint64_t revision = 0;
  const absl::string_view digits = absl::string_view(text_).substr(text_.rfind('-') + 1);
  return absl::SimpleHexAtoi(digits, &revision) ? revision : 0;
}

std::optional<AllocationId> AllocationId::Parse(std::string_view text) {
  if (text.empty()) return std::nullopt;
  return AllocationId(std::string(text));
}

std::string PortId::ToString() const { return absl::StrCat(number, "/", protocol); }

std::optional<PortId> PortId::Parse(std::string_view text) {
  const size_t slash = text.find('/');
  PortId port;
  if (!absl::SimpleAtoi(ToAbsl(text.substr(0, slash)), &port.number)) return std::nullopt;
  if (slash != std::string_view::npos) port.protocol = text.substr(slash + 1);
  return port;
}

}  // namespace keelson::model
