// The signals by which programs are commonly told to reload their configuration.
#pragma once

#include <csignal>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"

namespace keelson {

inline constexpr char kSignalNames[] = "HUP, INT, QUIT, TERM, USR1, USR2 or WINCH";

// Accepts "HUP" and "SIGHUP", in any case.
inline std::optional<int> SignalNamed(std::string name) {
  constexpr std::pair<const char*, int> kSignals[] = {
      {"HUP", SIGHUP},   {"INT", SIGINT},   {"QUIT", SIGQUIT},  {"TERM", SIGTERM},
      {"USR1", SIGUSR1}, {"USR2", SIGUSR2}, {"WINCH", SIGWINCH}};
  absl::AsciiStrToUpper(&name);
  if (name.starts_with("SIG")) name.erase(0, 3);
  for (const auto& [known, number] : kSignals) {
    if (name == known) return number;
  }
  return std::nullopt;
}

}  // namespace keelson
