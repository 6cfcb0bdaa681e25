#include "server/kvd/inspect_command.h"

#include <cstdio>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/flag_reader.h"
#include "base/json.h"
#include "base/logger.h"
#include "server/node/inspect.h"
#include "storage/fs/posix_fs.h"

namespace keelson::server {
namespace {

constexpr char kUsage[] =
    R"(usage: kvd inspect DIR [-o table|json]

Describes the data directory of a stopped member (DIR is its --data-dir): its owner, the members of
the cluster, the end of the log, and the number of keys. The whole log is read and verified. Nothing
is changed. The member with the newest data has the highest term, and then the highest index, in the
line "last".

example:
  kvd inspect /var/lib/keelson/data
)";

std::string KindOf(const Inspection& found, raft::NodeId id) {
  return found.members.IsLearner(id) ? "learner" : "voter";
}

uint64_t LastTermOf(const Inspection& found) {
  return found.log.index.terms().At(found.log.index.last()).value();
}

std::string JsonOf(const std::vector<std::string>& texts) {
  JsonArray array;
  for (const std::string& text : texts) array.Raw(JsonString(text));
  return array.Done();
}

std::string JsonOf(const Inspection& found) {
  JsonArray members;
  for (const auto& [id, info] : found.members.members) {
    members.Raw(JsonObject()
                    .Text("id", Hex(id.value()))
                    .Text("name", info.name)
                    .Text("kind", KindOf(found, id))
                    .Raw("peerURLs", JsonOf(info.peer_urls))
                    .Done());
  }
  const raft::Index base = found.log.index.terms().base().index;
  return JsonObject()
      .Text("clusterId", Hex(found.identity.cluster_id))
      .Text("memberId", Hex(found.identity.member.value()))
      .Text("name", found.identity.name)
      .Raw("members", members.Done())
      .Int("revision", found.state.revision)
      .Int("keys", found.state.keys)
      .Raw("log", JsonObject()
                      .Text("dir", found.log_dir)
                      .Uint("firstIndex", base.Next().value())
                      .Uint("lastIndex", found.log.index.last().value())
                      .Uint("lastTerm", LastTermOf(found))
                      .Uint("commitIndex", found.commit.value())
                      .Uint("term", found.log.hard.term.value())
                      .Uint("bytes", found.log.bytes)
                      .Bool("tornTail", found.log.cut_torn_tail)
                      .Raw("notes", JsonOf(found.notes))
                      .Done())
      .Raw("store", JsonObject()
                        .Text("dir", found.store_dir)
                        .Uint("appliedIndex", found.store.applied.index.value())
                        .Int("revision", found.store.revision)
                        .Int("compactRevision", found.store.compact_revision)
                        .Int("keys", found.store.keys)
                        .Done())
      .Done();
}

void Line(const char* title, const std::string& text) {
  std::printf("%-10s %s\n", title, text.c_str());
}

void PrintTable(const Inspection& found) {
  Line("member", absl::StrCat(found.identity.name, " (", Hex(found.identity.member.value()),
                              ") of cluster ", Hex(found.identity.cluster_id)));
  const char* title = "members";
  for (const auto& [id, info] : found.members.members) {
    Line(title, absl::StrCat(info.name.empty() ? "(not started)" : info.name, " (", Hex(id.value()),
                             "), ", KindOf(found, id), ", ", absl::StrJoin(info.peer_urls, ",")));
    title = "";
  }
  const raft::Index base = found.log.index.terms().base().index;
  const raft::Index last = found.log.index.last();
  Line("log", found.log_dir);
  Line("", last > base ? absl::StrCat("entries ", base.Next().value(), " to ", last.value(),
                                      ", committed to ", found.commit.value(), ", term ",
                                      found.log.hard.term.value())
                       : absl::StrCat("no entry behind ", base.value()));
  if (found.log.cut_torn_tail) Line("", "the last write was torn and does not count");
  for (const std::string& note : found.notes) Line("", note);
  Line("last", absl::StrCat("term ", LastTermOf(found), ", index ", last.value()));
  Line("store", found.store_dir);
  std::string state = absl::StrCat(found.state.keys, " keys at revision ", found.state.revision);
  if (found.state.compact_revision > 0) {
    absl::StrAppend(&state, ", compacted to ", found.state.compact_revision);
  }
  const raft::Index applied = found.state.applied.index;
  if (last > applied) {
    absl::StrAppend(&state, "; entries ", applied.Next().value(), " to ", last.value(),
                    " of the log may hold further writes");
  }
  Line("", state);
}

}  // namespace

int RunInspectCommand(const std::vector<std::string>& arguments) {
  constexpr int kFailed = 1;
  constexpr int kMisused = 2;
  std::string dir;
  std::string format = "table";
  bool good = true;
  for (FlagReader reader(arguments); reader.Next();) {
    const std::string& word = reader.word();
    if (word == "--help" || word == "-h") {
      std::fputs(kUsage, stdout);
      return 0;
    }
    if (reader.is_flag() && !reader.is_long() && reader.name() == "o") {
      format = reader.TakeValue().value_or("");
    } else if (dir.empty() && !word.empty() && word[0] != '-') {
      dir = word;
    } else {
      good = false;
    }
  }
  if (!good || dir.empty() || (format != "table" && format != "json")) {
    std::fputs(kUsage, stderr);
    return kMisused;
  }
  storage::PosixFileSystem fs;
  const auto found = Inspect(fs, dir);
  if (!found.ok()) {
    std::fprintf(stderr, "kvd: %s\n", std::string(found.status().message()).c_str());
    return kFailed;
  }
  if (format == "json") {
    std::printf("%s\n", JsonOf(*found).c_str());
  } else {
    PrintTable(*found);
  }
  return 0;
}

}  // namespace keelson::server
