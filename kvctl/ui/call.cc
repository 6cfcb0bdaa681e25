#include "kvctl/ui/call.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"

namespace keelson::kvctl::ui {

absl::StatusOr<std::string> Call::Bytes(const char* name) const {
  const JsonValue* const value = arguments_.Find(name);
  std::string bytes;
  if (value != nullptr && value->is_text() && absl::Base64Unescape(value->text, &bytes))
    return bytes;
  return absl::InvalidArgumentError(absl::StrCat(name, " must be in base64"));
}

absl::StatusOr<int64_t> Call::Number(const char* name, int64_t min, int64_t max) const {
  const JsonValue* const value = arguments_.Find(name);
  int64_t number = 0;
  if (value != nullptr && absl::SimpleAtoi(value->text, &number) && number >= min && number <= max)
    return number;
  return absl::InvalidArgumentError(absl::StrCat(name, " must be a whole number from ", min,
                                                 max < INT64_MAX ? absl::StrCat(" to ", max) : ""));
}

absl::StatusOr<model::AppId> Call::App() const {
  if (auto app = model::AppId::Parse(arguments_.TextOf("app"))) return *app;
  return absl::InvalidArgumentError("the address does not name an application");
}

absl::StatusOr<std::vector<std::string>> Call::Texts(const char* name) const {
  const JsonValue* const list = arguments_.Find(name);
  if (list == nullptr || !list->is_array() ||
      !std::ranges::all_of(list->items, &JsonValue::is_text))
    return absl::InvalidArgumentError(absl::StrCat(name, " must be a list of strings"));
  std::vector<std::string> texts;
  texts.reserve(list->items.size());
  for (const JsonValue& item : list->items) texts.push_back(item.text);
  return texts;
}

absl::StatusOr<control::Context> Call::Reading() {
  KEELSON_TRY_VALUE(cached, backend_.snapshots.Get());
  if (!cached.freshness.linearizable) stale_ = cached.freshness;
  control::Context context = backend_.context;
  context.snapshot = std::move(cached.snapshot);
  return context;
}

absl::StatusOr<client::GetResult> Call::Get(const client::KeyRange& range,
                                            const client::GetOptions& options) {
  auto result = client().kv().Get(range, options, {.read = {.stale_ok = true}});
  if (result.ok() && !result->freshness.linearizable) stale_ = result->freshness;
  return result;
}

}  // namespace keelson::kvctl::ui
