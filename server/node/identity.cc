#include "server/node/identity.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/sha1.h"
#include "base/view.h"
#include "proto/keelson/node.pb.h"
#include "raft/config_codec.h"
#include "server/node/log_directory.h"
#include "storage/wal/log_owner.h"

namespace keelson::server {
namespace {

constexpr uint32_t kNewestFormat = 2;
constexpr size_t kMaxIdentityBytes = 1 << 20;

// The first eight bytes of a SHA-1, as etcd takes them.
uint64_t IdOf(std::string_view text) {
  const auto id = GetBig<uint64_t>(Sha1(text).data());
  return id == 0 ? 1 : id;
}

std::string IdentityPath(const std::string& data_dir) {
  return storage::JoinPath(storage::JoinPath(data_dir, "member"), "identity");
}

std::string Encode(const Identity& identity) {
  v1::Identity message;
  message.set_format(identity.format);
  message.set_cluster_id(identity.cluster_id);
  message.set_member_id(identity.member.value());
  message.set_incarnation(identity.incarnation);
  message.set_name(identity.name);
  message.set_forced(identity.forced);
  message.set_initial_cluster_token(identity.token);
  if (identity.log) {
    v1::LogTie& log = *message.mutable_log();
    log.set_directory(identity.log->wal_dir);
    log.set_group(identity.log->group);
    log.set_store_generation(identity.log->store_generation);
    log.set_alone(identity.log->alone);
  }
  if (!identity.initial_configuration.members.empty()) {
    message.set_initial_configuration(raft::EncodeConfiguration(identity.initial_configuration));
  }
  const std::string body = message.SerializeAsString();
  std::string bytes;
  AppendLittle(Crc32c(body), &bytes);
  return bytes + body;
}

absl::StatusOr<Identity> Decode(std::string_view bytes, const std::string& path) {
  const auto damaged = [&path](std::string_view why) {
    return absl::DataLossError(
        absl::StrCat(path, ": ", ToAbsl(why),
                     "; put an intact copy of this file back, or move the directory aside and "
                     "replace the member (kvctl member replace)"));
  };
  uint32_t crc = 0;
  if (!TakeLittle(&bytes, &crc)) return damaged("too short");
  if (crc != Crc32c(bytes)) return damaged("its checksum is wrong");
  v1::Identity message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return damaged("it can't be decoded");
  }
  if (message.format() == 0 || message.format() > kNewestFormat) {
    return absl::FailedPreconditionError(absl::StrCat(path, ": format ", message.format(),
                                                      ", this version reads up to ", kNewestFormat,
                                                      "; start a newer version"));
  }
  Identity identity;
  identity.format = message.format();
  identity.cluster_id = message.cluster_id();
  identity.member = raft::NodeId(message.member_id());
  identity.incarnation = message.incarnation();
  identity.name = message.name();
  identity.forced = message.forced();
  identity.token = message.initial_cluster_token();
  if (message.has_log()) {
    const v1::LogTie& log = message.log();
    identity.log = LogTie{log.directory(), log.group(), log.store_generation(), log.alone()};
  }
  if (!message.initial_configuration().empty()) {
    auto configuration = raft::DecodeConfiguration(message.initial_configuration());
    if (!configuration.ok()) return configuration.status();
    identity.initial_configuration = *std::move(configuration);
  }
  return identity;
}

// The identity is the first thing that is written. So where there is none there must be no log and
// no store: a member that begins anew on top of them would look as if all data were lost.
absl::Status CheckFresh(storage::FileSystem& fs, const NodeOptions& options) {
  const std::string member_dir = storage::JoinPath(options.data_dir, "member");
  for (const char* name : {"snap", "wal", "db"}) {
    const std::string dir = storage::JoinPath(member_dir, name);
    const auto exists = fs.Exists(dir);
    if (!exists.ok()) return exists.status();
    if (!*exists) continue;
    auto files = fs.List(dir);
    if (!files.ok()) return files.status();
    // Of a start that ended before it could write the identity.
    std::erase_if(*files, storage::IsLogOwnerFile);
    if (files->empty()) continue;
    if (std::string_view(name) == "snap") {
      return absl::FailedPreconditionError(absl::StrCat(
          "--data-dir ", options.data_dir,
          " holds data of etcd; bring it over into an empty directory: kvd snapshot restore ",
          storage::JoinPath(options.data_dir, "member/snap/db"),
          " --skip-hash-check --data-dir NEW"));
    }
    return absl::FailedPreconditionError(
        absl::StrCat(IdentityPath(options.data_dir), " is missing, but ", dir,
                     " is not empty; put the file back, or move the directory aside and "
                     "replace the member (kvctl member replace)"));
  }
  return absl::OkStatus();
}

absl::StatusOr<Identity> MakeIdentity(const NodeOptions& options, const Random& random) {
  if (options.force_new_cluster) {
    return absl::FailedPreconditionError(absl::StrCat("--force-new-cluster: --data-dir ",
                                                      options.data_dir,
                                                      " is empty; name the directory of the member "
                                                      "that has the data, or leave the flag out"));
  }
  if (!options.first_start_error.ok()) return options.first_start_error;
  const auto self = options.initial_cluster.find(options.name);
  if (self == options.initial_cluster.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--initial-cluster doesn't name this member: no \"", options.name,
                     "\" among its names; add it, or set --name to one of them"));
  }
  Identity identity;
  identity.format = options.initial_cluster_existing ? 1 : kNewestFormat;
  identity.token = options.initial_cluster_token;
  identity.log = LogTie{options.wal_dir, 0, 0};
  if (!options.initial_cluster_existing) {
    identity.cluster_id = ClusterIdOf(options.initial_cluster, options.initial_cluster_token);
    if (!options.restored_from.empty()) {
      identity.cluster_id = IdOf(absl::StrCat(identity.cluster_id, " ", options.restored_from));
    }
    identity.member = MemberIdOf(self->second, options.initial_cluster_token);
  } else if (options.joined) {
    identity.cluster_id = options.joined->cluster_id;
    identity.member = options.joined->member;
  } else {
    return absl::FailedPreconditionError(absl::StrCat(
        "--data-dir ", options.data_dir,
        " is empty, and no member of the running cluster has provided this member's id"));
  }
  do identity.incarnation = random();
  while (identity.incarnation == 0);
  identity.name = options.name;
  if (!options.initial_cluster_existing) {
    identity.initial_configuration =
        InitialConfiguration(options.initial_cluster, options.initial_cluster_token);
  }
  return identity;
}

}  // namespace

