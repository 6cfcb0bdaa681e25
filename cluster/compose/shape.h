// Gives a compose file its canonical form, by the table of keys.
#pragma once

#include <string>

#include "cluster/compose/findings.h"
#include "cluster/compose/keys.h"

namespace keelson::compose {

// Tags by which a file says what becomes of an earlier one's value: it goes, or is replaced whole.
inline constexpr char kReset[] = "!reset";
inline constexpr char kOverride[] = "!override";

// Whether the variables of a file have been replaced. A value with a variable keeps its form.
enum class Expressions { kResolved, kKept };

// Short forms become long ones, numbers and switches that are written as texts become such, and
// relative paths begin at the project's directory. Tells of unknown keys and wrong values. Defaults
// are not put in: an earlier file may have the value.
void Shape(const Paths& paths, Expressions expressions, Findings* findings, Node* document);

// Drops items of a list that are the same as a later one, which takes their place.
void KeepLast(const Key& key, Node* list);

}  // namespace keelson::compose
