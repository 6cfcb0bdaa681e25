#include "cluster/net/process/guard_watch.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/net/links/container_end.h"
#include "cluster/net/process/state_file.h"
#include "cluster/net/process/watchdog.h"

namespace keelson::net {

GuardWatch::GuardWatch(asio::io_context& loop, std::string path,
                       std::function<void(const std::string& line)> log)
    : path_(std::move(path)), log_(std::move(log)), alarm_(loop, [this] { EndOverdue(); }) {}

void GuardWatch::EndOverdue() {
  alarm_.SetIn(std::chrono::milliseconds(500));
  const auto text = LoadStateFile(path_);
  if (!text.ok()) return;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  const int64_t millis = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  for (const std::string& container : Overdue(ReadGuardFile(*text), millis)) {
    if (EndContainer(container)) {
      log_(absl::StrCat("ended container ", container.substr(0, 12),
                        ", since another host may have it by now"));
    }
  }
}

}  // namespace keelson::net
