// Generates the JSON schema of Keelson's own keys from the table of keys.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/json_indent.h"
#include "cluster/compose/keys.h"
#include "tests/client/golden.h"

namespace keelson::compose {
namespace {

JsonValue OfTypes(const std::vector<std::string>& types) {
  return JsonValue::Object(
      {{"type", types.size() == 1 ? JsonValue::Text(types[0]) : JsonValue::Texts(types)}});
}

JsonValue AnyOf(std::vector<JsonValue> forms) {
  if (forms.size() == 1) return forms[0];
  return JsonValue::Object({{"anyOf", JsonValue::Array(std::move(forms))}});
}

JsonValue With(JsonValue schema, const char* name, JsonValue value) {
  schema.Set(name, std::move(value));
  return schema;
}

// A variable may stand for each scalar.
JsonValue ScalarSchema(const Key& key, Form form) {
  const auto matching = [](JsonValue schema, const std::string& texts) {
    return With(std::move(schema), "pattern", JsonValue::Text("\\$|^(" + texts + ")$"));
  };
  if (*key.choices != '\0') {
    const std::vector<std::string> choices = absl::StrSplit(key.choices, '|');
    return AnyOf({JsonValue::Object({{"enum", JsonValue::Texts(choices)}}),
                  matching(OfTypes({"string"}), key.choices)});
  }
  if (form == Form::kSwitch)
    return matching(OfTypes({"boolean", "string"}), "true|false|yes|no|on|off");
  if (form == Form::kSize) return OfTypes({"string", "integer"});
  if (form != Form::kInteger) return OfTypes({"string"});
  JsonValue schema = matching(OfTypes({"integer", "string"}), "[0-9]+");
  if (!key.range) return schema;
  schema.Set("minimum", JsonValue::Int(key.range->first));
  return With(schema, "maximum", JsonValue::Int(key.range->second));
}

JsonValue SchemaOf(const Key& key);

JsonValue StructuredSchema(const Key& key) {
  std::vector<JsonValue> forms;
  if (key.brief) forms.push_back(ScalarSchema(key, *key.brief));
  JsonValue fields = JsonValue::Object();
  for (const Key& field : key.fields) fields.Set(field.name, SchemaOf(field));
  if (!fields.members.empty()) {
    forms.push_back(With(With(OfTypes({"object"}), "properties", fields), "additionalProperties",
                         JsonValue::Bool(false)));
  }
  if (key.repeats) forms.push_back(With(OfTypes({"array"}), "items", AnyOf(forms)));
  return AnyOf(forms);
}

JsonValue ValueSchema(const Key& key) {
  const JsonValue scalar = OfTypes({"string", "number", "boolean"});
  switch (key.form) {
    case Form::kAny:
      return StructuredSchema(key);
    case Form::kNamed:
      return With(OfTypes({"object"}), "additionalProperties", StructuredSchema(key));
    case Form::kTexts:
    case Form::kWords:
      return With(OfTypes({"string", "array"}), "items", scalar);
    case Form::kPairs:
      return With(OfTypes({"object"}), "additionalProperties", scalar);
    default:
      return ScalarSchema(key, key.form);
  }
}

JsonValue SchemaOf(const Key& key) {
  JsonValue schema = ValueSchema(key);
  if (*key.help != '\0')
    schema.members.insert(schema.members.begin(), {"description", JsonValue::Text(key.help)});
  return schema;
}

JsonValue ExtensionSchemas(const Key& map) {
  JsonValue schemas = JsonValue::Object();
  for (const Key& key : map.keys) {
    if (!absl::StartsWith(key.name, "x-")) continue;
    EXPECT_TRUE(key.judge != nullptr || *key.help != '\0') << key.name << " needs a help text";
    schemas.Set(key.name, key.judge != nullptr ? JsonValue::Bool(false) : SchemaOf(key));
  }
  return schemas;
}

TEST(SchemaTest, TheShippedSchemaDescribesEachExtension) {
  JsonValue properties = ExtensionSchemas(FileKey());
  for (const Key& section : FileKey().keys) {
    const JsonValue own = ExtensionSchemas(section);
    if (own.members.empty()) continue;
    const JsonValue entry = JsonValue::Object({{"properties", own}});
    properties.Set(section.name, JsonValue::Object({{"additionalProperties", entry}}));
  }
  const JsonValue schema =
      JsonValue::Object({{"$schema", JsonValue::Text("http://json-schema.org/draft-07/schema#")},
                         {"title", JsonValue::Text("Keelson's extensions of compose files")},
                         {"properties", properties}});
  keelson::testing::ExpectGolden("docs/reference/extensions.schema.json",
                                 ToIndentedJson(schema) + "\n");
}

}  // namespace
}  // namespace keelson::compose
