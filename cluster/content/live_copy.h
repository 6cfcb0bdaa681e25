// Keeps a user's copy of live data, such as a backup of a database, from being merged into that
// data file by file. README.md has the rules.
#pragma once

#include "cluster/content/merge.h"

namespace keelson::content {

// Takes all changes below such a copy out of `merge`, and sets Merge::copies.
void WithholdCopies(const MergeInput& input, const Directory& directory, Merge& merge);

}  // namespace keelson::content
