// Remembers which application has the data of a project's directory, so that `up` can tell a
// renamed project from a second one. The name is an extended attribute of the directory, and thus
// follows a rename. If the directory cannot have one, `up` only warns.
#pragma once

#include <optional>
#include <string>

namespace keelson::kvctl {

std::optional<std::string> ReadFormerName(const std::string& directory);
void RememberName(const std::string& directory, const std::string& app);
// Does nothing if the directory remembers another application.
void ForgetName(const std::string& directory, const std::string& app);

}  // namespace keelson::kvctl
