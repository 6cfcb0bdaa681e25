#include "cluster/ingress/access_collector.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>

#include "absl/time/clock.h"
#include "base/owned_fd.h"
#include "base/try.h"

namespace keelson::ingress {
namespace {

// HAProxy writes each line at once, so all that the pipe holds consists of whole lines.
std::string DrainPipe(const std::string& path) {
  constexpr int kCapacity = 1 << 20;
  const OwnedFd pipe(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  int size = 0;
  if (!pipe.ok() || ioctl(pipe.get(), FIONREAD, &size) != 0) return "";
  fcntl(pipe.get(), F_SETPIPE_SZ, kCapacity);
  std::string lines(static_cast<size_t>(size), '\0');
  const ssize_t count = read(pipe.get(), lines.data(), lines.size());
  lines.resize(static_cast<size_t>(std::max<ssize_t>(count, 0)));
  return lines;
}

}  // namespace

AccessCollector::AccessCollector(const client::EventLoop& loop, std::string pipe,
                                 std::string directory, agent::AgentLog log)
    : loop_(loop),
      pipe_(std::move(pipe)),
      log_(std::move(log)),
      access_log_(std::move(directory)),
      worker_(loop_, 1) {}

void AccessCollector::Start() { scope_.Spawn(CollectForever()); }

agent::Background AccessCollector::CollectForever() {
  bool has_warned = false;
  while (true) {
    const auto collect = [this] { return Collect(); };
    KEELSON_AWAIT_RESULT(found, worker_.Run(collect));
    if (!found.ok() && !has_warned) log_.Warn("can't write the access log", found.status());
    if (found.value_or(true)) has_warned = !found.ok();
    KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(found.value_or(false) ? 50 : 250)));
  }
}

absl::StatusOr<bool> AccessCollector::Collect() {
  if (const absl::Time now = absl::Now(); absl::AbsDuration(now - swept_) > absl::Minutes(10)) {
    swept_ = now;
    access_log_.Sweep();
  }
  const std::string lines = DrainPipe(pipe_);
  KEELSON_TRY(access_log_.Append(lines));
  return !lines.empty();
}

}  // namespace keelson::ingress
