// A compose file that is being made from the files of other tools.
#pragma once

#include <string>
#include <vector>

#include "base/json_value.h"

namespace keelson::kvctl {

struct Conversion {
  JsonValue file = JsonValue::Object({{"services", JsonValue::Object()}});
  std::vector<std::string> notes = {};  // Each names something that was not carried over.

  // The reference is valid until the next service or top-level key is added.
  JsonValue& Service(const std::string& name);
  // `where` is "FILE:LINE".
  void Note(const std::string& where, const std::string& text);

  // Declares the volumes and networks that services use, turns names of containers into names of
  // services, and drops references to services that do not exist.
  void Complete();
};

// Returns the mapping at `key`, which is added if it is missing.
JsonValue& MappingAt(JsonValue& parent, const std::string& key);
// Adds the text to the list at `key`, unless the list has it.
void AddToList(JsonValue& parent, const std::string& key, const std::string& text);

}  // namespace keelson::kvctl
