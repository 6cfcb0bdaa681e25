keelson_not_fuzzed()
keelson_library(keelson_watch
  SRCS batch.cc event_body.cc event_feed.cc event_ring.cc hub_catch_up.cc hub_requests.cc key_filter.cc
       progress.cc range_index.cc watch_event.cc watch_hub.cc watch_response.cc
  DEPS keelson_base absl::btree absl::flat_hash_map absl::function_ref absl::status
       absl::statusor absl::strings)
