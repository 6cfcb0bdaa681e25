// What an admin can do with the mirror of a volume. Each request concerns all volumes in it.
#pragma once

#include <optional>
#include <string>

#include "cluster/control/volumes/mirror_settings.h"
#include "cluster/model/mirror.h"

namespace keelson::control {

// The mirror that holds the valid copy of the volume `name`, or that has this name itself.
std::optional<std::string> MirrorNamedBy(const model::ClusterView& view, const std::string& name);

// Makes `host` the primary without losing a write. A third host first becomes the copy.
Future<Done> MoveMirror(const Context& context, std::string mirror, std::string host);
// Waits until the host has mounted the image, and the containers on it are ready.
Future<Done> WaitForMirror(const Context& context, std::string mirror, std::string host,
                           CopyProgress progress);

// Moves the mirrors of which the drained `host` is the primary. Yields the host on which each
// mirror with an image there will be the primary, or why it stays.
using MirrorTargets = std::map<std::string, absl::StatusOr<std::string>>;
Future<MirrorTargets> EvacuateMirrors(const Context& context, std::string host);
// Waits for that, and until the scheduler has replaced the copies on `host`.
Future<Done> WaitForEvacuation(const Context& context, std::string host, MirrorTargets targets,
                               CopyProgress progress);

// Makes the image on `host` the valid one. If it may lack writes, the result says since when, and
// without kAccept so does the refusal.
enum class LostWrites { kRefuse, kAccept };
Future<std::optional<std::string>> UseMirrorCopy(const Context& context, std::string mirror,
                                                 std::string host, LostWrites lost);

// Gives up a kept or a stale image. Without `host`, deletes a mirror that has no valid volume.
// `disposal` applies to the volumes in all images but a stale one, which has nothing of its own.
Future<Done> DiscardMirrorCopy(const Context& context, std::string mirror,
                               std::optional<std::string> host,
                               Disposal disposal = Disposal::kTrash);

// Returns the agent of `host` if that host keeps a former image, in which it may find any volume.
std::optional<api::HostAddress> AgentWithKeptImage(const model::ClusterView& view,
                                                   const std::string& host);

// Compares the two copies, and waits for the result.
Future<model::Verification> VerifyMirror(const Context& context, std::string mirror);

}  // namespace keelson::control
