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
  while (changed_) {
    if (options_.delay > absl::ZeroDuration()) KEELSON_AWAIT(loop_.Sleep(options_.delay));
    changed_ = false;
    const auto write = [disk = &disk_, path = options_.path, owner = options_.owner,
                        text = options_.encode()] { return disk->Write(path, text, owner); };
    KEELSON_AWAIT_RESULT(written, workers_.Run(write));
    if (!written.ok()) options_.failed(written.status());
  }
  saving_ = false;
}

}  // namespace keelson::agent
