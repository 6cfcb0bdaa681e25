keelson_library(keelson_v2
  SRCS endpoints.cc keys_handler.cc keys_request.cc listing.cc logins.cc members_handler.cc responses.cc
       watchers.cc
  DEPS keelson_budget keelson_v2store keelson_node keelson_passwords absl::time)
