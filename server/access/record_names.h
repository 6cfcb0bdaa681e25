// The names of the store's meta records that hold users and roles.
#pragma once

#include <string_view>

namespace keelson::server::access_records {

inline constexpr std::string_view kState = "auth/state";       // an AuthState
inline constexpr std::string_view kUserPrefix = "auth/user/";  // + name: a StoredUser
inline constexpr std::string_view kRolePrefix = "auth/role/";  // + name: an authpb.Role

}  // namespace keelson::server::access_records
