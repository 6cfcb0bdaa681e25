#include "cluster/content/merge.h"

#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/try.h"
#include "cluster/content/live_copy.h"

namespace keelson::content {
namespace {

const Entry* EntryAt(const Manifest& manifest, const std::string& path) {
  const auto found = manifest.find(path);
  return found != manifest.end() ? &found->second : nullptr;
}

class Merger {
 public:
  Merger(const MergeInput& input, const Directory& directory)
      : input_(input), directory_(directory), merge_{.delivered = input.delivered} {}

  absl::StatusOr<Merge> Run() {
    for (const auto& [path, entry] : input_.delivered) {
      const Entry* const wanted = EntryAt(input_.wanted, path);
      if (!Contains(input_.subpath, path) || (wanted != nullptr && wanted->kind == entry.kind))
        continue;
      KEELSON_TRY(InspectDeleted(path, entry));
    }
    for (auto at = deleted_.rbegin(); at != deleted_.rend(); ++at) Delete(at->first, at->second);
    for (const auto& [path, entry] : input_.wanted) {
      KEELSON_TRY(Update(path, entry));
    }
    WithholdCopies(input_, directory_, merge_);
    return std::move(merge_);
  }

 private:
  struct Deleted {
    std::optional<Found> found = {};
    bool is_unchanged = false;
    std::vector<std::string> children = {};
  };

  absl::Status InspectDeleted(const std::string& path, const Entry& delivered) {
    KEELSON_TRY_VALUE(found, directory_.Look(path));
    Deleted& deleted = deleted_[path] = {found, found && found->entry.HasContentOf(delivered)};
    if (deleted.is_unchanged && delivered.is_directory()) {
      KEELSON_TRY_VALUE(names, directory_.List(path));
      deleted.children = std::move(names);
    }
    return absl::OkStatus();
  }

  // Whether containers have changed anything below the directory.
  bool IsInUse(const std::string& path) const {
    const auto has_new_entry = [this](const std::string& parent, const auto& names) {
      return absl::c_any_of(names, [&](const std::string& name) {
        return !input_.delivered.contains(Join(parent, name));
      });
    };
    const auto names = directory_.List(path);
    if (!names.ok() || has_new_entry(path, *names)) return true;
    const std::string prefix = path + "/";
    for (auto at = deleted_.lower_bound(prefix);
         at != deleted_.end() && at->first.starts_with(prefix); ++at) {
      if (!at->second.is_unchanged || has_new_entry(at->first, at->second.children)) return true;
    }
    return false;
  }

  // A checkout that lacks a database's directory must not delete the database's unchanged files.
  bool IsSpared(const std::string& path) {
    const auto [known, is_new] = is_spared_.try_emplace(path, false);
    if (!is_new) return known->second;
    if (path != input_.subpath && IsSpared(ParentOf(path))) return known->second = true;
    if (HasFilesAt(input_.wanted, path)) return false;
    const Entry* const delivered = EntryAt(input_.delivered, path);
    const bool had_files = HasFilesAt(input_.delivered, path);
    const bool is_mounted = path == input_.subpath || input_.mounted.contains(path);
    known->second = is_mounted ? had_files || !input_.wanted.contains(path)
                               : had_files && delivered != nullptr && delivered->is_directory() &&
                                     IsInUse(path);
    if (known->second && had_files) merge_.spared.insert(path);
    return known->second;
  }

  void Delete(const std::string& path, const Deleted& deleted) {
    if (!deleted.found) {
      merge_.delivered.erase(path);
      return;
    }
    if (IsSpared(path)) return;
    const auto is_removed = [&](const std::string& name) {
      return removed_.contains(Join(path, name));
    };
    if (deleted.is_unchanged && absl::c_all_of(deleted.children, is_removed)) {
      merge_.changes.push_back({Change::Kind::kRemove, path, {}, deleted.found});
      merge_.delivered.erase(path);
      removed_.insert(path);
    } else if (!input_.wanted.contains(path)) {
      merge_.conflicts.insert(path);
    }
  }

  absl::StatusOr<bool> CanCreate(const std::string& path) const {
    if (path == input_.subpath || created_.contains(ParentOf(path))) return true;
    KEELSON_TRY_VALUE(parent, directory_.Stat(ParentOf(path)));
    return parent && parent->entry.is_directory();
  }

  absl::Status Update(const std::string& path, const Entry& wanted) {
    const Entry* const delivered = EntryAt(merge_.delivered, path);
    if (delivered != nullptr && delivered->Equals(wanted)) return absl::OkStatus();
    absl::StatusOr<std::optional<Found>> found = std::optional<Found>();
    if (!removed_.contains(path)) found = directory_.Look(path);
    if (!found.ok()) return found.status();
    if (input_.is_foreign && delivered == nullptr) {
      if (!*found || !(*found)->entry.HasContentOf(wanted)) merge_.conflicts.insert(path);
      merge_.delivered[path] = wanted;
      return absl::OkStatus();
    }
    if (*found) {
      UpdateExisting(path, wanted, delivered, **found);
      return absl::OkStatus();
    }
    KEELSON_TRY_VALUE(can_create, CanCreate(path));
    if (delivered != nullptr || !can_create || input_.fetched.contains(path)) {
      merge_.conflicts.insert(path);
      return absl::OkStatus();
    }
    merge_.changes.push_back({Change::Kind::kPut, path, wanted});
    merge_.delivered[path] = wanted;
    if (wanted.is_directory()) created_.insert(path);
    return absl::OkStatus();
  }

  // The content and the owner are merged separately, since many programs chown their files.
  void UpdateExisting(const std::string& path, const Entry& wanted, const Entry* delivered,
                      const Found& found) {
    const Entry& actual = found.entry;
    const bool edited = delivered == nullptr || !delivered->HasContentOf(wanted);
    const bool writes = edited && !actual.HasContentOf(wanted);
    if (actual.kind != wanted.kind ||
        (writes && (delivered == nullptr || !actual.HasContentOf(*delivered)))) {
      merge_.conflicts.insert(path);
      return;
    }
    const model::FileOwner& former = delivered != nullptr ? delivered->owner : kDefaultOwner;
    Entry entry = wanted;
    if (actual.owner != former) {
      entry.owner = actual.owner;
      if (delivered != nullptr && wanted.owner != former && wanted.owner != actual.owner)
        merge_.conflicts.insert(path);
    }
    if (writes || entry.owner != actual.owner) {
      merge_.changes.push_back(
          {writes ? Change::Kind::kPut : Change::Kind::kSetOwner, path, entry, found});
    }
    merge_.delivered[path] = wanted;
  }

  const MergeInput& input_;
  const Directory& directory_;
  Merge merge_;
  std::map<std::string, Deleted> deleted_;  // delivered paths that the user has deleted
  std::map<std::string, bool> is_spared_;
  std::set<std::string> removed_;
  std::set<std::string> created_;  // directories
};

}  // namespace

bool HasFilesAt(const Manifest& manifest, const std::string& path) {
  if (const Entry* const own = EntryAt(manifest, path); own != nullptr && !own->is_directory())
    return true;
  const std::string prefix = path.empty() ? "" : path + "/";
  for (auto at = manifest.lower_bound(prefix);
       at != manifest.end() && at->first.starts_with(prefix); ++at) {
    if (!at->second.is_directory() && !NameOf(at->first).starts_with('.')) return true;
  }
  return false;
}

absl::StatusOr<Merge> PlanMerge(const MergeInput& input, const Directory& directory) {
  return Merger(input, directory).Run();
}

}  // namespace keelson::content
