#include "kvctl/access/access_text.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::KeyRange;
using client::Permission;
using client::Right;

bool IsOpen(const KeyRange& range) { return range.end() == std::string(1, '\0'); }

std::string Interval(const KeyRange& range) {
  if (IsOpen(range)) return absl::StrCat("[", range.begin(), ", <open ended>");
  return absl::StrCat("[", range.begin(), ", ", range.end(), ")");
}

std::string RangeLine(const KeyRange& range) {
  if (range.is_single_key()) return absl::StrCat("\t", range.begin(), "\n");
  const bool prefix = !range.begin().empty() && client::PrefixEnd(range.begin()) == range.end();
  return absl::StrCat("\t", Interval(range),
                      prefix ? absl::StrCat(" (prefix ", range.begin(), ")") : "", "\n");
}

// The ranges of those that give `right`.
std::string RangeLines(const std::vector<Permission>& permissions, Right right) {
  std::string lines;
  for (const Permission& one : permissions) {
    if (one.right == right || one.right == Right::kReadWrite) lines += RangeLine(one.range);
  }
  return lines;
}

}  // namespace

ExitCode ShowChange(const Invocation& invocation,
                    const absl::StatusOr<client::AccessChange>& change, const std::string& line) {
  if (!change.ok()) return invocation.Report(change.status());
  invocation.writer().Show({.plain = line + "\n",
                            .json = JsonObject().Raw("header", HeaderJson(change->header)).Done()});
  return kOk;
}

Answer NamesAnswer(const client::AccessNames& names, const std::string& what) {
  Answer answer{.columns = {absl::AsciiStrToUpper(what.substr(0, what.size() - 1))}};
  JsonArray array;
  for (const std::string& name : names.names) {
    absl::StrAppend(&answer.plain, name, "\n");
    answer.rows.push_back({name});
    array.Raw(JsonString(name));
  }
  JsonObject object;
  object.Raw("header", HeaderJson(names.header));
  if (!array.empty()) object.Raw(what, array.Done());
  answer.json = object.Done();
  return answer;
}

std::string RoleLines(const std::string& role, const std::vector<Permission>& permissions) {
  // Its users may do everything, whatever it says.
  const bool everything = role == "root" && permissions.empty();
  const std::string all = everything ? "\t[, <open ended>\n" : "";
  return absl::StrCat("Role ", role, "\nKV Read:\n", all, RangeLines(permissions, Right::kRead),
                      "KV Write:\n", all, RangeLines(permissions, Right::kWrite));
}

std::string PermissionsJson(const std::vector<Permission>& permissions) {
  JsonArray array;
  for (const Permission& one : permissions) {
    array.Raw(JsonObject()
                  .SomeInt("permType", static_cast<int>(one.right))
                  .SomeBytes("key", one.range.begin())
                  .SomeBytes("range_end", one.range.end())
                  .Done());
  }
  return array.Done();
}

Answer RoleAnswer(const std::string& role, const client::RoleResult& result,
                  const ConfinedApps& confined) {
  Answer answer{.plain = RoleLines(role, result.permissions),
                .columns = {"ROLE", "RIGHT", "FROM KEY", "TO BEFORE"}};
  for (const Permission& one : result.permissions) {
    const std::string end =
        one.range.is_single_key() ? "(this key only)" : Escaped(one.range.end());
    answer.rows.push_back({role, client::RightName(one.right), Escaped(one.range.begin()),
                           IsOpen(one.range) ? "(no end)" : end});
  }
  JsonObject object;
  object.Raw("header", HeaderJson(result.header));
  if (!result.permissions.empty()) object.Raw("perm", PermissionsJson(result.permissions));
  if (!confined.empty()) answer.plain += "Confined:\n";
  JsonArray apps;
  for (const auto& [app, allow] : confined) {
    const std::string note =
        allow.empty() ? "(no exceptions)" : "(allows " + Escaped(absl::StrJoin(allow, ", ")) + ")";
    absl::StrAppend(&answer.plain, "\t", app, " ", note, "\n");
    answer.rows.push_back({role, "confined", app, note});
    JsonArray exceptions;
    for (const std::string& one : allow) exceptions.Raw(JsonString(one));
    apps.Raw(JsonObject().Text("app", app).Raw("allow", exceptions.Done()).Done());
  }
  if (!confined.empty()) object.Raw("confined", apps.Done());
  answer.json = object.Done();
  return answer;
}

std::string RevokedRange(const KeyRange& range) {
  return range.is_single_key() ? absl::StrCat("key ", range.begin())
                               : absl::StrCat("range ", Interval(range));
}

}  // namespace keelson::kvctl
