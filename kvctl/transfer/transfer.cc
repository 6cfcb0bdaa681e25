#include "kvctl/transfer/transfer.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/json_items.h"
#include "base/try.h"
#include "client/keelson/detour.h"
#include "kvctl/cli/addresses.h"
#include "kvctl/cli/limits.h"
#include "kvctl/cli/password.h"
#include "kvctl/cli/settings.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::kvctl {
namespace {

// Below etcd's 1.5 MiB of a transaction.
constexpr size_t kMostBytes = 512 << 10;
constexpr int kAttempts = 4;
constexpr char kFormat[] = "keelson-export";

absl::StatusOr<std::string> Base64(const JsonValue& value) {
  std::string bytes;
  if (value.kind != JsonValue::Kind::kString || !absl::Base64Unescape(value.text, &bytes)) {
    return absl::InvalidArgumentError(absl::StrCat("\"", value.text, "\" is not base64"));
  }
  return bytes;
}

absl::StatusOr<int64_t> Number(const JsonValue& value, const char* name) {
  int64_t number = 0;
  // Gateways write 64-bit numbers as strings.
  if (absl::SimpleAtoi(value.text, &number)) return number;
  return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a whole number"));
}

absl::StatusOr<client::KeyValue> ToPair(const JsonValue& json) {
  const JsonValue* key = json.Find("key");
  if (key == nullptr) return absl::InvalidArgumentError("a pair has no \"key\"");
  client::KeyValue pair;
  KEELSON_TRY_VALUE(bytes, Base64(*key));
  if (bytes.empty()) return absl::InvalidArgumentError("a pair has an empty key");
  pair.key = std::move(bytes);
  if (const JsonValue* value = json.Find("value")) {
    KEELSON_TRY_VALUE(stored, Base64(*value));
    pair.value = std::move(stored);
  }
  if (const JsonValue* lease = json.Find("lease")) {
    KEELSON_TRY_VALUE(id, Number(*lease, "lease"));
    pair.lease = id;
  }
  return pair;
}

// Reads values and hands on what they hold.
class ExportReader {
 public:
  explicit ExportReader(absl::FunctionRef<absl::Status(client::KeyValue)> take) : take_(take) {}

  absl::Status Take(const JsonValue& json) {
    // Lines that a tool has joined.
    for (const JsonValue& item : json.items) {
      KEELSON_TRY(Take(item));
    }
    if (json.kind == JsonValue::Kind::kArray) return absl::OkStatus();
    if (const JsonValue* format = json.Find("format")) {
      KEELSON_TRY(TakeHeader(json, *format));
      if (json.Find("kvs") == nullptr) return absl::OkStatus();
    } else if (json.Find("kvs") == nullptr && json.Find("header") == nullptr) {
      return TakePair(json);
    }
    const JsonValue* pairs = json.Find("kvs");
    if (pairs == nullptr) return absl::OkStatus();
    for (const JsonValue& pair : pairs->items) {
      KEELSON_TRY(TakePair(pair));
    }
    return absl::OkStatus();
  }

  absl::Status TakePair(const JsonValue& json) {
    auto pair = ToPair(json);
    if (!pair.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat("pair ", taken_ + 1, ": ", pair.status().message()));
    }
    ++taken_;
    absl::Status status = take_(*std::move(pair));
    refused_ = !status.ok();
    return status;
  }

  // Whether the last failure was not the text's, but of who took a pair.
  bool refused() const { return refused_; }

  absl::Status End() const {
    if (expected_ < 0 || expected_ == taken_) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("the header announces ", expected_, " pairs, but there are ", taken_,
                     ": the file is cut off or was edited; remove the header to import it anyway"));
  }

 private:
  absl::Status TakeHeader(const JsonValue& json, const JsonValue& format) {
    const JsonValue* version = json.Find("version");
    const JsonValue* count = json.Find("count");
    if (format.text != kFormat || version == nullptr || version->text != "1") {
      return absl::InvalidArgumentError("this version cannot read the file as an export");
    }
    if (count == nullptr) return absl::OkStatus();
    KEELSON_TRY_VALUE(number, Number(*count, "count"));
    expected_ = number;
    return absl::OkStatus();
  }

  absl::FunctionRef<absl::Status(client::KeyValue)> take_;
  int64_t expected_ = -1;
  int64_t taken_ = 0;
  bool refused_ = false;
};

}  // namespace

