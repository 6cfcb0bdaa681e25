#include "cluster/agent/files/images.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/logins.h"

namespace keelson::agent {

Images::Images(const Parts& parts, Options options)
    : parts_(parts),
      options_(std::move(options)),
      file_(parts.loop, parts.workers, parts.disk,
            {.path = options_.path,
             .encode = [this] { return ToJson(records_); },
             .failed =
                 [this](const absl::Status& error) {
                   options_.log.Warn("can't save the image records; unused images may stay", error);
                 }}) {
  const auto text = file_.Read();
  auto records = text.ok() ? ReadImageRecords(*text) : text.status();
  if (records.ok()) {
    records_ = *std::move(records);
    for (const auto& [name, record] : records_) {
      if (record.owned && record.id.empty()) suspects_.insert(name);
    }
  } else if (!absl::IsNotFound(records.status())) {
    options_.log.Warn("can't read the image records; unused images may stay", records.status());
  }
}

client::Future<std::string> Images::Fetch(ImageRequest request) {
  auto& waiting = waiting_[{request.name, request.pull.login}];
  auto result = waiting.emplace_back(parts_.loop).GetFuture();
  if (waiting.size() == 1) scope_.Spawn(RunTransfer(std::move(request)));
  return result;
}

Background Images::RunTransfer(ImageRequest request) {
  KEELSON_AWAIT_RESULT(result, FindOrReplace(request));
  if (engine::IsDamagedLayer(result.status()) && ReportDamage(request.name)) {
    KEELSON_AWAIT_RESULT(replaced, FindOrReplace(request));
    result = std::move(replaced);
  }
  const auto waiting = waiting_.extract({request.name, request.pull.login});
  KEELSON_CHECK(!waiting.empty(), "a transfer has at least one request");
  for (const client::Promise<std::string>& promise : waiting.mapped()) promise.Set(result);
}

client::Future<std::optional<std::string>> Images::FindHere(ImageRequest request) {
  KEELSON_AWAIT_RESULT(named, parts_.link.Run(engine::InspectImage(request.name)));
  if (named.ok()) {
    // An image without a record belongs to the operator.
    if (!records_.contains(request.name)) co_return std::optional(request.name);
    const bool keeps_mark = suspects_.contains(request.name) && named->id != request.name;
    Record(request, keeps_mark ? "" : named->id, records_[request.name].owned);
    co_return std::optional(request.name);
  }
  if (!absl::IsNotFound(named.status())) co_return named.status();
  const std::optional<std::string> id = IdOf(request.name);
  if (!id) co_return id;
  const bool owned = records_[request.name].owned;
  KEELSON_AWAIT_RESULT(copy, parts_.link.Run(engine::InspectImage(*id)));
  if (absl::IsNotFound(copy.status())) co_return std::optional<std::string>();
  if (!copy.ok()) co_return copy.status();
  Record(request, *id, owned);
  co_return id;
}

// Yields the names or ids under which the engine may have the image. Yields none if neither the
// registry nor a host could deliver the image again.
client::Future<std::set<std::string>> Images::ReplaceableNames(ImageRequest request) {
  std::set<std::string> names;
  KEELSON_AWAIT_RESULT(pulled, Pull(request));
  if (pulled.ok()) names.insert(*pulled);
  KEELSON_AWAIT_RESULT(copies, options_.find_copies(request.name));
  if (!copies.ok()) co_return std::move(names);
  for (const ImageCopy& copy : *copies) {
    KEELSON_AWAIT_RESULT(here, parts_.link.Run(engine::InspectImage(copy.id)));
    // An image with a tag may belong to the operator.
    if (here.ok() ? here->tags.empty() : engine::IsDamagedLayer(here.status()))
      names.insert(copy.id);
  }
  co_return std::move(names);
}

// The engine reuses the layers of an interrupted transfer, and only the removal of a complete image
// discards them. It refuses that removal if a container uses the image. Yields false if the image
// stays, because it belongs to the operator or nothing could deliver it again.
client::Future<bool> Images::DiscardLayers(ImageRequest request) {
  KEELSON_AWAIT_RESULT(found, FindOrDownload(request));
  if (!found.ok() && !engine::IsDamagedLayer(found.status())) co_return found.status();
  if (found.ok() && !records_.contains(request.name)) co_return false;
  KEELSON_AWAIT_VALUE(removable, ReplaceableNames(request));
  for (const std::string& name : removable) {
    KEELSON_AWAIT_RESULT(removed, parts_.link.Run(engine::RemoveImage(name)));
    if (!removed.ok() && !engine::IsEngineError(removed.status())) co_return removed.status();
    if (removed.ok()) Forget(request.name);
  }
  co_return !removable.empty();
}

// Suspect images may share a layer, which the engine keeps until the last of them is removed.
// So all are removed before any is fetched again. Requested ones go first, with their logins.
Background Images::DiscardSuspects() {
  std::set<std::string> tried;
  std::set<std::string> discarded;
  std::vector<absl::StatusOr<bool>> results;  // of the replacements, which may grow meanwhile
  const auto is_left = [&](const std::string& name) {
    return !discarded.empty() && records_.contains(name) && !tried.contains(name);
  };
  while (results.size() < replacements_.size() || std::ranges::any_of(suspects_, is_left)) {
    const bool is_requested = results.size() < replacements_.size();
    const ImageRequest request =
        is_requested ? replacements_[results.size()].request
                     : ImageRequest{.name = *std::ranges::find_if(suspects_, is_left)};
    if (discarded.contains(request.name)) {
      results.emplace_back(true);
      continue;
    }
    tried.insert(request.name);
    KEELSON_AWAIT_RESULT(result, DiscardLayers(request));
    if (result.value_or(false)) discarded.insert(request.name);
    if (is_requested) results.push_back(std::move(result));
  }
  for (const std::string& name : discarded) suspects_.erase(name);
  const std::vector<Replacement> waiting = std::exchange(replacements_, {});
  for (size_t index = 0; index < waiting.size(); ++index)
    waiting[index].discarded.Set(results[index]);
}

client::Future<std::string> Images::FindOrReplace(ImageRequest request) {
  if (suspects_.contains(request.name)) {
    replacements_.push_back({request, client::Promise<bool>(parts_.loop)});
    auto discarded = replacements_.back().discarded.GetFuture();
    if (replacements_.size() == 1) scope_.Spawn(DiscardSuspects());
    KEELSON_AWAIT_OK(std::move(discarded));
  }
  KEELSON_AWAIT_RESULT(found, FindOrDownload(request));
  co_return found;
}

client::Future<std::string> Images::FindOrDownload(ImageRequest request) {
  KEELSON_AWAIT_VALUE(here, FindHere(request));
  if (here) co_return *here;
  // Recorded first, so that the next agent owns the image if this one ends during the pull.
  Record(request, "", /*owned=*/true);
  KEELSON_AWAIT(file_.Flush());
  KEELSON_AWAIT_RESULT(pulled, Pull(request));
  if (pulled.ok()) {
    if (options_.flush) KEELSON_AWAIT(options_.flush());
    KEELSON_AWAIT_VALUE(image, parts_.link.Run(engine::InspectImage(*pulled)));
    Record(request, image.id, /*owned=*/true);
    co_return pulled;
  }
  if (absl::IsUnavailable(pulled.status())) co_return pulled.status();
  KEELSON_AWAIT_RESULT(copied, CopyFromPeer(request));
  if (copied.ok()) co_return copied;
  // The operator may now give a tag to an image of their own.
  const bool has_digest = !engine::ReadImageName(request.name).digest.empty();
  const bool is_pinned = has_digest || engine::IsImageId(request.name);
  if (!is_pinned || !suspects_.contains(request.name)) Forget(request.name);
  co_return absl::UnknownError(absl::StrCat("can't get the image ", request.name, ": ",
                                            pulled.status().message(), "; ",
                                            copied.status().message()));
}

// Yields the name under which the engine has the image.
client::Future<std::string> Images::Pull(ImageRequest request) {
  if (engine::IsImageId(request.name)) co_return absl::NotFoundError("it is in no registry");
  if (request.pull.login.empty()) {
    const auto read = [directory = options_.logins, name = request.name] {
      return engine::LoginFor(directory, name);
    };
    KEELSON_AWAIT_RESULT(login, parts_.workers.Run(read));
    // Most images need no login, so an unreadable one does not prevent the attempt.
    request.pull.login = login.value_or("");
  }
  KEELSON_AWAIT_RESULT(
      pulled, parts_.link.Run(engine::PullImage(request.name, request.pull, request.progress)));
  if (pulled.ok()) co_return request.name;
  if (!absl::IsUnimplemented(pulled.status())) co_return pulled.status();
  // The engine does not know the compression of a layer.
  KEELSON_AWAIT_RESULT(id, options_.pull_decompressed(request));
  if (id.ok() || absl::IsUnavailable(id.status())) co_return id;
  co_return absl::UnknownError(
      absl::StrCat(pulled.status().message(), "; ", id.status().message()));
}

client::Future<std::string> Images::CopyFromPeer(ImageRequest request) {
  KEELSON_AWAIT_VALUE(copies, options_.find_copies(request.name));
  // The engine may have the same image under another name.
  for (const ImageCopy& copy : copies) {
    KEELSON_AWAIT_RESULT(here, parts_.link.Run(engine::InspectImage(copy.id)));
    if (!here.ok()) continue;
    const bool owned = std::any_of(records_.begin(), records_.end(), [&copy](const auto& entry) {
      return entry.second.id == copy.id && entry.second.owned;
    });
    Record(request, copy.id, owned);
    co_return copy.id;
  }
  absl::Status error = absl::NotFoundError("no other host has it");
  for (const ImageCopy& copy : copies) {
    KEELSON_AWAIT_RESULT(loaded, options_.load_copy(copy, request.progress));
    if (loaded.ok()) {
      if (options_.flush) KEELSON_AWAIT(options_.flush());
      Record(request, *loaded, /*owned=*/true);
      co_return loaded;
    }
    error = loaded.status();
  }
  co_return error;
}

void Images::RecordUpload(const std::string& id, bool owned, absl::Duration keep) {
  Record({.name = id, .keep = keep}, id, records_.contains(id) ? records_[id].owned : owned);
}

bool Images::ReportDamage(const std::string& name) {
  const auto found = records_.find(name);
  if (found == records_.end() || !found->second.owned || suspects_.contains(name)) return false;
  // No replacement helps while another image or a container keeps the damaged layer, and each one
  // counts against the registry's rate limit.
  constexpr int kMostReplacements = 3;
  if (replacements_of_[name] == kMostReplacements) return false;
  ++replacements_of_[name];
  suspects_.insert(name);
  return true;
}

std::optional<std::string> Images::IdOf(const std::string& name) const {
  const auto found = records_.find(name);
  if (found == records_.end() || found->second.id.empty()) return std::nullopt;
  return found->second.id;
}

client::Future<Done> Images::Sweep(std::set<std::string> needed) {
  std::vector<std::string> expired;
  for (auto& [name, record] : records_) {
    if (needed.contains(name)) {
      // From now on the image goes as soon as no application refers to it.
      record.kept_until = 0;
    } else if (record.kept_until <= options_.now()) {
      expired.push_back(name);
    }
  }
  for (const std::string& name : expired) KEELSON_AWAIT_OK(Remove(name));
  co_return Done();
}

// Yields the name or id that the engine is to remove, or nothing if the image must stay.
client::Future<std::optional<std::string>> Images::RemovalTarget(std::string name,
                                                                 ImageRecord record) {
  std::optional<std::string> target;
  KEELSON_AWAIT_RESULT(named, parts_.link.Run(engine::InspectImage(name)));
  if (engine::IsDamagedLayer(named.status())) {
    if (record.owned) target = name;
  } else if (!named.ok() && !absl::IsNotFound(named.status())) {
    co_return named.status();
  } else if (named.ok() && !engine::IsImageId(name)) {
    // If the name now means another image, the operator has tagged that one.
    if (record.owned && (record.id.empty() || record.id == named->id)) target = name;
  } else if (record.owned && !record.id.empty()) {
    const bool shared = std::any_of(records_.begin(), records_.end(), [&](const auto& other) {
      return other.first != name && other.second.id == record.id;
    });
    KEELSON_AWAIT_RESULT(image, parts_.link.Run(engine::InspectImage(record.id)));
    if (image.ok() && !shared && image->tags.empty() && image->digests.empty()) target = record.id;
  }
  co_return target;
}

client::Future<Done> Images::Remove(std::string name) {
  // A failed transfer may have dropped the record since the sweep began.
  if (!records_.contains(name)) co_return Done();
  const ImageRecord record = records_.at(name);
  KEELSON_AWAIT_VALUE(target, RemovalTarget(name, record));
  const bool requested_since =
      !records_.contains(name) || records_.at(name).kept_until != record.kept_until;
  if (requested_since) co_return Done();
  if (target) {
    KEELSON_AWAIT_RESULT(removed, parts_.link.Run(engine::RemoveImage(*target)));
    // A container uses the image. The next sweep tries again.
    if (absl::IsAlreadyExists(removed.status())) co_return Done();
    if (!removed.ok() && !engine::IsEngineError(removed.status())) co_return removed;
  }
  Forget(name);
  replacements_of_.erase(name);
  co_return Done();
}

void Images::Record(const ImageRequest& request, const std::string& id, bool owned) {
  ImageRecord& record = records_[request.name];
  record.id = id;
  record.owned = owned;
  record.kept_until = options_.now() + absl::ToInt64Milliseconds(request.keep);
  file_.MarkChanged();
}

void Images::Forget(const std::string& name) {
  records_.erase(name);
  file_.MarkChanged();
}

}  // namespace keelson::agent
