#include "tests/rights/rights.h"

#include "tests/rights/question.h"

namespace keelson::rights {
namespace {

using google::protobuf::Message;
// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using authpb::Permission;

template <typename Request>
const Request* As(const Message& request) {
  return dynamic_cast<const Request*>(&request);
}

bool SameKeys(const Permission& permission, const std::string& key, const std::string& range_end) {
  return permission.key() == key && permission.range_end() == range_end;
}

}  // namespace

std::string Describe(const Lacks& lacks) {
  static const auto& names =
      *new std::map<Lack, std::string>{{Lack::kName, "a name"},
                                       {Lack::kRoot, "the role root"},
                                       {Lack::kKeys, "keys"},
                                       {Lack::kNestedKeys, "keys of a nested transaction"},
                                       {Lack::kPreviousPair, "the pair that a put replaces"},
                                       {Lack::kLeaseOfPut, "keys of the lease of a put"},
                                       {Lack::kLeaseKeys, "keys of a lease"}};
  std::string text;
  for (const Lack lack : lacks) text += (text.empty() ? "" : ", ") + names.at(lack);
  return text;
}

bool NamesNoKeys(const Message& request) {
  const auto& reflection = *request.GetReflection();
  const auto* const key = request.GetDescriptor()->FindFieldByName("key");
  const auto* const end = request.GetDescriptor()->FindFieldByName("range_end");
  if (key != nullptr && end != nullptr) {
    const std::string range_end = reflection.GetString(request, end);
    const bool bounded = !range_end.empty() && range_end != std::string(1, '\0');
    if (bounded && range_end <= reflection.GetString(request, key)) return true;
  }
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  reflection.ListFields(request, &fields);
  for (const auto* const field : fields) {
    if (field->cpp_type() != google::protobuf::FieldDescriptor::CPPTYPE_MESSAGE) continue;
    const int count = field->is_repeated() ? reflection.FieldSize(request, field) : 1;
    for (int i = 0; i < count; ++i) {
      const Message& part = field->is_repeated() ? reflection.GetRepeatedMessage(request, field, i)
                                                 : reflection.GetMessage(request, field);
      if (NamesNoKeys(part)) return true;
    }
  }
  return false;
}

Lacks Rights::LacksOf(const std::string& user, const Message& request,
                      const AskAttached& ask_attached) const {
  if (!enabled_) return {};
  const auto found = users_.find(user);
  const User* const known = found == users_.end() ? nullptr : &found->second;
  Question question(user, known, ask_attached);
  if (known == nullptr) return question.Ask(request);
  for (const std::string& role : known->roles) {
    const auto held = roles_.find(role);
    if (held == roles_.end()) continue;  // root needs no role of that name
    for (const Permission& permission : held->second) question.Allow(permission);
  }
  return question.Ask(request);
}

void Rights::Take(const Message& request) {
  if (As<AuthEnableRequest>(request) != nullptr) enabled_ = true;
  if (As<AuthDisableRequest>(request) != nullptr) enabled_ = false;
  if (const auto* add = As<AuthUserAddRequest>(request)) users_[add->name()] = {};
  if (const auto* gone = As<AuthUserDeleteRequest>(request)) users_.erase(gone->name());
  if (const auto* grant = As<AuthUserGrantRoleRequest>(request)) {
    users_[grant->user()].roles.insert(grant->role());
  }
  if (const auto* revoke = As<AuthUserRevokeRoleRequest>(request)) {
    users_[revoke->name()].roles.erase(revoke->role());
  }
  if (const auto* add = As<AuthRoleAddRequest>(request)) roles_[add->name()] = {};
  if (const auto* gone = As<AuthRoleDeleteRequest>(request)) {
    roles_.erase(gone->role());
    for (auto& [name, user] : users_) user.roles.erase(gone->role());
  }
  if (const auto* grant = As<AuthRoleGrantPermissionRequest>(request)) {
    Permissions& permissions = roles_[grant->name()];
    const Permission& given = grant->perm();
    std::erase_if(permissions, [&](const Permission& permission) {
      return SameKeys(permission, given.key(), given.range_end());
    });
    permissions.push_back(given);
  }
  if (const auto* revoke = As<AuthRoleRevokePermissionRequest>(request)) {
    std::erase_if(roles_[revoke->role()], [&](const Permission& permission) {
      return SameKeys(permission, revoke->key(), revoke->range_end());
    });
  }
}

}  // namespace keelson::rights
