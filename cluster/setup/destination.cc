#include "cluster/setup/destination.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace keelson::setup {

bool IsHostName(const std::string& name) {
  return !name.empty() && name.size() <= 63 && name.front() != '-' && name.back() != '-' &&
         std::ranges::all_of(name, [](unsigned char c) {
           return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-';
         });
}

absl::StatusOr<Destination> ParseDestination(const std::string& text) {
  Destination destination{.ssh = std::string(absl::StripAsciiWhitespace(text))};
  std::string& ssh = destination.ssh;
  if (const size_t equals = ssh.find('='); equals != std::string::npos) {
    destination.name = absl::AsciiStrToLower(ssh.substr(0, equals));
    ssh.erase(0, equals + 1);
    if (!IsHostName(*destination.name)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "'", text, "': a host's name has up to 63 letters, digits and inner hyphens"));
    }
  }
  const bool url = ssh.starts_with("ssh://");
  if (url) ssh.erase(0, 6);
  const bool plain = std::ranges::all_of(ssh, [](unsigned char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-_.@:[]", static_cast<char>(c));
  });
  const std::string host = ssh.substr(ssh.rfind('@') + 1);
  if (!plain || host.empty() || host[0] == '-' || ssh[0] == '-' || ssh[0] == '@') {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' is not [NAME=][USER@]HOST[:PORT]; separate several machines with spaces"));
  }
  // ssh takes a port only in a URL. A host with more colons is an IPv6 address.
  if (url || host[0] == '[' || std::ranges::count(host, ':') == 1) ssh.insert(0, "ssh://");
  return destination;
}

}  // namespace keelson::setup
