#include "cluster/agent/saved_file.h"

#include <utility>

namespace keelson::agent {

SavedFile::SavedFile(client::EventLoop loop, engine::Workers& workers, Disk& disk, Options options)
    : loop_(std::move(loop)), workers_(workers), disk_(disk), options_(std::move(options)) {}

void SavedFile::MarkChanged() {
  changed_ = true;
  Schedule(options_.delay);
}

client::Future<Done> SavedFile::Flush() {
  client::Future<Done> flushed = flushes_.emplace_back(loop_).GetFuture();
  if (!saving_) scope_.Spawn(Save());
  return flushed;
}

void SavedFile::Schedule(absl::Duration delay) {
  if (!std::exchange(scheduled_, true)) scope_.Spawn(SaveAfter(delay));
}

Background SavedFile::SaveAfter(absl::Duration delay) {
  KEELSON_AWAIT(loop_.Sleep(delay));
  scheduled_ = false;
  if (!saving_) scope_.Spawn(Save());
}

Background SavedFile::Save() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  saving_ = true;
  do {
    const std::vector<client::Promise<Done>> flushes = std::exchange(flushes_, {});
    if (std::exchange(changed_, false)) {
      const auto write = [disk = &disk_, path = options_.path, owner = options_.owner,
                          even_if_full = options_.even_if_full, text = options_.encode()] {
        return even_if_full ? disk->WriteEvenIfFull(path, text, owner)
                            : disk->Write(path, text, owner);
      };
      KEELSON_AWAIT_RESULT(written, workers_.Run(write));
      if (!written.ok() && last_write_.ok()) options_.failed(written.status());
      last_write_ = written.status();
      // The next change may be far away, and a restarted agent would read the outdated file.
      if (!written.ok()) changed_ = true;
    }
    for (const client::Promise<Done>& flush : flushes) {
      flush.Set(last_write_.ok() ? absl::StatusOr<Done>(Done()) : last_write_);
    }
  } while (!flushes_.empty());
  saving_ = false;
  if (changed_) Schedule(last_write_.ok() ? options_.delay : kRetryDelay);
}

}  // namespace keelson::agent
