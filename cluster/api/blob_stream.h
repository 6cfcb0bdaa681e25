// Blobs as a stream of messages, for both sides of proto/agents/data.proto.
#pragma once

#include <functional>
#include <string>

#include "cluster/content/directory.h"
#include "proto/agents/data.pb.h"

namespace keelson::api {

// Sends one blob. Unavailable if `write` fails; the call's own status then has the cause. If
// `source` fails, the blob has no last part and the receiver drops it.
absl::Status WriteBlob(const std::string& digest, const content::Directory::Source& source,
                       const std::function<bool(const agents::v1::BlobPart&)>& write);

// Stores blobs until `read` fails.
absl::Status ReadBlobs(const std::function<bool(agents::v1::BlobPart*)>& read,
                       const content::Blobs& blobs);

}  // namespace keelson::api
