#include "cluster/setup/protocols.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "base/text_file.h"
#include "base/try.h"
#include "base/yaml.h"

namespace keelson::setup {
namespace {

std::string SettingText(const YamlNode& value) {
  if (!value.is_list()) return value.is_null() ? "" : value.text;
  return absl::StrJoin(value.items, ",",
                       [](std::string* text, const YamlNode& item) { text->append(item.text); });
}

bool SuitsEveryMachine(const std::string& url) {
  constexpr const char* kHosts[] = {"//0.0.0.0:", "//[::]:", "//[::1]:", "//127.", "//localhost:"};
  return std::ranges::any_of(kHosts,
                             [&](const char* host) { return absl::StrContains(url, host); });
}

std::string MovedUrls(const std::string& urls, const std::string& from, const std::string& to,
                      std::vector<std::string>& omitted) {
  const std::string old_host = absl::StrCat("//", from, ":"),
                    new_host = absl::StrCat("//", to, ":");
  std::vector<std::string> given = absl::StrSplit(urls, ','), moved;
  for (std::string& url : given) {
    const bool suits =
        absl::StrReplaceAll({{old_host, new_host}}, &url) > 0 || SuitsEveryMachine(url);
    (suits ? moved : omitted).push_back(url);
  }
  return absl::StrJoin(moved, ",");
}

}  // namespace

absl::StatusOr<ProtocolSettings> ProtocolSettingsFrom(const std::string& config,
                                                      const std::string& from,
                                                      const std::string& to) {
  KEELSON_TRY_VALUE(text, TextOfFile(config));
  KEELSON_TRY_VALUE(documents, ReadYaml(text));
  ProtocolSettings settings;
  if (documents.empty()) return settings;
  for (const auto& [key, node] : documents.front().members) {
    std::string value = SettingText(node);
    if (value.empty() || !IsProtocolSetting(key)) continue;
    if (key == "listen-zookeeper-urls") value = MovedUrls(value, from, to, settings.omitted_urls);
    if (key == "zookeeper-jaas-file") {
      settings.jaas_file = value;
    } else {
      absl::StrAppend(&settings.lines, "\n", key, ": ", keelson::ToJson(JsonValue::Text(value)));
    }
  }
  return settings;
}

}  // namespace keelson::setup
