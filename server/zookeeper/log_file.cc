#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/zookeeper/files.h"

namespace keelson::server::zookeeper {
namespace {

// The upper half of a zxid counts leaders, and the lower half counts each leader's changes from 1.
// An ensemble that was formed from a single server can also go on with 0 as its first count.
bool Follows(int64_t zxid, int64_t before) {
  return zxid - 1 == before || (zxid >> 32 > before >> 32 && (zxid & UINT32_MAX) <= 1);
}

absl::Status ReplayRecord(std::string_view record, ImportedTree* tree) {
  JuteReader in(record);
  LogHeader header{.session = in.Long()};
  in.Int();  // the client's xid
  header.zxid = in.Long();
  header.time_ms = in.Long();
  const auto opcode = static_cast<OpCode>(in.Int());
  tree->logged_zxid = header.zxid;
  if (in.ok() && header.zxid <= tree->zxid) return absl::OkStatus();
  if (in.ok() && !Follows(header.zxid, tree->zxid)) {
    return absl::DataLossError(absl::StrCat("the changes between zxid 0x", absl::Hex(tree->zxid),
                                            " and 0x", absl::Hex(header.zxid),
                                            " are missing; a log file is absent or damaged"));
  }
  if (in.ok()) tree->Replay(header, opcode, in);
  if (!in.ok()) {
    return absl::DataLossError(
        absl::StrCat("the change after zxid 0x", absl::Hex(tree->zxid), " cannot be read"));
  }
  tree->zxid = header.zxid;
  return absl::OkStatus();
}

bool IsAllZeros(std::string_view bytes) { return bytes.find_first_not_of('\0') == bytes.npos; }

// Returns nothing if the record is incomplete or its checksum is wrong.
std::optional<std::string_view> ReadRecord(JuteReader& in) {
  const int64_t checksum = in.Long();
  const std::string_view record = in.String();
  if (in.Bytes(1) != "B" || record.empty() || checksum != Adler32(record)) return std::nullopt;
  return record;
}

// Whether `bytes` can be a record that a crash cut off. Files are allocated ahead and end in zeros.
// A damaged length looks the same, but then an intact record follows somewhere.
bool IsTornEnd(std::string_view bytes) {
  JuteReader in(bytes);
  in.Long();
  in.String();
  if (!IsAllZeros(in.rest())) return false;
  for (size_t mark = bytes.find('B'); mark != bytes.npos; mark = bytes.find('B', mark + 1)) {
    JuteReader next(bytes.substr(mark + 1));
    if (ReadRecord(next)) return false;
  }
  return true;
}

}  // namespace

absl::Status ReplayLog(std::string_view bytes, ImportedTree* tree) {
  // ZooKeeper can crash after it has created a file and before it has written the header.
  if (IsAllZeros(bytes)) return absl::OkStatus();
  JuteReader in(bytes);
  if (in.Bytes(4) != "ZKLG" || in.Int() != 2)
    return absl::DataLossError("it is not a log of format 2");
  in.Long();
  while (true) {
    const size_t offset = bytes.size() - in.rest().size();
    const std::optional<std::string_view> record = ReadRecord(in);
    if (!record && IsTornEnd(bytes.substr(offset))) {
      tree->has_torn_log = !IsAllZeros(bytes.substr(offset));
      return absl::OkStatus();
    }
    if (!record)
      return absl::DataLossError(absl::StrCat("the record at byte ", offset, " is damaged"));
    KEELSON_TRY(ReplayRecord(*record, tree));
  }
}

}  // namespace keelson::server::zookeeper
