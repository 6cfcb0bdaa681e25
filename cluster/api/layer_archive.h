// The form in which an image travels to a host: without the layers that the host has already.
//
// A layer archive is a tar archive, compressed with zstd, with these files:
//
//   layer-N         layer N, counted from 0 for the lowest, as `docker save` wrote it
//   config.json     the image's config
//   manifest.json   as `docker load` reads it; it lists all layers, also the omitted ones
//
// Only the lowest layers can be omitted, because an engine stores a layer together with those below
// it. The classic image store opens no file for a layer that it has. The containerd store needs all
// files, so the receiver adds the omitted ones from an image of its own.
#pragma once

#include <cstddef>

#include "cluster/api/saved_image.h"
#include "cluster/drivers/engine/image_api.h"

namespace keelson::api {

// Returns the layer archive of `image` without its lowest `omitted` layers. `progress` counts bytes
// before compression, and may be null.
// REQUIRES: `omitted` is at most the number of layers.
engine::ByteSource PackLayers(const SavedImage& image, size_t omitted,
                              const engine::ImageProgress& progress);

// Turns a layer archive into the input of `docker load`, and adds the lowest `added` layers of
// `base`. The result has no tags, and fails if `packed` fails or ends before its manifest.
// REQUIRES: `base` has at least `added` layers.
engine::ByteSource UnpackLayers(engine::ByteSource packed, const SavedImage& base, size_t added);

// Turns the output of `docker save` into an input of `docker load` that has no tags.
engine::ByteSource WithoutTags(engine::ByteSource saved);

}  // namespace keelson::api
