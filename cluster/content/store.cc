#include "cluster/content/store.h"

#include <sys/stat.h>

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/content/apply.h"
#include "cluster/content/state.h"
#include "cluster/model/codec.h"

namespace keelson::content {

namespace fs = std::filesystem;

void Describe(model::Fields<Store::State>& field) {
  field("delivered", &Store::State::delivered);
  field("known", &Store::State::known);
  field("mounts", &Store::State::mounts);
  field("history", &Store::State::history);
  field("fetched", &Store::State::fetched);
}

namespace {

std::string MountKey(const Delivery& delivery) {
  return absl::StrCat(delivery.service, "/", delivery.content.subpath);
}

bool HasReceived(const Store::State& state, const Delivery& delivery) {
  const auto last = state.mounts.find(MountKey(delivery));
  return last != state.mounts.end() && last->second == delivery.content.manifest;
}

absl::Status Validate(const Delivery& delivery) {
  const model::DataContent& content = delivery.content;
  if (IsInnerPath(content.subpath) && (!content.manifest || IsDigest(*content.manifest)))
    return absl::OkStatus();
  return absl::InvalidArgumentError("a mount of " + delivery.volume + " is malformed");
}

absl::StatusOr<Merge> PlanDelivery(const Store::State& state, const Manifest& wanted,
                                   const model::DataContent& content, const Directory& volume) {
  KEELSON_TRY_VALUE(delivered, ReadManifest(state.delivered));
  if (!content.manifest) return Merge{.delivered = delivered};
  MergeInput input{delivered, wanted, content.subpath};
  for (const auto& [key, manifest] : state.mounts)
    input.mounted.insert(key.substr(key.find('/') + 1));
  for (const std::string& escaped : state.fetched) {
    if (std::string path; absl::CUnescape(escaped, &path)) input.fetched.insert(std::move(path));
  }
  input.is_foreign = absl::c_none_of(state.known, [&content](const std::string& known) {
    return Contains(known.substr(1), content.subpath);
  });
  return PlanMerge(input, volume);
}

Outcome OutcomeOf(const Merge& merge, const Blobs& blobs, const std::string& subpath) {
  Outcome outcome{.missing = MissingBlobs(merge.changes, blobs),
                  .changes = static_cast<int64_t>(merge.changes.size())};
  const auto relative = [&subpath](const std::string& path) {
    return subpath.empty() ? path : path.substr(std::min(subpath.size() + 1, path.size()));
  };
  for (const std::string& path : merge.conflicts) outcome.conflicts.push_back(relative(path));
  for (const std::string& path : merge.spared) outcome.spared.push_back(relative(path));
  for (const std::string& path : merge.copies) outcome.copies.push_back(relative(path));
  return outcome;
}

void NoteDelivery(const Delivery& delivery, const Merge& merge, Store::State& state) {
  constexpr size_t kKeptPerMount = 10;
  const std::optional<std::string>& manifest = delivery.content.manifest;
  state.delivered = ToText(merge.delivered);
  state.mounts[MountKey(delivery)] = manifest.value_or("");
  if (!manifest) return;
  std::erase_if(state.fetched, [&merge](const std::string& escaped) {
    std::string path;
    return absl::CUnescape(escaped, &path) && merge.delivered.contains(path);
  });
  state.known.insert("/" + delivery.content.subpath);
  std::erase(state.history, *manifest);
  state.history.push_back(*manifest);
  if (state.history.size() > kKeptPerMount * state.mounts.size())
    state.history.erase(state.history.begin());
}

bool IsLarge(const Manifest& manifest) {
  uint64_t size = 0;
  for (const auto& [path, entry] : manifest) size += entry.size;
  return size > Store::kLargestKept;
}

}  // namespace

bool IsVolumeName(const std::string& name) {
  return !name.empty() && IsInnerPath(name) && name.find('/') == std::string::npos;
}

absl::StatusOr<Manifest> ReadWanted(const Blobs& blobs, const std::string& digest,
                                    const std::string& subpath) {
  blobs.Claim(digest);
  const auto text = blobs.ReadWhole(digest);
  auto manifest = text.ok() ? ReadManifest(*text) : text.status();
  if (!manifest.ok() || subpath.empty()) return manifest;
  Manifest wanted;
  for (auto& [path, entry] : *manifest) wanted[Join(subpath, path)] = std::move(entry);
  return wanted;
}

std::string Store::VolumePath(const std::string& volume) const {
  return absl::StrCat(directory_, "/data/", volume);
}

std::optional<std::string> Store::MirroredPath(const std::string& volume) const {
  std::error_code error;
  const std::string target = fs::read_symlink(VolumePath(volume), error);
  if (!target.starts_with(directory_ + "/mirrored/")) return std::nullopt;
  return ParentOf(target);
}

std::string Store::StatePath(const std::string& volume) const {
  if (const auto mirrored = MirroredPath(volume)) return *mirrored + "/delivered";
  return absl::StrCat(directory_, "/content/", volume, "/delivered");
}

Blobs Store::BlobsOf(const std::string& volume) const {
  KEELSON_CHECK(IsVolumeName(volume), "a name is validated where it enters the program");
  return Blobs(absl::StrCat(directory_, "/content/", volume, "/blobs"));
}

std::mutex& Store::MutexOf(const std::string& volume) {
  KEELSON_CHECK(IsVolumeName(volume), "a name is validated where it enters the program");
  const std::lock_guard lock(mutex_);
  return volume_mutexes_[volume];
}

absl::StatusOr<Store::State> Store::Load(const std::string& volume) const {
  struct stat facts {};
  if (lstat(VolumePath(volume).c_str(), &facts) != 0) {
    if (errno != ENOENT) return SystemError(VolumePath(volume));
    return State{.known = {"/"}};
  }
  const auto text = ReadFileContent(StatePath(volume));
  if (absl::IsNotFound(text.status()) && MirroredPath(volume)) {
    std::error_code error;
    if (fs::is_empty(VolumePath(volume), error)) return State{.known = {"/"}};
    if (error) return absl::FailedPreconditionError("the mirror of " + volume + " is not mounted");
  }
  if (absl::IsNotFound(text.status())) return State();
  return text.ok() ? model::DecodeText<State>(*text) : text.status();
}

absl::Status Store::Save(const std::string& volume, const State& state) const {
  const std::string path = StatePath(volume);
  KEELSON_TRY(CreatePrivateDirectory(ParentOf(path)));
  return WriteFileAtomically(path, model::EncodeText(state), {.temporary_suffix = ".next"});
}

// The state comes first: a directory without one counts as filled by its user.
absl::Status Store::Prepare(const Delivery& delivery, const State& state) const {
  std::error_code error;
  if (MirroredPath(delivery.volume)) {
    KEELSON_TRY(Save(delivery.volume, state));
  } else if (!fs::exists(VolumePath(delivery.volume), error)) {
    KEELSON_TRY(Save(delivery.volume, state));
    fs::create_directories(directory_ + "/data", error);
    KEELSON_TRY(MakeDirectories(Directory(directory_ + "/data"), delivery.volume));
  }
  return MakeDirectories(Directory(VolumePath(delivery.volume)),
                         ParentOf(delivery.content.subpath));
}

absl::StatusOr<Outcome> Store::Run(const Delivery& delivery, Mode mode, Keep keep) {
  KEELSON_TRY(Validate(delivery));
  const std::lock_guard lock(MutexOf(delivery.volume));
  const model::DataContent& content = delivery.content;
  const Directory volume(VolumePath(delivery.volume));
  const Blobs blobs = BlobsOf(delivery.volume);
  KEELSON_TRY_VALUE(state, Load(delivery.volume));
  const bool received = HasReceived(state, delivery);
  std::error_code error;
  const bool is_in_place =
      fs::is_symlink(VolumePath(delivery.volume), error) && !MirroredPath(delivery.volume);
  if (is_in_place || (received && mode == Mode::kDeliver)) return Outcome();
  absl::StatusOr<Manifest> wanted = Manifest();
  if (content.manifest) wanted = ReadWanted(blobs, *content.manifest, content.subpath);
  if (absl::IsNotFound(wanted.status())) return Outcome{.missing = {*content.manifest}};
  KEELSON_TRY_VALUE(merge,
                    wanted.ok() ? PlanDelivery(state, *wanted, content, volume) : wanted.status());
  Outcome outcome = OutcomeOf(merge, blobs, content.subpath);
  if (state.mounts.contains(MountKey(delivery))) outcome.last = state.mounts[MountKey(delivery)];
  const bool applies = mode == Mode::kDeliver || (received && outcome.changes > 0);
  if (!applies || mode == Mode::kPreview || !outcome.missing.empty()) return outcome;
  const ApplyOptions options{.mounted = content.subpath,
                             .consumes_blobs = keep == Keep::kIfSmall && IsLarge(*wanted)};
  absl::Status status = Prepare(delivery, state);
  if (status.ok()) status = ApplyChanges(merge.changes, volume, blobs, options);
  if (!status.ok()) return status;
  NoteDelivery(delivery, merge, state);
  if (status = Save(delivery.volume, state); !status.ok()) return status;
  return outcome;
}

absl::StatusOr<Outcome> Store::Offer(const Delivery& delivery) {
  return Run(delivery, Mode::kOffer, Keep::kAlways);
}

absl::StatusOr<Outcome> Store::Preview(const Delivery& delivery) {
  return Run(delivery, Mode::kPreview, Keep::kAlways);
}

absl::StatusOr<Outcome> Store::Deliver(const Delivery& delivery, Keep keep) {
  auto outcome = Run(delivery, Mode::kDeliver, keep);
  if (!outcome.ok() || !outcome->missing.empty()) return outcome;
  const std::lock_guard lock(MutexOf(delivery.volume));
  const absl::Status mountable =
      PrepareMountSource(Directory(VolumePath(delivery.volume)), delivery.content);
  if (mountable.ok()) return outcome;
  return absl::Status(mountable.code(), absl::StrCat(delivery.volume, ": ", mountable.message()));
}

absl::StatusOr<Outcome> Store::Stage(const Delivery& delivery) const {
  KEELSON_TRY(Validate(delivery));
  if (!delivery.content.manifest) return Outcome();
  const Blobs blobs = BlobsOf(delivery.volume);
  const auto wanted = ReadWanted(blobs, *delivery.content.manifest, "");
  if (absl::IsNotFound(wanted.status())) return Outcome{.missing = {*delivery.content.manifest}};
  if (!wanted.ok()) return wanted.status();
  Merge merge;
  for (const auto& [path, entry] : *wanted) merge.changes.push_back({.path = path, .entry = entry});
  return OutcomeOf(merge, blobs, "");
}

absl::Status Store::MakeMountPoint(const std::string& volume, const std::string& path,
                                   Entry::Kind kind) {
  if (!IsInnerPath(path)) return absl::InvalidArgumentError(path + " is outside of " + volume);
  const std::lock_guard lock(MutexOf(volume));
  const Directory root(VolumePath(volume));
  const auto found = root.Stat(path);
  if (!found.ok() || *found) return found.status();
  if (kind == Entry::Kind::kDirectory) return MakeDirectories(root, path);
  KEELSON_TRY(MakeDirectories(root, ParentOf(path)));
  return root.Put(path, {.kind = kind, .owner = {.mode = 0644}}, std::nullopt,
                  [](const Sink&) { return absl::OkStatus(); });
}

absl::Status Store::AssumeDelivered(const std::string& volume, const std::string& manifest) {
  if (const auto valid = ReadManifest(manifest); !valid.ok()) return valid.status();
  const std::lock_guard lock(MutexOf(volume));
  const auto state = Load(volume);
  if (!state.ok() || !state->known.empty()) return state.status();
  return Save(volume, {.delivered = manifest, .known = {"/"}, .fetched = state->fetched});
}

absl::Status Store::Create(const std::string& volume, const std::optional<std::string>& in_place) {
  const std::lock_guard lock(MutexOf(volume));
  const std::string path = VolumePath(volume);
  std::error_code error;
  if (fs::exists(fs::symlink_status(path, error))) {
    if (!in_place || fs::read_symlink(path, error) == *in_place) return absl::OkStatus();
    return absl::AlreadyExistsError(absl::StrCat("the host has an earlier copy of ", volume,
                                                 "; remove it with `kvctl volume rm`"));
  }
  fs::remove(StatePath(volume), error);
  fs::create_directories(directory_ + "/data", error);
  const Directory data(directory_ + "/data");
  if (!in_place) return MakeDirectories(data, volume);
  const absl::Status linked =
      data.Put(volume, {.kind = Entry::Kind::kLink, .value = *in_place}, std::nullopt, nullptr);
  return linked.ok() ? data.Sync("") : linked;
}

}  // namespace keelson::content
