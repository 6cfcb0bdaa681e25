#include "storage/mvcc/version.h"

#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/codec.h"

namespace keelson::storage {

ChainPosition PushVersion(const Version* parent, Revision mod, int64_t compact_revision) {
  ChainPosition position;
  if (parent == nullptr) return position;
  KEELSON_CHECK(parent->mod() < mod, "versions of a key come in revision order");
  // If no new read goes below the parent any more, it counts as the oldest.
  if (parent->mod_revision > compact_revision) ReadPosition(*parent, SIZE_MAX, &position);
  const uint64_t first = position.depth++;
  Jumps& roots = position.jumps;
  const uint64_t second = roots.empty() ? 0 : roots[0].depth;
  const uint64_t third = roots.size() < 2 ? 0 : roots[1].depth;
  KEELSON_CHECK(third <= second && second < first, "jumps lead to older versions");
  if (!roots.empty() && first - second == second - third) {
    roots.erase(roots.begin());
  } else {
    roots.insert(roots.begin(), {mod, parent->mod(), first});
  }
  return position;
}

Revision StepBack(const Version& version, Revision bound) {
  ChainPosition position;
  ReadPosition(version, 1, &position);
  const bool jumps = !position.jumps.empty() && position.jumps[0].mod > bound;
  return jumps ? position.jumps[0].stored_at : version.mod();
}

absl::StatusOr<VersionPtr> FindVersion(const UndoSource& source, VersionPtr newest,
                                       Revision bound) {
  VersionPtr version = std::move(newest);
  while (version != nullptr && version->mod() > bound) {
    KEELSON_TRY_VALUE(next, source.ReadUndo(StepBack(*version, bound), version->key));
    KEELSON_CHECK(next == nullptr || next->mod() < version->mod(), "the chain leads backwards");
    version = std::move(next);
  }
  return version;
}

}  // namespace keelson::storage
