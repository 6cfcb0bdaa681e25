// An error that says how much space a disk lacks, so that a caller can free it and try again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"

namespace keelson {

struct DiskShortage {
  static constexpr char kPathPayload[] = "keelson/shortage-path";
  static constexpr char kBytesPayload[] = "keelson/shortage-bytes";

  std::string path = {};  // It exists.
  int64_t bytes = 0;
};

inline absl::Status ShortageError(const DiskShortage& shortage, const std::string& message) {
  absl::Status status = absl::ResourceExhaustedError(message);
  status.SetPayload(DiskShortage::kPathPayload, absl::Cord(shortage.path));
  status.SetPayload(DiskShortage::kBytesPayload, absl::Cord(std::to_string(shortage.bytes)));
  return status;
}

inline std::optional<DiskShortage> ShortageOf(const absl::Status& status) {
  const auto path = status.GetPayload(DiskShortage::kPathPayload);
  const auto text = status.GetPayload(DiskShortage::kBytesPayload);
  int64_t bytes = 0;
  if (!path || !text || !absl::SimpleAtoi(std::string(*text), &bytes)) return std::nullopt;
  return DiskShortage{std::string(*path), bytes};
}

}  // namespace keelson
