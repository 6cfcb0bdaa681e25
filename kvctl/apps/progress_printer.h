// Prints the progress events of cluster/control.
#pragma once

#include <optional>

#include "cluster/control/progress.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/progress.h"

namespace keelson::kvctl {

// Built images and removed volumes go to stdout, and everything else to stderr. One thread at a
// time may use it.
class ProgressPrinter {
 public:
  explicit ProgressPrinter(const Invocation& invocation) : invocation_(invocation) {}

  void Print(const control::Progress& event);

  bool saw_unreadable_record() const { return saw_unreadable_record_; }

 private:
  const Invocation& invocation_;
  std::optional<ProgressLine> transfer_;
  bool saw_unreadable_record_ = false;
};

}  // namespace keelson::kvctl