std::vector<FlagSpec> KeyMapFlags() {
  return {{.name = "prefix",
           .kind = FlagSpec::Kind::kString,
           .value_name = "TEXT",
           .help = "only keys that begin with TEXT"},
          {.name = "dest-prefix",
           .kind = FlagSpec::Kind::kString,
           .value_name = "TEXT",
           .help = "replace --prefix by TEXT in the destination"},
          {.name = "no-dest-prefix",
           .help = "remove --prefix in the destination",
           .fallback = "false"}};
}

absl::StatusOr<KeyMap> ReadKeyMap(const ParsedFlags& flags) {
  const std::string& prefix = flags.String("prefix");
  const bool cut = flags.Bool("no-dest-prefix");
  if (cut && flags.Given("dest-prefix")) {
    return absl::InvalidArgumentError("--dest-prefix and --no-dest-prefix exclude each other");
  }
  if (flags.Given("dest-prefix")) {
    return KeyMap{.prefix = prefix, .new_prefix = flags.String("dest-prefix")};
  }
  return KeyMap{.prefix = prefix, .new_prefix = cut ? "" : prefix};
}

bool IsIdentityKey(const std::string& key) {
  return absl::StartsWith(key, cluster_keys::kAuthority) ||
         absl::StartsWith(key, cluster_keys::kIdentities) ||
         absl::StartsWith(key, cluster_keys::kRevoked);
}

absl::Status Putter::Put(const std::string& key, const std::string& value) {
  return Add(key, value.size(), client::Op::Put(key, value));
}

absl::Status Putter::Delete(const std::string& key) {
  return Add(key, 0, client::Op::Delete(client::KeyRange::Key(key)));
}

absl::Status Putter::Add(const std::string& key, size_t bytes, client::Op op) {
  if (IsIdentityKey(key)) {
    ++left_out_;
    return absl::OkStatus();
  }
  const bool there = std::find(keys_.begin(), keys_.end(), key) != keys_.end();
  const size_t size = key.size() + bytes;
  if (there || keys_.size() >= most_ops_ || (bytes_ > 0 && bytes_ + size > kMostBytes)) {
    KEELSON_TRY(Flush());
  }
  ops_.push_back(std::move(op));
  keys_.push_back(key);
  bytes_ += size;
  return absl::OkStatus();
}

absl::Status Putter::Commit(size_t first, size_t count) {
  client::Txn txn;
  for (size_t i = first; i < first + count; ++i) txn.Then(ops_[i]);
  absl::Status status;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    status = kv_.Commit(txn).status();
    const bool again =
        !status.ok() && (client::OutcomeOf(status) == client::Outcome::kUnknown ||
                         absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status));
    if (!again) break;
  }
  return status;
}

absl::Status Putter::Flush() {
  size_t at_once = ops_.size();
  for (size_t first = 0; first < ops_.size();) {
    const size_t count = std::min(at_once, ops_.size() - first);
    absl::Status status = Commit(first, count);
    if (count > 1 && (IsTooLarge(status) || HasTooManyOps(status))) {
      at_once = count / 2;
      if (HasTooManyOps(status)) most_ops_ = at_once;
      continue;
    }
    if (!status.ok()) return FromTargetCluster(status);
    first += count;
    done_ += static_cast<int64_t>(count);
  }
  ops_.clear();
  keys_.clear();
  bytes_ = 0;
  return absl::OkStatus();
}

