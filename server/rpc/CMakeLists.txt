# The client port. keelson_rpc_wire holds the parts that know no socket.
keelson_library(keelson_rpc_wire
  SRCS abuse_policy.cc connection.cc connection_budget.cc deadline_queue.cc grpc_call.cc grpc_text.cc http1_parser.cc
       http1_session.cc http2_config.cc http2_router.cc http2_rules.cc
       http2_session.cc http2_stream.cc
       http_date.cc http_exchange.cc http_text.cc message_deframer.cc request_head.cc
       stream_body.cc stream_role.cc
  DEPS keelson_base keelson_budget absl::flat_hash_map absl::inlined_vector absl::status absl::statusor absl::strings absl::time PkgConfig::NGHTTP2)

keelson_library(keelson_rpc
  SRCS client_thread.cc front_end.cc listening_socket.cc relayed_call.cc relayed_reply.cc
       socket_transport.cc tls_port.cc
  DEPS keelson_rpc_wire keelson_server_loop keelson_tls keelson_asio)
