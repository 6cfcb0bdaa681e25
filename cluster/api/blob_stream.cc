#include "cluster/api/blob_stream.h"

#include <optional>

namespace keelson::api {

absl::Status WriteBlob(const std::string& digest, const content::Directory::Source& source,
                       const std::function<bool(const agents::v1::BlobPart&)>& write) {
  constexpr size_t kPartBytes = 256 << 10;
  agents::v1::BlobPart part;
  part.set_digest(digest);
  const auto flush = [&] {
    const bool written = write(part);
    part.Clear();
    return written ? absl::OkStatus() : absl::UnavailableError("the transfer was interrupted");
  };
  absl::Status read = source([&](std::string_view bytes) {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), kPartBytes))) {
      if (part.data().size() >= kPartBytes) {
        if (absl::Status sent = flush(); !sent.ok()) return sent;
      }
      part.mutable_data()->append(bytes.substr(0, kPartBytes));
    }
    return absl::OkStatus();
  });
  part.set_last(true);
  return read.ok() ? flush() : read;
}

absl::Status ReadBlobs(const std::function<bool(agents::v1::BlobPart*)>& read,
                       const content::Blobs& blobs) {
  agents::v1::BlobPart part;
  std::optional<content::BlobWriter> blob;
  while (read(&part)) {
    if (content::IsDigest(part.digest())) {
      auto created = blobs.Create(part.digest());
      if (!created.ok()) return created.status();
      blob = *std::move(created);
    } else if (!blob || !part.digest().empty()) {
      return absl::InvalidArgumentError("a blob must begin with its SHA-256");
    }
    if (absl::Status appended = blob->Append(part.data()); !appended.ok()) return appended;
    if (!part.last()) continue;
    if (absl::Status committed = blob->Commit(); !committed.ok()) return committed;
    blob.reset();
  }
  return absl::OkStatus();
}

}  // namespace keelson::api