std::string ToJson(const ExportHeader& header, bool open_document) {
  std::string json = JsonObject()
                         .Text("format", kFormat)
                         .Int("version", 1)
                         .Int("revision", header.revision)
                         .Int("count", header.count)
                         .Done();
  if (open_document) json.replace(json.size() - 1, 1, ",\"kvs\":[");
  return json;
}

std::string PairToJson(const client::KeyValue& pair) {
  return JsonObject()
      .Raw("key", JsonBase64(pair.key))
      .Raw("value", JsonBase64(pair.value))
      .Int("create_revision", pair.create_revision)
      .Int("mod_revision", pair.mod_revision)
      .Int("version", pair.version)
      .SomeInt("lease", pair.lease)
      .Done();
}

absl::Status ReadExport(std::string_view text,
                        absl::FunctionRef<absl::Status(client::KeyValue)> take) {
  ExportReader reader(take);
  const std::string_view whole = text;
  const auto at_line = [&whole](std::string_view rest, const absl::Status& status) {
    const std::string_view before = whole.substr(0, whole.size() - rest.size());
    const auto line = 1 + std::count(before.begin(), before.end(), '\n');
    return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", status.message()));
  };
  const auto next_value = [&text] {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    return text;
  };
  if (next_value().empty()) {
    return absl::InvalidArgumentError(
        "there is nothing to import: was it cut off? (an export without keys has a header)");
  }
  for (std::string_view value = text; !value.empty(); value = next_value()) {
    const auto json = TakeJsonItems(text, "kvs", [&reader](const JsonValue& item, bool is_pair) {
      return is_pair ? reader.TakePair(item) : reader.Take(item);
    });
    if (!json.ok()) return reader.refused() ? json.status() : at_line(text, json.status());
    const absl::Status status = reader.Take(*json);
    if (!status.ok()) return reader.refused() ? status : at_line(value, status);
  }
  return reader.End();
}

std::vector<FlagSpec> OtherClusterFlags(const std::string& prefix, const std::string& of) {
  std::vector<FlagSpec> flags;
  for (const char* name : {"cacert", "cert", "key"}) {
    flags.push_back({.name = prefix + name,
                     .kind = FlagSpec::Kind::kString,
                     .value_name = "FILE",
                     .help = absl::StrCat("as --", name, flags.empty() ? ", " + of : "")});
  }
  flags.push_back({.name = prefix + "user",
                   .kind = FlagSpec::Kind::kString,
                   .value_name = kUserValue,
                   .help = "as --user",
                   .secret = true});
  flags.push_back({.name = prefix + "password",
                   .kind = FlagSpec::Kind::kString,
                   .value_name = "PASSWORD",
                   .help = "as --password",
                   .secret = true});
  return flags;
}

absl::StatusOr<std::unique_ptr<client::Client>> ConnectTo(const Invocation& invocation,
                                                          const std::vector<std::string>& texts,
                                                          const std::string& prefix,
                                                          bool inherit_tls) {
  KEELSON_TRY_VALUE(endpoints, ReadEndpoints(texts));
  const ParsedFlags& flags = invocation.flags();
  KEELSON_TRY_VALUE(who,
                    CredentialsOf(flags, {.user = prefix + "user", .password = prefix + "password"},
                                  invocation.environment()));
  const bool has_tls = flags.Given(prefix + "cacert") || flags.Given(prefix + "cert");
  client::TlsOptions tls = TlsOf(flags, inherit_tls && !has_tls ? "" : prefix);
  // Behind this cluster's SSH connection, the same addresses may belong to other machines.
  client::ExemptFromDetour(endpoints, invocation.endpoints());
  return client::Client::Create({.endpoints = std::move(endpoints),
                                 .timeout = flags.Duration("command-timeout"),
                                 .dial_timeout = flags.Duration("dial-timeout"),
                                 .tls = std::move(tls),
                                 .user = who.user,
                                 .password = who.password});
}

}  // namespace keelson::kvctl
