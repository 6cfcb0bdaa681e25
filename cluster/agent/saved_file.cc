#include "cluster/agent/saved_file.h"

#include <utility>

namespace keelson::agent {

SavedFile::SavedFile(client::EventLoop loop, engine::Workers& workers, Disk& disk, Options options)
    : loop_(std::move(loop)), workers_(workers), disk_(disk), options_(std::move(options)) {}

void SavedFile::MarkChanged() {
  changed_ = true;
  if (!std::exchange(saving_, true)) scope_.Spawn(Save());
}

Background SavedFile::Save() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  bool failing = false;
  while (changed_) {
    if (options_.delay > absl::ZeroDuration()) KEELSON_AWAIT(loop_.Sleep(options_.delay));
    changed_ = false;
    const auto write = [disk = &disk_, path = options_.path, owner = options_.owner,
                        text = options_.encode()] { return disk->Write(path, text, owner); };
    KEELSON_AWAIT_RESULT(written, workers_.Run(write));
    if (!written.ok() && !failing) options_.failed(written.status());
    failing = !written.ok();
    if (failing) {
      // The next change may be far away, and a restarted agent would read the outdated file.
      changed_ = true;
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
    }
  }
  saving_ = false;
}

}  // namespace keelson::agent
