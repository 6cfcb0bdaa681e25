# What stands between the front end and the handlers: it knows no node.
keelson_library(keelson_methods
  SRCS gateway_routes.cc http_port.cc json_codec.cc methods.cc rights.cc
  DEPS keelson_access keelson_base keelson_budget keelson_proto absl::flat_hash_map absl::flat_hash_set absl::status
       absl::statusor absl::strings absl::str_format)

keelson_library(keelson_api
  SRCS gate.cc health_checks.cc http_endpoints.cc permit.cc write.cc
  DEPS keelson_methods keelson_node keelson_watch)
