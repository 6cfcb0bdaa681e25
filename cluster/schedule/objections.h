// Puts the reasons why no host fits into words.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace keelson::schedule {

// The hosts by their objection, which begins with a verb in the singular: "is lost".
using Objections = std::map<std::string, std::vector<std::string>>;

// "h1, h2 are lost; h3 is drained"
std::string DescribeObjections(const Objections& objections);

}  // namespace keelson::schedule