raft::NodeId MemberIdOf(std::vector<std::string> peer_urls, std::string_view token) {
  std::sort(peer_urls.begin(), peer_urls.end());
  return raft::NodeId(IdOf(absl::StrCat(absl::StrJoin(peer_urls, ""), ToAbsl(token))));
}

uint64_t ClusterIdOf(const std::map<std::string, std::vector<std::string>>& initial_cluster,
                     std::string_view token) {
  std::vector<uint64_t> ids;
  for (const auto& [name, urls] : initial_cluster) ids.push_back(MemberIdOf(urls, token).value());
  std::sort(ids.begin(), ids.end());
  std::string bytes;
  for (const uint64_t id : ids) AppendBig(id, &bytes);
  return IdOf(bytes);
}

raft::Configuration InitialConfiguration(
    const std::map<std::string, std::vector<std::string>>& initial_cluster,
    std::string_view token) {
  raft::Configuration configuration;
  for (const auto& [name, urls] : initial_cluster) {
    const raft::NodeId id = MemberIdOf(urls, token);
    configuration.voters.insert(id);
    configuration.members[id] = raft::MemberInfo{0, name, urls, {}};
  }
  return configuration;
}

absl::StatusOr<bool> HasIdentity(storage::FileSystem& fs, const NodeOptions& options) {
  return fs.Exists(IdentityPath(options.data_dir));
}

absl::Status SaveIdentity(storage::FileSystem& fs, const std::string& data_dir,
                          const Identity& identity) {
  return storage::WriteFileDurably(fs, IdentityPath(data_dir), Encode(identity));
}

absl::Status CheckNotRestoring(storage::FileSystem& fs, const NodeOptions& options) {
  const std::string staging = storage::JoinPath(options.data_dir, kRestoreStaging);
  // An unusable directory gets a better message when it is opened.
  if (!fs.Exists(staging).value_or(false) || HasIdentity(fs, options).value_or(true))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the restore into --data-dir ", options.data_dir,
                   " has not finished; run `kvd snapshot restore` again, or delete ", staging,
                   " to start without data"));
}

absl::StatusOr<Identity> OpenIdentity(storage::FileSystem& fs, const NodeOptions& options,
                                      const Random& random) {
  const std::string path = IdentityPath(options.data_dir);
  const auto exists = fs.Exists(path);
  if (!exists.ok()) return exists.status();
  if (*exists) {
    const auto bytes = storage::ReadFile(fs, path, kMaxIdentityBytes);
    if (!bytes.ok()) return bytes.status();
    return Decode(*bytes, path);
  }
  if (auto status = CheckFresh(fs, options); !status.ok()) return status;
  auto identity = MakeIdentity(options, random);
  if (!identity.ok()) return identity.status();
  const std::string member_dir = storage::JoinPath(options.data_dir, "member");
  if (auto status = storage::CreateDirectoriesDurably(fs, member_dir); !status.ok()) return status;
  // In this order: an identity without its log's directory would have lost it.
  if (auto status = ClaimLogDirectory(fs, options, *identity); !status.ok()) return status;
  if (auto status = SaveIdentity(fs, options.data_dir, *identity); !status.ok()) return status;
  return identity;
}

}  // namespace keelson::server
