#include "cluster/net/process/watchdog.h"

#include <utility>

#include "base/json_value.h"

namespace keelson::net {

std::string ToText(const GuardFile& file) {
  JsonValue all = JsonValue::Object();
  for (const auto& [allocation, one] : file.all) {
    all.Set(allocation, JsonValue::Object({{"seat", JsonValue::Text(one.slot)},
                                           {"container", JsonValue::Text(one.container)},
                                           {"until", JsonValue::Int(one.until)}}));
  }
  return ToJson(
      JsonValue::Object({{"lease", JsonValue::Int(file.lease)}, {"guarded", std::move(all)}}));
}

GuardFile ReadGuardFile(std::string_view text) {
  GuardFile file;
  const auto json = ParseJson(std::string(text));
  if (!json.ok()) return file;
  file.lease = json->IntOf("lease");
  for (const auto& [allocation, one] : json->MembersOf("guarded")) {
    file.all[allocation] = {.slot = one.TextOf("seat"),
                            .container = one.TextOf("container"),
                            .until = one.IntOf("until")};
  }
  return file;
}

std::vector<std::string> Overdue(const GuardFile& file, int64_t now) {
  std::vector<std::string> overdue;
  for (const auto& [allocation, one] : file.all) {
    if (!one.container.empty() && one.until <= now) overdue.push_back(one.container);
  }
  return overdue;
}

}  // namespace keelson::net
