keelson_compile_quickly()
if(KEELSON_WITH_GRPC)
  set(gen ${CMAKE_BINARY_DIR}/gen)
  keelson_proto_gen(messages proto/agents/containers.proto proto/agents/host.proto proto/agents/data.proto proto/agents/moves.proto proto/agents/relay.proto proto/agents/discovery.proto proto/agents/trash.proto)
  keelson_proto_gen(services GRPC proto/agents/containers.proto proto/agents/host.proto proto/agents/data.proto proto/agents/moves.proto proto/agents/relay.proto proto/agents/discovery.proto proto/agents/trash.proto)
  add_library(keelson_agents_proto STATIC ${messages} ${services})
  target_include_directories(keelson_agents_proto SYSTEM PUBLIC ${gen})
  target_link_libraries(keelson_agents_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
  keelson_library(keelson_host_api
    SRCS authorizer.cc call_status.cc callers.cc exec_session.cc file_calls.cc host_client.cc host_client_files.cc host_server.cc project_calls.cc
         container_client.cc container_service.cc usage_recorder.cc
         image_calls.cc image_client.cc layer_archive.cc layer_client.cc layer_store.cc
         outgoing_layers.cc spool_file.cc saved_image.cc tar_stream.cc log_calls.cc log_client.cc port_client.cc
         blob_stream.cc data_client.cc data_service.cc volume_creation.cc move_client.cc move_service.cc
         discovery_calls.cc host_channels.cc relay_port.cc relay_service.cc skopeo_pull.cc trash_calls.cc
    DEPS keelson_net_core keelson_registry keelson_content keelson_rsync keelson_agents_proto keelson_client keelson_engine absl::status absl::statusor absl::strings
         absl::synchronization absl::time PkgConfig::ARCHIVE)
endif()
