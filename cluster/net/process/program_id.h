// Which build of a program this is.
#pragma once

#include <cstdint>
#include <string>

namespace keelson::net {

// The linker's build id, in hexadecimal; "" if the program has none.
std::string ProgramId();

// How a network process describes itself. One with another description is to be replaced.
std::string DescribeProcess(uint16_t dns_port);

}  // namespace keelson::net
