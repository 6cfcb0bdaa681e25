// Sockets and messages of netlink(7).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace keelson::net {

struct NetlinkMessage {
  uint16_t type = 0;
  std::string_view payload;

  // Returns the fixed part at the start of the payload. Bytes that are missing are zero.
  template <typename Header>
  Header As() const {
    Header header{};
    payload.copy(reinterpret_cast<char*>(&header), sizeof header);
    return header;
  }

  // These return an attribute that follows a fixed part of `header_size` bytes.
  std::string_view Text(size_t header_size, uint16_t attribute) const;
  std::optional<int32_t> Number(size_t header_size, uint16_t attribute) const;
};

// Returns the content of an attribute that follows `header_size` bytes, or an empty view.
std::string_view FindAttribute(std::string_view payload, size_t header_size, uint16_t wanted);

// Returns the bytes of an attribute, with its padding.
std::string MakeAttribute(uint16_t type, std::string_view content);

// Returns the bytes of a request, with its header.
std::string MakeNetlinkRequest(uint16_t type, uint16_t flags, std::string_view payload);

using NetlinkReader = std::function<void(const NetlinkMessage& message)>;

// Returns a non-blocking socket that receives the events of the multicast `groups`, a bit mask.
absl::StatusOr<OwnedFd> OpenNetlink(int protocol, uint32_t groups);

// Reads all messages that wait in the socket. Returns false if the kernel had to drop some.
bool ReadNetlink(int socket, const NetlinkReader& read);

// Sends a request and reads its responses, which the kernel produces without delay. Returns false
// if the request fails.
bool AskNetlink(int socket, uint16_t type, uint16_t flags, std::string_view payload,
                const NetlinkReader& read);

}  // namespace keelson::net
