#include "server/v3/target_secrets.h"

#include "absl/strings/escaping.h"
#include "base/hmac.h"
#include "base/json_value.h"
#include "base/sealed_text.h"
#include "proto/keelson/backup_targets.h"
#include "proto/keelson/cluster_keys.h"
#include "server/node/node.h"
#include "server/tls/cluster_authority.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {
namespace {

JsonValue SealedFieldOf(std::string_view record, const char* field) {
  const auto json = ParseJson(record);
  const JsonValue* const sealed = json.ok() ? json->Find(field) : nullptr;
  return sealed != nullptr ? *sealed : JsonValue::Object();
}

bool RecordGrants(std::string_view record, const std::string& role, const std::string& name) {
  if (record.find(name) == std::string_view::npos) return false;
  const auto has = [&](const char* field) {
    return SealedFieldOf(record, field).TextOf("name").starts_with(name);
  };
  const bool is_admin = role == kAdminRole;
  const bool manages = is_admin || role == kManagerRole;
  return ((manages || role == kHostRole) && has("for_hosts")) || (manages && has("for_managers")) ||
         (is_admin && has("for_admins"));
}

}  // namespace

bool IsTargetSecretFor(const std::string& role, const std::string& name,
                       const storage::ReadView& view) {
  bool found = false;
  for (const char* prefix :
       {backup_targets::kTargets, backup_targets::kTests, cluster_keys::kIssuers,
        cluster_keys::kWebhooks, cluster_keys::kCertificates, cluster_keys::kRoutes}) {
    const auto cursor = view.Range(storage::KeyRange::Prefix(prefix));
    while (cursor.ok() && !found && !(*cursor)->done()) {
      const absl::Status status = (*cursor)->Visit({}, [&](const storage::KeyValueRef& pair) {
        found = found || RecordGrants(pair.value, role, name);
      });
      if (!status.ok()) break;
    }
  }
  return found;
}

std::optional<std::string> KeyForRecovery(const std::string& target, const std::string& name,
                                          const SecretKeys& keys, const storage::ReadView& view) {
  const auto record = view.Get(backup_targets::kTargets + target);
  if (!record.ok() || *record == nullptr) return std::nullopt;
  const JsonValue sealed = SealedFieldOf((*record)->value, "for_admins");
  const auto outer = keys.KeyOf(sealed.TextOf("name"));
  const auto key = keys.KeyOf(name);
  std::string content;
  if (!outer || !key || !absl::Base64Unescape(sealed.TextOf("content"), &content)) {
    return std::nullopt;
  }
  const auto recovery_key = OpenText(*outer, content);
  if (!recovery_key) return std::nullopt;
  return SealText(HmacSha256(*recovery_key, backup_targets::kKeyLabel + name), *key);
}

Right RightWithTargets(Node& node, const CallContext& context, Right usual) {
  if (usual != Right::kRoot || context.method != "/etcdserverpb.Maintenance/Snapshot" ||
      context.certificate == nullptr || context.certificate->role != kManagerRole ||
      node.OutOfService() || node.Detached()) {
    return usual;
  }
  const auto targets = node.View()->Count(storage::KeyRange::Prefix(backup_targets::kTargets));
  return targets.value_or(0) > 0 ? Right::kUser : usual;
}

}  // namespace keelson::server
