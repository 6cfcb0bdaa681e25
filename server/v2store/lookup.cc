#include "server/v2store/lookup.h"

#include <string>

#include "base/try.h"
#include "server/v2store/errors.h"
#include "server/v2store/keys.h"

namespace keelson::server::v2 {

std::optional<v1::V2Node> DecodeRecord(std::string_view value) {
  v1::V2Node record;
  if (!record.ParseFromArray(value.data(), static_cast<int>(value.size()))) return std::nullopt;
  return record;
}

v1::V2Node FileOf(const storage::KeyValueRef& pair) {
  v1::V2Node file;
  file.set_key(std::string(pair.key));
  file.set_value(std::string(pair.value));
  file.set_created_index(pair.create_revision);
  file.set_modified_index(pair.mod_revision);
  return file;
}

void AddRecordToFile(const v1::V2Node& record, v1::V2Node* file) {
  if (record.dir() || record.modified_index() != file->modified_index()) return;
  file->set_created_index(record.created_index());
  file->set_expiration_ms(record.expiration_ms());
}

v1::V2Node ImpliedDirectory(std::string_view path, const storage::KeyValueRef& first_key) {
  v1::V2Node directory;
  directory.set_key(std::string(path));
  directory.set_dir(true);
  directory.set_created_index(first_key.create_revision);
  directory.set_modified_index(first_key.create_revision);
  return directory;
}

absl::StatusOr<std::optional<v1::V2Node>> FindNode(const KeyReader& reader, std::string_view path) {
  if (path == "/") return ImpliedDirectory(path, {});
  KEELSON_TRY_VALUE(pair, reader.get(path));
  KEELSON_TRY_VALUE(stored, reader.get(RecordKey(path)));
  std::optional<v1::V2Node> record = stored != nullptr ? DecodeRecord(stored->value) : std::nullopt;
  if (pair != nullptr) {
    v1::V2Node file = FileOf(*pair);
    if (record) AddRecordToFile(*record, &file);
    return file;
  }
  if (record && record->dir()) {
    record->set_key(std::string(path));
    return record;
  }
  KEELSON_TRY_VALUE(first, reader.first_below(Below(path)));
  if (first == nullptr) return std::nullopt;
  return ImpliedDirectory(path, *first);
}

absl::StatusOr<v1::V2Error> ExplainMissing(const KeyReader& reader, std::string_view path) {
  for (size_t end = path.find('/', 1); end != path.npos; end = path.find('/', end + 1)) {
    const std::string_view parent = path.substr(0, end);
    KEELSON_TRY_VALUE(node, FindNode(reader, parent));
    if (!node) return MakeError(ErrorCode::kKeyNotFound, parent);
    if (!node->dir()) return MakeError(ErrorCode::kNotADirectory, parent);
  }
  return MakeError(ErrorCode::kKeyNotFound, path);
}

bool MayUse(const Judge& judge, Use use, std::string_view path, const v1::V2Node* node) {
  const auto may = [&](const storage::KeyRange& range) {
    return judge.MayRead(range).ok() && (use == Use::kRead || judge.MayWrite(range).ok());
  };
  const bool may_be_file = node == nullptr || !node->dir();
  const bool may_be_directory = node == nullptr || node->dir();
  return (may_be_file && may(storage::KeyRange::Single(path))) ||
         (may_be_directory && may(storage::KeyRange::Prefix(Below(path))));
}

}  // namespace keelson::server::v2
